// Writes the contents of a running store at one instant to an unlinked RDB file. A store with a
// cold tier takes a snapshot and reads its checkpoint. Any other store walks its keyspace on the
// calling thread, and starts no log rewrite meanwhile.
//
// StorePersistence owns it. Any thread that holds no lock may call Write, and calls are serialized.
// Errors: kUnavailable if the store is loading or closing or the caller gives up; otherwise the
// error of the snapshot or of the file, such as kNoSpace.
#pragma once

#include <cstdint>
#include <memory>

#include "engine/persistence/save/rdb_image.h"
#include "engine/support/mutex.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

namespace snapshot {
class RdbWriter;
}

class CheckpointOrder;
class Core;
class DataDirectory;
class LibraryKeeper;
class SaveScheduler;

// Adds the auxiliary fields with which every RDB file of Holdfast begins.
Status AddStandardRdbFields(snapshot::RdbWriter& writer, UnixMs now_ms);

class RdbImageWriter {
 public:
  RdbImageWriter(Core& core, const DataDirectory& directory, SaveScheduler& scheduler,
                 CheckpointOrder& order)
      : core_(core), directory_(directory), scheduler_(scheduler), order_(order) {}

  void Attach(const LibraryKeeper& libraries) { libraries_ = &libraries; }
  Result<RdbImage> Write(const RdbImageRequest& request) HF_EXCLUDES(mutex_);
  // Writes to an empty file instead. The caller has to return before the store closes.
  Status WriteTo(File& file, const RdbImageRequest& request);
  // Waits until no thread is inside Write. Call SaveScheduler::ReleaseWaiters first.
  void AwaitCallers() HF_EXCLUDES(mutex_);

 private:
  class Job;

  Result<std::unique_ptr<File>> CreateFile() const;
  void CountCaller(int change) HF_EXCLUDES(mutex_);

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
  CheckpointOrder& order_;
  const LibraryKeeper* libraries_ = nullptr;

  Mutex mutex_;
  CondVar caller_left_;
  int callers_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast
