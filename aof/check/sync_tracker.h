// Tells aof-check whether the data that it has read so far is only a part of a full synchronization
// with a primary. The position notes that say so have a format that this layer does not know.
//
// The program owns it, and the checker's thread uses it. Errors name the file.
#pragma once

#include <string>

#include "aof/read/log_batch.h"
#include "holdfast/result.h"

namespace holdfast::aof {

class SyncTracker {
 public:
  virtual ~SyncTracker() = default;

  // Starts again with the data of a checkpoint, or with no data if the path is empty.
  virtual Status StartFrom(const std::string& checkpoint) = 0;
  virtual void Observe(const LogBatch& batch) = 0;
  virtual bool incomplete() const = 0;
};

}  // namespace holdfast::aof
