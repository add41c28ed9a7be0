#include "engine/execution/cluster/sharded_refusals.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/commands/arguments.h"
#include "engine/commands/replication.h"
#include "engine/commands/sharded_view.h"
#include "engine/execution/state/command_traits.h"

namespace holdfast {
namespace {

bool CoversAllGroups(std::string_view name) {
  constexpr std::string_view kNames[] = {"dbsize",       "flushall",    "flushdb",
                                         "keys",         "randomkey",   "scan",
                                         "script|flush", "script|load", "script|exists"};
  return std::ranges::find(kNames, name) != std::end(kNames);
}

bool AllowsCrossSlot(std::span<const std::string_view> args) {
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (commands::IsToken(args[i], "cluster-cross-slot") && commands::IsToken(args[i + 1], "allow"))
      return true;
  }
  return false;
}

std::string_view RefusalOfExport(const commands::Session& session, std::string_view name,
                                 std::span<const std::string_view> args,
                                 const config::Config& config,
                                 const commands::Placement& placement) {
  if (commands::IsPeerSession(session)) return {};
  if (name == "backup") {
    if (args.size() < 3 || (args.size() > 3 && commands::IsToken(args.back(), "group"))) return {};
    return "ERR BACKUP TO would cover only one group of this sharded cluster. Run 'holdfast-server "
           "cluster backup' to back up all groups, or add GROUP to back up this node's group.";
  }
  if (name != "sync" && name != "psync") return {};
  if (placement.ShardsIn(keyspace::ShardState::kServed).all()) return {};
  const commands::ReplicaOffer* offer = session.replica_offer.get();
  if (offer != nullptr && offer->only_functions) return {};  // Every group has all functions.
  if (config.Bool("cluster-export-own-group")) return {};
  return "ERR A replica or an RDB file would get only one group of this sharded cluster. Run "
         "'holdfast-server cluster backup', or set cluster-export-own-group and ask a node of each "
         "group.";
}

}  // namespace

std::string RefusalWithGroups(const commands::Session& session, const commands::CommandEntry& entry,
                              std::span<const std::string_view> args, const config::Config& config,
                              const commands::Placement& placement, bool is_nested) {
  const std::string_view name = entry.spec->name;
  if (name == "swapdb") return "ERR SWAPDB is not allowed in a cluster with several groups";
  if (is_nested && CoversAllGroups(name) && commands::SeesOneStore(session, config)) {
    return fmt::format(
        "ERR '{}' concerns all groups of this cluster, so it is not allowed in a transaction or a "
        "script",
        name);
  }
  if (IsReplicaOf(entry) && !commands::IsToken(args[2], "one"))
    return "ERR REPLICAOF is not allowed in a cluster with several groups";
  if (name == "config|set" && AllowsCrossSlot(args)) {
    return "ERR CONFIG SET failed (possibly related to argument 'cluster-cross-slot') - a cluster "
           "with several groups cannot allow keys of different slots";
  }
  return std::string(RefusalOfExport(session, name, args, config, placement));
}

}  // namespace holdfast
