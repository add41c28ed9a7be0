// The replacement of a root uses this interface to export, compare and import a leader's users,
// shared parameters and functions (M12). One object belongs to one term. Any thread may call it,
// and a call may wait for a script. An error is a sentence for the operator.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::cluster {

class SettingsStore {
 public:
  virtual ~SettingsStore() = default;

  // Returns the settings as a text that only the SettingsStore of some group interprets.
  virtual Result<std::string> Export() = 0;
  // Names what differs between the store's settings and these, or returns an empty text.
  virtual Result<std::string> CompareWith(std::string_view exported) = 0;
  // Puts these settings in force, and logs them.
  virtual Status Import(std::string_view exported) = 0;
};

}  // namespace holdfast::cluster
