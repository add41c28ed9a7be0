// The part of aof-check that runs before the log is read. It repairs what describes the files
// rather than holds data: the manifest, the header lines of log files, and the small files of
// checkpoints. Without --fix it changes nothing, and only reports a manifest that cannot be read.
//
// The checker owns it, and one thread uses it. A manifest that stays unreadable is kCorruption.
#pragma once

#include <string>
#include <vector>

#include "aof/check/checker.h"
#include "aof/check/checkpoint_source.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

class LayoutRepair {
 public:
  LayoutRepair(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
               const CheckTools& tools)
      : fs_(fs),
        options_(options),
        console_(console),
        checkpoints_(tools.checkpoints),
        repair_(tools.store.checkpoint_repair) {}

  Status Run();

  bool changed() const { return changed_; }
  // The damaged manifest was removed, and the log has no files.
  bool left_no_log() const { return left_no_log_; }
  const std::vector<std::string>& side_files() const { return side_files_; }

 private:
  Status RepairManifest(const std::string& path, const std::string& damage);
  Status RepairHeaders();
  Status RepairCheckpointsBeside(const std::string& manifest_path);
  Status RepairCheckpoint(const std::string& path);
  bool Agrees(const std::string& question);
  void Say(const std::string& line);
  void NoteKept(std::string path);

  FileSystem& fs_;
  const CheckOptions& options_;
  CheckConsole& console_;
  const CheckpointOpener& checkpoints_;
  CheckpointRepair* const repair_;  // It may be null.
  bool changed_ = false;
  bool left_no_log_ = false;
  std::vector<std::string> side_files_;
};

}  // namespace holdfast::aof
