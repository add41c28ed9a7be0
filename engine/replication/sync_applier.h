// Applies the commands that stand for a primary's RDB file. Collections that do not fit in memory
// go through a BulkLoad, and everything else goes straight to the writer.
//
// It lives for one load on the link's thread. After an error the data may be incomplete.
#pragma once

#include "aof/read/log_batch.h"
#include "engine/core/primary_position.h"
#include "engine/persistence/replay/bulk_load.h"
#include "engine/replication/primary_writer.h"
#include "holdfast/result.h"

namespace holdfast {

class SyncApplier {
 public:
  // All commands are logged with `position`. The arguments outlive the object.
  SyncApplier(PrimaryWriter& writer, const PrimaryPosition& position,
              const PrimaryWriter::Waiting& waiting);

  Status Apply(const aof::LogBatch& batch);
  // Call it after the last batch.
  Status Finish() { return bulk_.Finish(); }

 private:
  Status Proceed() const;
  Status Write(const aof::LogBatch& batch);
  Status WritePending();

  PrimaryWriter& writer_;
  const PrimaryPosition& position_;
  const PrimaryWriter::Waiting& waiting_;
  aof::LogBatch pending_;  // Its arguments refer to the batch that is being applied.
  BulkLoad bulk_;
};

}  // namespace holdfast
