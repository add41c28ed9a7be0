// Writes the result of aof-check --restore or --export.
//
// A restored directory gets the source's checkpoint and a prefix of its log, so it is the same kind
// of store, and may have the commands of modules. Only a log without a manifest, such as that of a
// node, is replayed for it. An export always needs the replay. A copy of the log would repeat
// writes such as INCR in a server that has data, and would show the values that were deleted.
//
// The DataSink owns it, and one thread uses it. The output appears only when it is complete.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "aof/check/checker.h"
#include "aof/check/key_export.h"
#include "aof/check/log_export.h"
#include "aof/check/restore_workspace.h"

namespace holdfast::aof {

class RestoreOutput {
 public:
  RestoreOutput(const CheckOptions& options, CheckConsole& console, const CheckTools& tools);

  // Names the checkpoint that the log continues.
  void StartFrom(const std::string& checkpoint);
  // Says that the batches come from this reader. Both arguments must be valid until Finish.
  void SetLog(const LogLocation& location, const LogReader& reader);
  Status Add(const LogBatch& batch, const std::string& file);
  // Ends the replay, and reads the selected keys. That is when their damage is found.
  Status EndOfSource();
  // Returns a line that says what was written.
  Result<std::string> Finish();

 private:
  Result<UnixMs> RestoredTime();
  Result<std::string> PublishKeys();
  Result<std::string> WriteDirectory();
  Status CopyLog(const std::string& directory, const std::string& name, Manifest& manifest);

  const CheckOptions& options_;
  CheckConsole& console_;
  const CheckpointOpener& open_checkpoint_;
  RestoreWorkspace& workspace_;
  LogReplay& replay_;
  std::string checkpoint_;
  // Both are null if the log is replayed instead of copied.
  const LogLocation* location_ = nullptr;
  const LogReader* reader_ = nullptr;
  std::unique_ptr<LogExporter> key_file_;
  KeyExport::Counts counts_;
  UnixMs last_write_ms_ = 0;
};

}  // namespace holdfast::aof
