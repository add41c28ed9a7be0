// This class passes state that no file has from a node's store to its next one: the modules, and at
// level 1 the users, as they were changed at run time. The node's owner thread uses it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/commands/modules.h"
#include "engine/core/settings_keeper.h"
#include "engine/store.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class RetainedState {
 public:
  void TakeFrom(Store& store);
  // The modules come first, because the rules of users may name their commands.
  Status GiveModulesTo(Store& store) const;
  Status GiveUsersTo(Store& store) const;

 private:
  std::optional<std::string> users_;  // It is empty until the first store has been closed.
  std::vector<commands::ModuleState> modules_;
  SettingsKeeper::Heritage settings_;
};

}  // namespace holdfast::cluster
