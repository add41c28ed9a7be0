// The modules that MODULE LIST and INFO show. Client libraries look there for the types that Redis
// keeps in modules, so those are listed although they are built in. Any thread may call this.
#pragma once

#include <vector>

#include "engine/commands/modules.h"

namespace holdfast::commands {

// The loaded modules come first, and each hides a built-in one of its name. `loaded` may be null.
std::vector<ModuleState> ListedModules(const Modules* loaded);

}  // namespace holdfast::commands
