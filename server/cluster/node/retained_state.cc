#include "server/cluster/node/retained_state.h"

#include <algorithm>

#include "engine/acl/user_lines.h"
#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "server/cluster/files/settled_users.h"

namespace holdfast::cluster {

using commands::ModuleState;

void RetainedState::TakeFrom(Store& store) {
  users_ = acl::WriteUserLines(store.core().users().All());
  settings_ = store.core().settings().ForNextStore();
  const ScriptScheduler::Turn turn = store.execution().script_scheduler().Take();
  modules_ = store.modules().List();
}

Status RetainedState::GiveModulesTo(Store& store) const {
  if (!users_) return {};
  const ScriptScheduler::Turn turn = store.execution().script_scheduler().Take();
  const std::vector<ModuleState> loaded = store.modules().List();
  for (const ModuleState& module : loaded) {
    if (std::ranges::find(modules_, module.name, &ModuleState::name) == modules_.end())
      HF_TRY_STATUS(store.modules().Unload(module.name));
  }
  for (const ModuleState& module : modules_) {
    if (std::ranges::find(loaded, module.name, &ModuleState::name) == loaded.end())
      HF_TRY_STATUS(store.modules().Load({.path = module.path, .args = module.args}, false));
  }
  return {};
}

Status RetainedState::GiveUsersTo(Store& store) const {
  SettingsKeeper& settings = store.core().settings();
  settings.Inherit(settings_);
  if (!users_)
    settings.SetSettledUsers(ReadSettledUsers(store.core().file_system(), store.config()));
  if (!users_ || settings_.fallback || settings.level() >= commands::kSharedSettingsLevel)
    return {};
  acl::Users& users = store.core().users();
  const auto entries = acl::ParseUserLines(users, *users_, "the previous store");
  const acl::Users::Outcome loaded =
      entries ? users.Load(*entries, acl::LoadMode::kAll) : std::unexpected(entries.error());
  if (loaded) return {};
  return MakeError(ErrorCode::kInvalidArgument, "the users cannot be restored: " + loaded.error());
}

}  // namespace holdfast::cluster
