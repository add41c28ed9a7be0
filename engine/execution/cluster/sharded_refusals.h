// The commands that a cluster with several groups refuses, because they would silently cover only
// one group (sharding-design.md, rule K1). These are plain functions for any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/commands/placement.h"
#include "engine/config/config.h"
#include "engine/session/session.h"

namespace holdfast {

inline constexpr std::string_view kCrossSlotText =
    "CROSSSLOT Keys in request don't hash to the same slot";

// Returns the error, or an empty text if the command may run. `is_nested` says that the command is
// part of a transaction or a script.
std::string RefusalWithGroups(const commands::Session& session, const commands::CommandEntry& entry,
                              std::span<const std::string_view> args, const config::Config& config,
                              const commands::Placement& placement, bool is_nested);

}  // namespace holdfast
