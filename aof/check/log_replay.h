// The interface through which a restore computes the data set of a checkpoint and a log. That needs
// a store, which this layer does not know.
//
// The program owns it, and the checker's thread uses it. After an error, call Begin or Discard.
#pragma once

#include <string>
#include <vector>

#include "aof/check/checkpoint_source.h"
#include "aof/check/key_selection.h"
#include "aof/read/log_batch.h"
#include "holdfast/result.h"

namespace holdfast::aof {

class LogReplay {
 public:
  virtual ~LogReplay() = default;

  // From now on, only the keys with the selected names have to be right in the result. All calls
  // must pass the same patterns.
  virtual void Select(const KeySelection& selection) = 0;
  // Starts again. The path of the temporary store begins with `prefix`. That of the checkpoint is
  // empty if the log continues none. Damage that the replay meets in it is either an error, or is
  // recorded in the result.
  virtual void Begin(const std::string& prefix, const std::string& checkpoint) = 0;
  // `file` is the path of the batch's source, for messages.
  virtual Status Add(const LogBatch& batch, const std::string& file) = 0;
  // Returns whether Add or Finish has failed for a reason that is gone if the replay begins again.
  virtual bool NeedsRestart() const = 0;
  // Returns the path of a checkpoint with the result, which is valid until Begin or Discard.
  virtual Result<std::string> Finish() = 0;
  // Removes the temporary store.
  virtual void Discard() = 0;

  // Reads the selected keys of a checkpoint, except those that another group of a sharded cluster
  // owns. It verifies only what it reads, and fails with kCorruption if a key may be lost.
  virtual Status ReadOwnKeys(const std::string& checkpoint, const KeySelection& selection,
                             CheckpointVisitor& visitor,
                             const CheckpointSource::Progress& progress) = 0;
  // Returns the source code of each function library of a checkpoint.
  virtual Result<std::vector<std::string>> ReadLibraries(const std::string& checkpoint) = 0;
  // Makes a synced copy of a checkpoint, with hard links where that is possible.
  virtual Status CopyCheckpoint(FileSystem& files, const std::string& from, const std::string& to,
                                const CheckpointSource::Progress& progress) = 0;
  // The same, but it avoids copying the tables even to another file system. The result is valid
  // only in this process, and until the next call.
  virtual Status BorrowCheckpoint(FileSystem& files, const std::string& from, const std::string& to,
                                  const CheckpointSource::Progress& progress) = 0;
};

}  // namespace holdfast::aof
