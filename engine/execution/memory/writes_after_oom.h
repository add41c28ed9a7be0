// Decides which writes of a transaction may run after one of its commands has lacked memory.
//
// EXEC refuses a transaction whose need it can foresee, and there is no undo for the others. If
// nothing has been written yet, nothing is. Otherwise the transaction goes on, as it does after any
// error, but leaves the keys of the failed command alone: a DEL must not remove what the client has
// failed to read. A script or a SORT with patterns may read any key, so no write follows its
// failure.
//
// The thread that runs the transaction owns this object. Nothing here can fail.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/spec/command_table.h"

namespace holdfast {

class WritesAfterOom {
 public:
  using Arguments = std::span<const std::string_view>;

  // Returns false if the command must not run. Its own keys are then left alone too.
  bool Admits(const commands::CommandEntry& entry, Arguments args);
  // The command that was admitted last has lacked memory. Only a script may have changed something.
  void NoteFailure(const commands::CommandEntry& entry, Arguments args);

 private:
  bool has_failed_ = false;
  bool keeps_all_keys_ = false;
  size_t writes_ = 0;
  // The database is ignored, because SWAPDB and MOVE change it.
  std::set<std::string, std::less<>> kept_keys_;
};

}  // namespace holdfast
