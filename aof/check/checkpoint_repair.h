// The interface through which aof-check repairs checkpoints. A repair needs a store and knowledge
// of the checkpoint's files, which this layer does not have.
//
// The program owns it, and the checker's thread uses it. Errors name the file.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "aof/read/log_batch.h"
#include "aof/read/log_recovery.h"
#include "holdfast/result.h"

namespace holdfast::aof {

// `file` is the path of the batch's source, for messages.
using TakeLogBatch = std::function<Status(const LogBatch& batch, const std::string& file)>;
// Passes each batch of the log that follows a checkpoint to its argument, until that fails.
using LogFeed = std::function<Status(const TakeLogBatch& take)>;

struct SalvageRequest {
  std::string scratch = {};  // This is an empty directory to work in, which the caller removes.
  std::string checkpoint;    // This is the path of the damaged one.
  LogLocation location;      // It begins at that checkpoint, and is empty for one by itself.
  LogFeed log;
  int64_t databases = 0;  // The log needs this many.
  // The log is not applied, and the damaged keys are not given up. The new checkpoint records them
  // instead, and the same log follows it.
  bool keeps_log = false;
};

// All paths lie in the scratch directory.
struct SalvagedData {
  std::string checkpoint;  // It is sealed, and all its files are sound.
  uint64_t id = 0;
  std::vector<std::string> damaged_files;
  // There is one line for each key or range that was given up. It is printable ASCII.
  std::vector<std::string> lost;
};

class CheckpointRepair {
 public:
  virtual ~CheckpointRepair() = default;

  // Returns the names of the damaged files of a checkpoint that RepairFiles repairs without a loss.
  virtual std::vector<std::string> RepairableFiles(const std::string& checkpoint) = 0;
  virtual Status RepairFiles(const std::string& checkpoint) = 0;

  // Makes a new checkpoint of all that can be read of a damaged one, with the log applied. It
  // changes no file outside the scratch directory.
  virtual Result<SalvagedData> Salvage(const SalvageRequest& request) = 0;
};

}  // namespace holdfast::aof
