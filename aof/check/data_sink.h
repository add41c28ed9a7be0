// Receives the data that aof-check reads: first the rows of a checkpoint, and then the commands of
// the log. It counts the rows, and writes the export if the options ask for one. Every export goes
// through this class, which refuses to export a part of a full synchronization.
//
// The checker owns it, and one thread uses it. An unfinished export leaves no file.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "aof/check/checker.h"
#include "aof/check/checkpoint_check.h"
#include "aof/check/restore_output.h"

namespace holdfast::aof {

// Prints a line that is not a part of the JSON object, and so goes to the standard error with it.
void PrintRemark(CheckConsole& console, const CheckOptions& options, std::string_view line);

class DataSink final : public CheckpointVisitor {
 public:
  DataSink(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
           const CheckTools& tools);

  // Starts, or discards what it has received and starts again.
  Status Begin();

  // The exports read the values later, from the result of the replay.
  bool NeedsValues() const override { return false; }
  Status Row(const CheckpointRow& row) override { return statistics_.Row(row); }
  Status Piece(std::string_view /*piece*/) override { return {}; }
  Status Command(std::span<const std::string_view> /*args*/) override { return {}; }
  // All rows have come from the verified checkpoint in `path`. Returns their statistics.
  Result<RowStatistics> EndOfCheckpoint(const std::string& path);

  // Says that the batches come from this reader. Both arguments must be valid until Finish.
  void SetLog(const LogLocation& location, const LogReader& reader);
  // `file` is the path of the batch's source, for messages.
  Status Add(const LogBatch& batch, const std::string& file);
  // The source has been read without damage. This writes the keys or the RDB file, which
  // may find further damage, but the output gets its name only in Finish.
  Status EndOfSource();
  // Returns whether EndOfSource has failed while it worked on files of its own, which a running
  // server cannot have changed.
  bool has_failed_by_itself() const { return has_failed_by_itself_; }
  // Completes the export, or discards it if the source is damaged.
  Status Finish(bool damaged);
  // Whether the data so far is only a part of a full synchronization.
  bool IsIncomplete() const;

 private:
  FileSystem& fs_;
  const CheckOptions& options_;
  CheckConsole& console_;
  const CheckTools& tools_;
  std::optional<RestoreOutput> restore_;  // It writes a directory, or keys as commands.
  RdbExport* const rdb_export_;           // It is null unless an RDB file is to be written.
  SyncTracker* const sync_tracker_;
  // An RDB file is made by a store, and no store imports a checkpoint with incomplete data.
  bool checkpoint_is_incomplete_ = false;
  bool has_commands_ = false;
  bool has_failed_by_itself_ = false;
  RowStatistics statistics_;
};

}  // namespace holdfast::aof
