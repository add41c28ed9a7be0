// Carries the entries of a CutWalk to an RdbWriter, for a store without a cold tier. Under a
// shard's lock it only copies a small value or shares a large one. The walking thread encodes them
// later.
//
// The walking thread owns it. Writers are never held back, so the queue may grow to hold the old
// values of all keys that change faster than the file is written.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "engine/keyspace/cut_walk.h"
#include "engine/support/mutex.h"
#include "holdfast/memory.h"
#include "holdfast/result.h"
#include "memtable/tree/collection.h"
#include "snapshot/rdb/rdb_writer.h"

namespace holdfast {

class RdbWalkSink final : public keyspace::CutSink {
 public:
  void Image(const keyspace::CutImage& image) override HF_EXCLUDES(mutex_);
  // Writes the entries that have been queued. Errors are those of the writer.
  Status Drain(snapshot::RdbWriter& writer) HF_EXCLUDES(mutex_);

 private:
  struct QueuedKey {
    uint32_t database = 0;
    std::string name;
    memtable::ValueType type = memtable::ValueType::kString;
    UnixMs expiry_ms = memtable::kNoExpiry;
    // One of these three holds the value.
    std::string small = {};
    BlockRef long_string = {};
    std::unique_ptr<memtable::Collection> large = {};
  };
  static Status Write(const QueuedKey& queued, snapshot::RdbWriter& writer);

  Mutex mutex_;
  std::vector<QueuedKey> queue_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
