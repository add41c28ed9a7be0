#include "engine/execution/cluster/command_route.h"

#include <algorithm>
#include <string_view>

#include "engine/execution/state/command_traits.h"

namespace holdfast {
namespace {

// Invalidations have to come from the store that answers the reads.
constexpr std::string_view kTrackingCommands[] = {"client|tracking", "client|caching",
                                                  "client|getredir", "client|trackinginfo"};

Route RouteOfOne(const commands::CommandEntry& entry) {
  using commands::Group;
  const commands::CommandSpec& spec = *entry.spec;
  if (entry.Has(commands::kWrite) || IsReplicaOf(entry)) return Route::kLeader;
  if (entry.Has(commands::kReadonly)) return Route::kRead;
  if (spec.name.ends_with("|help")) return Route::kAnyNode;
  switch (spec.group) {
    case Group::kConnection:
      return std::ranges::find(kTrackingCommands, spec.name) != std::end(kTrackingCommands)
                 ? Route::kRead
                 : Route::kAnyNode;
    case Group::kTransactions:
      return spec.name == "watch" ? Route::kLeader : Route::kAnyNode;
    case Group::kServer:
    case Group::kCluster:
      return Route::kAnyNode;
    default:
      return Route::kLeader;
  }
}

}  // namespace

Route RouteOf(const commands::Session& session, const commands::CommandEntry& entry) {
  if (!IsExec(entry)) return RouteOfOne(entry);
  if (!session.transaction.open || session.transaction.failed) return Route::kAnyNode;
  if (IsWatching(session)) return Route::kLeader;
  Route route = Route::kAnyNode;
  for (const commands::QueuedCommand& queued : session.transaction.queue)
    route = std::max(route, RouteOfOne(*queued.entry));
  // The reads that follow such a command may have to be current.
  const auto changes_consistency = [](const commands::CommandEntry& part) {
    return part.spec->name == "readwrite" || part.spec->name == "cluster|consistency";
  };
  if (route == Route::kRead && AnyPart(session, entry, changes_consistency)) return Route::kLeader;
  return route;
}

config::ReadConsistency ConsistencyOf(const commands::Session& session,
                                      const config::Config& config) {
  return session.consistency.value_or(config.Enum<config::ReadConsistency>("read-consistency"));
}

bool ChangesScripts(const commands::CommandEntry& entry) {
  const commands::CommandSpec& spec = *entry.spec;
  return spec.group == commands::Group::kScripting &&
         (entry.Has(commands::kWrite) || spec.name == "script|load" || spec.name == "script|flush");
}

bool ReadsByScriptName(const commands::CommandEntry& entry) {
  return NeedsScriptLock(entry) &&
         (entry.spec->name == "evalsha_ro" || entry.spec->name == "fcall_ro");
}

bool IsStaleScriptCall(const commands::Session& session, const commands::CommandEntry& entry,
                       const config::Config& config) {
  return AnyPart(session, entry, ReadsByScriptName) && RouteOf(session, entry) == Route::kRead &&
         ConsistencyOf(session, config) == config::ReadConsistency::kStale;
}

}  // namespace holdfast
