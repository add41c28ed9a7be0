// Carries out aof-check --export-rdb. A checkpoint that no command follows is converted directly.
// Otherwise the log is replayed into a ScratchStore, which lies next to the output file because
// that disk must have room for the data anyway.
//
// One thread owns and uses it. Until Finish succeeds, the output is written to <path>.temp.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "aof/check/rdb_export.h"
#include "engine/scratch/scratch_replay.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class RdbFileExport final : public aof::RdbExport {
 public:
  explicit RdbFileExport(FileSystem& files);
  ~RdbFileExport() override;
  RdbFileExport(const RdbFileExport&) = delete;
  RdbFileExport& operator=(const RdbFileExport&) = delete;

  Status Begin(const std::string& path, bool valkey_format) override;
  void StartFrom(const std::string& checkpoint) override;
  Status Add(const aof::LogBatch& batch, const std::string& file) override;
  bool NeedsRestart() const override { return replay_.NeedsRestart(); }
  Status EndOfSource(const aof::CheckpointSource::Progress& progress) override;
  // This may be called instead of Add and EndOfSource. The functions are those of the first one.
  Status WriteCheckpoints(std::span<const std::string> checkpoints,
                          const aof::CheckpointSource::Progress& progress);
  Result<bool> Finish() override;

 private:
  std::string TemporaryPath() const { return path_ + ".temp"; }
  void DiscardReplay();
  void Discard();

  FileSystem& files_;
  std::string path_;
  bool valkey_format_ = false;
  bool has_field_expiry_ = false;
  std::string scratch_;         // This directory holds the replay and its result.
  std::unique_ptr<File> file_;  // It is null unless the temporary file exists.
  ScratchReplay replay_;
};

}  // namespace holdfast
