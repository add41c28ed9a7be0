#include "engine/execution/cluster/sentinel_registration.h"

#include <algorithm>
#include <memory>

#include "engine/commands/cluster/sentinel.h"
#include "engine/core/core.h"
#include "holdfast/text.h"

namespace holdfast {
namespace {

using commands::kSentinelCommandName;

// The definition is a constant, so the pointer owns nothing.
Result<const commands::CommandEntry*> DeclareConstant(Core& core,
                                                      const commands::CommandSpec& spec) {
  return core.changing_table().Declare({std::shared_ptr<void>(), &spec});
}

Status DeclareSentinel(Core& core) {
  const auto names_sentinel = [](const auto& renaming) {
    const auto& [name, new_name] = renaming;
    return EqualIgnoringCase(name, kSentinelCommandName);
  };
  if (std::ranges::any_of(core.config().directives().renamed_commands, names_sentinel))
    return MakeError(ErrorCode::kUnsupported, "rename-command names it");
  const commands::CommandEntry* last = HF_TRY(DeclareConstant(core, commands::SentinelCommand()));
  for (const commands::CommandSpec& subcommand : commands::SentinelCommand().subcommands)
    last = HF_TRY(DeclareConstant(core, subcommand));
  core.users().FollowCommands();
  core.changing_table().Open(*last);  // This opens the container with all of its subcommands.
  return {};
}

// Returns whether the table had the built-in command.
bool RemoveSentinel(Core& core) {
  const commands::CommandEntry* entry = core.table().FindOriginal(kSentinelCommandName);
  if (entry == nullptr || entry->spec != &commands::SentinelCommand()) return false;
  core.changing_table().Remove(*entry);
  return true;
}

void WarnOfHiddenSentinel(Core& core) {
  core.Report(LogLevel::kWarning,
              "An added command hides the built-in SENTINEL, so Sentinel clients cannot find the "
              "leader through this node");
}

}  // namespace

void UpdateSentinelRegistration(Core& core) {
  if (core.role() == nullptr) return;
  if (core.config().Text("cluster-sentinel-name").empty()) {
    RemoveSentinel(core);
  } else if (const commands::CommandEntry* entry =
                 core.table().FindOriginal(kSentinelCommandName)) {
    if (entry->spec != &commands::SentinelCommand()) WarnOfHiddenSentinel(core);
  } else if (const Status declared = DeclareSentinel(core); !declared) {
    core.Report(LogLevel::kWarning,
                "This node does not answer SENTINEL: " + declared.error().message);
  }
}

void YieldSentinelName(Core& core, std::string_view name) {
  if (name == kSentinelCommandName && RemoveSentinel(core)) WarnOfHiddenSentinel(core);
}

}  // namespace holdfast
