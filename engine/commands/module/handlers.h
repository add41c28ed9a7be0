// The handlers of the module family; its rows are in table.cc.
#pragma once

#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/modules.h"

namespace holdfast::commands {

void ModuleHelp(CommandContext& ctx);
void ModuleList(CommandContext& ctx);
void ModuleLoad(CommandContext& ctx);
void ModuleLoadEx(CommandContext& ctx);
void ModuleUnload(CommandContext& ctx);

void ReplyModules(CommandContext& ctx, const std::vector<ModuleState>& modules);

}  // namespace holdfast::commands
