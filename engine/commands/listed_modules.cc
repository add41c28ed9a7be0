#include "engine/commands/listed_modules.h"

#include <algorithm>

#include "memtable/value_type.h"

namespace holdfast::commands {

std::vector<ModuleState> ListedModules(const Modules* loaded) {
  std::vector<ModuleState> modules;
  if (loaded != nullptr) modules = loaded->List();
  for (const memtable::TypeRow& row : memtable::kValueTypes) {
    const std::string name(row.module.name);
    if (IsModuleType(row.type) && std::ranges::count(modules, name, &ModuleState::name) == 0)
      modules.push_back({.name = name, .version = row.module.version});
  }
  return modules;
}

}  // namespace holdfast::commands
