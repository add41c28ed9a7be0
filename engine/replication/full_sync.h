// Replaces the store's data by a primary's RDB file.
//
// The file is received, verified and made durable before anything is deleted, so a bad file leaves
// the data as it was, and an interrupted load can be completed without the primary. The link's
// thread owns this class.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "aof/read/log_reader.h"
#include "engine/core/core.h"
#include "engine/core/progress_meter.h"
#include "engine/persistence/sync_file.h"
#include "engine/replication/data_set_guard.h"
#include "engine/replication/link_control.h"
#include "engine/replication/primary_connection.h"
#include "engine/replication/primary_writer.h"
#include "engine/replication/spool.h"
#include "engine/replication/sync_space.h"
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
  FullSync(const LinkParts& parts, StorePersistence& persistence, DataSetGuard& guard,
           SyncOffer offer, aof::CommandScreen screen)
      : parts_(parts),
        persistence_(persistence),
        guard_(guard),
        offer_(std::move(offer)),
        screen_(std::move(screen)),
        progress_(parts.core.clock(), parts.core.logger()) {}

  // kUnsupported means that the file has data which this store cannot hold.
  Status Run();
  // It is not empty if Run has failed because the DataSetGuard objects to the primary's data.
  std::string_view objection() const { return objection_; }

 private:
  Status CheckDataSet(std::optional<DataPresence> file);
  Status Replace();
  Status Keep(File& file, SyncLabel& label);
  Result<SpoolFile> CreateFile();
  Result<uint64_t> Receive(SpoolFile& file);
  Status Verify(SpoolFile& file, uint64_t bytes);
  void KeepAlive();
  bool HasSpaceForStream() const;

  const LinkParts parts_;
  StorePersistence& persistence_;
  DataSetGuard& guard_;
  const SyncOffer offer_;
  const aof::CommandScreen screen_;
  bool keeps_file_ = false;
  std::string_view objection_;
  // Verify fills in these two.
  IncomingData incoming_;
  DataPresence in_file_;
  ProgressMeter progress_;
  int64_t next_ping_ms_ = 0;
};

}  // namespace holdfast
