#include "engine/commands/type_level.h"

#include <fmt/core.h>

#include "engine/commands/cluster_node.h"
#include "engine/commands/context.h"
#include "engine/commands/shared_settings.h"

namespace holdfast::commands {

std::string RefusalOfType(memtable::ValueType type, uint32_t level) {
  if (!IsModuleType(type) || level >= kSharedSettingsLevel) return {};
  return fmt::format(
      "{} need a cluster of level {}: upgrade all nodes, and then run 'holdfast-server cluster "
      "upgrade'",
      RowOf(type).module.plural, kSharedSettingsLevel);
}

bool RefuseTypeBelowLevel(CommandContext& ctx, memtable::ValueType type) {
  // What is only replayed has been committed already.
  const bool only_replays = ctx.access.replaying() && ctx.access.log() == nullptr;
  if (ctx.services.settings == nullptr || only_replays) return false;
  const std::string refusal = RefusalOfType(type, ctx.services.settings->level());
  if (!refusal.empty()) ctx.reply.Error("ERR " + refusal);
  return !refusal.empty();
}

}  // namespace holdfast::commands
