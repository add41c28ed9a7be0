// The configuration, clock, file system and logger of an embedded store, made from its Options. A
// standalone Db and a node of a cluster each own one, which outlives their stores. One thread calls
// Prepare. The functions are defined in db.cc.
#pragma once

#include <optional>
#include <string>

#include "aof/check/scratch_directory.h"
#include "aof/posix_file_system.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/core/escaping_logger.h"
#include "engine/embed/level_filter.h"
#include "engine/embed/memory_share.h"
#include "engine/embed/uninherited_files.h"
#include "engine/replication/tcp_dialer.h"
#include "engine/system_clock.h"
#include "holdfast/options.h"
#include "holdfast/result.h"

namespace holdfast {

class EmbeddedParts {
 public:
  EmbeddedParts() = default;
  EmbeddedParts(const EmbeddedParts&) = delete;
  EmbeddedParts& operator=(const EmbeddedParts&) = delete;

  // It is called once, before `parts`.
  Status Prepare(const Options& options);
  // Sets a parameter as an entry of Options::settings does.
  Status Set(const std::string& name, const std::string& value);
  const StoreParts& parts() const { return parts_; }
  // The program's logger gets no further messages. This blocks while a thread is in that logger.
  // Any thread may call it after Prepare.
  void SilenceLogger();

 private:
  void ReportWithoutEffect(const Options& options);
  Status LeaveTheMachineAlone();
  Status KeepNothing();

  aof::ScratchDirectory scratch_;
  std::optional<UninheritedFiles> uninherited_files_;
  std::optional<LevelFilter> level_filter_;
  std::optional<EscapingLogger> logger_;
  SystemClock clock_;
  SystemRandom random_;
  aof::PosixFileSystem file_system_;
  config::Config config_;
  config::Subscription stays_transient_;
  std::optional<MemoryShare> memory_share_;
  TcpDialer dialer_{config_};
  StoreParts parts_;
};

}  // namespace holdfast
