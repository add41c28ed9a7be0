// Keeps the LocalExpiries of a replica in a file, so that they survive a restart. The records are
// hints, so the file is neither synced nor atomic with the data: a lost record only leaves an
// expired key in place, where no client sees it.
//
// The ExpireCycle owns this class, and one thread at a time uses it. Errors go to the server's log.
#pragma once

#include <cstdint>
#include <string>

#include "holdfast/result.h"

namespace holdfast {

class Core;
class LocalExpiries;

class LocalExpiryFile {
 public:
  LocalExpiryFile(Core& core, LocalExpiries& expiries) : core_(core), expiries_(expiries) {}

  // Loads the file if the store is a replica. Nothing is saved unless this has been called.
  void Open(const std::string& directory);
  // Both replace the file if the records have changed, and remove it if there are none.
  void Save();
  void SaveIfDue();

 private:
  Status Read();
  Status Write();

  Core& core_;
  LocalExpiries& expiries_;
  std::string path_;
  uint64_t saved_version_ = 0;
  int64_t next_save_ms_ = 0;
  bool is_failing_ = false;
};

}  // namespace holdfast
