// Replaces the store's data by a primary's RDB file.
//
// The file is received, verified and made durable before anything is deleted, so a bad file leaves
// the data as it was, and an interrupted load can be completed without the primary. The link's
// thread owns this class.
#pragma once

#include <cstdint>
#include <functional>

#include "aof/read/log_reader.h"
#include "engine/core/core.h"
#include "engine/core/progress_meter.h"
#include "engine/replication/link_control.h"
#include "engine/replication/primary_connection.h"
#include "engine/replication/primary_writer.h"
#include "engine/replication/spool.h"
#include "holdfast/result.h"

namespace holdfast {

class StorePersistence;

// What the stages of one connection to a primary share.
struct LinkParts {
  Core& core;
  LinkControl& control;
  const LinkControl::Job& job;
  PrimaryWriter& writer;
  PrimaryConnection& connection;
};

// Decides whether the writer goes on waiting, and shows the reason in INFO. A store that cannot be
// written must not hold up another request.
bool KeepWaiting(const LinkParts& parts, std::string_view reason);

class FullSync {
 public:
  // `screen` tells whether a library of functions can be loaded.
  FullSync(const LinkParts& parts, StorePersistence& persistence, SyncOffer offer,
           aof::CommandScreen screen)
      : parts_(parts),
        persistence_(persistence),
        offer_(std::move(offer)),
        screen_(std::move(screen)),
        progress_(parts.core.clock(), parts.core.logger()) {}

  // kUnsupported means that the file has data which this store cannot hold.
  Status Run();

 private:
  Status Replace();
  Result<SpoolFile> CreateFile();
  Result<uint64_t> Receive(SpoolFile& file);
  Status Verify(SpoolFile& file, uint64_t bytes);
  void KeepAlive();
  bool HasSpaceForStream() const;

  const LinkParts parts_;
  StorePersistence& persistence_;
  const SyncOffer offer_;
  const aof::CommandScreen screen_;
  bool keeps_file_ = false;
  ProgressMeter progress_;
  int64_t next_ping_ms_ = 0;
};

}  // namespace holdfast
