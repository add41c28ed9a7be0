// Works out the replication position of a data set from its files, as a start would, but without a
// store: from the checkpoint, and then from the notes in the log.
//
// One thread owns and uses it. Errors name the file.
#pragma once

#include <string>

#include "aof/check/sync_tracker.h"
#include "engine/core/primary_position.h"
#include "holdfast/file_system.h"

namespace holdfast {

class PositionTracker final : public aof::SyncTracker {
 public:
  explicit PositionTracker(FileSystem& files) : files_(files) {}

  Status StartFrom(const std::string& checkpoint) override;
  void Observe(const aof::LogBatch& batch) override;
  bool incomplete() const override { return position().incomplete; }
  PrimaryPosition position() const { return keeper_.Get().position; }

 private:
  FileSystem& files_;
  PositionKeeper keeper_;
};

}  // namespace holdfast
