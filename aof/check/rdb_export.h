// The interface that receives the data of aof-check --export-rdb. Turning a log into an RDB file
// needs a store, which this layer does not know.
//
// The program owns it, and the checker's thread uses it. The file appears under its name, synced,
// when Finish succeeds. Begin and the destructor remove whatever an unfinished export has written.
#pragma once

#include <string>

#include "aof/check/checkpoint_source.h"
#include "aof/read/log_batch.h"
#include "holdfast/result.h"

namespace holdfast::aof {

class RdbExport {
 public:
  virtual ~RdbExport() = default;

  // Starts the export, or starts it again. Returns kBusy if `path` exists.
  virtual Status Begin(const std::string& path, bool valkey_format) = 0;
  // Names the verified checkpoint that the log continues, if there is one.
  virtual void StartFrom(const std::string& checkpoint) = 0;
  // `file` is the path of the batch's source, for messages.
  virtual Status Add(const LogBatch& batch, const std::string& file) = 0;
  // Whether Add has failed for a reason that is gone if the export begins again.
  virtual bool NeedsRestart() const = 0;
  // Writes the keys. The source is not read after this call, so a server may then remove its files.
  virtual Status EndOfSource(const CheckpointSource::Progress& progress) = 0;
  // Returns whether a hash field expires, in which case the file has the format that was chosen.
  virtual Result<bool> Finish() = 0;
};

}  // namespace holdfast::aof
