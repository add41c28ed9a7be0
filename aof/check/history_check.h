// Verifies the files that a standalone store retains for the restore of earlier times, and removes
// the damaged ones from the history. The data set never depends on them.
//
// The checker owns it, and one thread uses it. Damage is a result, and no error. A file that the
// server has removed meanwhile is not damaged.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "aof/check/checker.h"
#include "aof/check/history_scan.h"

namespace holdfast::aof {

class HistoryCheck {
 public:
  HistoryCheck(FileSystem& fs, CheckConsole& console, const CheckTools& tools)
      : fs_(fs), console_(console), tools_(tools) {}

  // `target` is as FindLog has returned it.
  Status Read(const LogTarget& target);
  // Each text names a damaged file.
  const std::vector<std::string>& damage() const { return damage_; }
  // Takes the history up to the newest damage out of the manifest. Its checkpoints are deleted, and
  // the new paths of its other files are returned.
  Result<std::vector<std::string>> RemoveDamaged(LogLocation& location);

 private:
  Result<std::string> VerifyCheckpoint(const LogLocation& location, const CheckpointEntry& entry,
                                       const std::string& newer_path);
  void NoteDamage(size_t period, std::string text);

  FileSystem& fs_;
  CheckConsole& console_;
  const CheckTools& tools_;
  std::vector<std::string> damage_;
  size_t damaged_periods_ = 0;  // No later period has damage.
};

}  // namespace holdfast::aof
