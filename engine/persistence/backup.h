// BACKUP TO: takes a snapshot and copies its checkpoint to a new data directory.
//
// Any thread that holds no lock may run a backup. The SaveScheduler admits one at a time.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataDirectory;
class SaveScheduler;

class Backup {
 public:
  Backup(Core& core, const DataDirectory& directory, SaveScheduler& scheduler)
      : core_(core), directory_(directory), scheduler_(scheduler) {}

  // Blocks until the backup is complete. The message of an error is the reply to the client.
  Status Run(std::string_view target);

 private:
  Status CheckTarget(const std::string& target) const;
  Status SaveAndCopy(const std::string& target);

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
};

}  // namespace holdfast
