// Carries out aof-check --history for a standalone store. It reads the whole log that was kept, but
// only the metadata of the checkpoints. It changes nothing, and the server may be running.
//
// One thread owns and uses it. Damage in the log leaves a gap in the list, and is no error.
#pragma once

#include <string>

#include "aof/check/checker.h"
#include "aof/check/deletion_finder.h"
#include "aof/check/log_target.h"
#include "aof/check/timeline.h"

namespace holdfast::aof {

void PrintHistory(CheckConsole& console, const CheckOptions& options, const Timeline& timeline,
                  const DeletionList& deletions);

// The functions have the same meaning as those of the NodeChecker.
class HistoryListing {
 public:
  HistoryListing(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                 const CheckTools& tools)
      : fs_(fs), options_(options), console_(console), tools_(tools) {}

  Status Read();
  std::string Wrong(const Status& read) const;
  Result<bool> LogMovedOn() const;
  Result<int> Conclude();

 private:
  FileSystem& fs_;
  const CheckOptions& options_;
  CheckConsole& console_;
  const CheckTools& tools_;
  LogTarget target_;
  Timeline timeline_;
  bool has_times_ = false;
  DeletionFinder finder_;
};

}  // namespace holdfast::aof
