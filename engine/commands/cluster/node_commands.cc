// The commands that describe the members of a cluster, move its leadership, remove a member, and
// choose the consistency of a connection's reads.
#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster/group_topology.h"
#include "engine/commands/cluster/handlers.h"
#include "engine/commands/cluster/node_info.h"
#include "engine/commands/replication.h"
#include "engine/commands/shared/info_text.h"
#include "engine/commands/shared_settings.h"
#include "engine/config/config.h"
#include "engine/config/config_values.h"

namespace holdfast::commands {
namespace {

using config::ReadConsistency;

// Returns the member whose id begins with the argument, or null after it has replied with an error.
const MemberView* MemberArgument(CommandContext& ctx, size_t index, const Topology& topology) {
  constexpr size_t kShortestPrefix = 8;
  constexpr size_t kShownIdBytes = 128;
  const std::string_view prefix = ctx.args[index];
  const MemberView* found = nullptr;
  for (const MemberView& member : topology.members()) {
    const std::string id = topology.NodeId(member.id);
    if (prefix.size() < kShortestPrefix || !EqualIgnoringCase(id.substr(0, prefix.size()), prefix))
      continue;
    if (found != nullptr) {
      ctx.reply.Error(fmt::format("ERR More than one node has an ID that begins with {}", prefix));
      return nullptr;
    }
    found = &member;
  }
  if (found == nullptr) {
    const std::string_view shown = prefix.substr(0, std::min(prefix.find('\0'), kShownIdBytes));
    ctx.reply.Error(fmt::format("ERR Unknown node {}", shown));
  }
  return found;
}

void ReplyToRequest(CommandContext& ctx, const Status& accepted) {
  accepted ? ctx.reply.Ok() : ctx.reply.Error("ERR " + accepted.error().message);
}

// Returns a line of CLUSTER NODES without its line ending.
std::string NodeLine(const Topology& topology, const MemberView& member) {
  const ClusterView& view = topology.view();
  const MemberView* leader = topology.leader();
  const bool leads = &member == leader;
  std::string line = fmt::format(
      "{} {}:{}@{} {}{}{} {} 0 0 {} {}", topology.NodeId(member.id), member.address.host,
      member.address.port, member.address.peer_port, member.id == view.self_id ? "myself," : "",
      leads ? "master" : "slave", member.connected ? "" : ",fail?",
      leads || leader == nullptr ? std::string("-") : topology.NodeId(leader->id), view.term,
      member.connected ? "connected" : "disconnected");
  if (leads) line += fmt::format(" {}", view.first_slot);
  if (leads && view.last_slot != view.first_slot) line += fmt::format("-{}", view.last_slot);
  return line;
}

std::string EndpointText(const NodeAddress& address) {
  const bool is_ipv6 = address.host.contains(':');
  return fmt::format("{}{}{}:{}@{}", is_ipv6 ? "[" : "", address.host, is_ipv6 ? "]" : "",
                     address.port, address.peer_port);
}

std::string MemberStatusLine(const Topology& topology, const MemberView& member) {
  const ClusterView& view = topology.view();
  const bool is_self = member.id == view.self_id;
  const std::string_view link = member.connected ? "connected" : "disconnected";
  std::string line =
      fmt::format("  {}  {}  {:<8}  {}", topology.NodeId(member.id), EndpointText(member.address),
                  topology.RoleOf(member), is_self ? "this node" : link);
  if (topology.leads() && !is_self && member.stored_index) {
    const uint64_t lag = view.last_index - std::min(*member.stored_index, view.last_index);
    line += fmt::format(", lag {} {}", lag, lag == 1 ? "entry" : "entries");
  }
  const uint64_t done = is_self ? view.snapshot_done_bytes : member.snapshot_done_bytes;
  const uint64_t total = is_self ? view.snapshot_total_bytes : member.snapshot_total_bytes;
  if (total != 0) {
    const auto percent = static_cast<int>(100 * static_cast<double>(std::min(done, total)) /
                                          static_cast<double>(total));
    line += fmt::format(", snapshot {}% ({} of {} bytes)", percent, done, total);
  }
  if (member.newest_level != 0 && member.newest_level < kNewestLevel)
    line += fmt::format(", supports only level {}", member.newest_level);
  if (member.has_problem) line += ", has a problem";
  if (member.needs_upgrade) line += ", cannot read the snapshot that it needs: upgrade this node";
  return line + '\n';
}

std::optional<FailoverRequest> ParseFailoverOptions(CommandContext& ctx) {
  FailoverRequest options;
  for (size_t i = 1; i < ctx.args.size(); ++i) {
    const size_t following = ctx.args.size() - i - 1;
    if (IsToken(ctx.args[i], "timeout") && following >= 1 && options.timeout_ms == 0) {
      const auto timeout_ms = IntegerArgument(ctx, ++i);
      if (!timeout_ms) return std::nullopt;
      if (*timeout_ms <= 0) {
        ctx.reply.Error("ERR FAILOVER timeout must be greater than 0");
        return std::nullopt;
      }
      options.timeout_ms = *timeout_ms;
    } else if (IsToken(ctx.args[i], "to") && following >= 2 && !options.host) {
      options.host = ctx.args[++i];
      const auto port = IntegerArgument(ctx, ++i);
      if (!port) return std::nullopt;
      options.port = *port;
    } else if (IsToken(ctx.args[i], "force") && !options.force) {
      options.force = true;
    } else {
      ctx.reply.Error(errors::kSyntax);
      return std::nullopt;
    }
  }
  return options;
}

constexpr std::string_view kFailoverOnReplica =
    "ERR FAILOVER is not valid when server is a replica.";
constexpr std::string_view kFailoverWithoutReplicas = "ERR FAILOVER requires connected replicas.";

void FailOverNode(CommandContext& ctx, const FailoverRequest& options) {
  ClusterNode& node = *ctx.services.cluster;
  const Topology topology(node);
  if (!topology.leads()) return ctx.reply.Error(kFailoverOnReplica);
  const std::vector<const MemberView*> replicas = topology.ConnectedReplicas();
  if (replicas.empty()) return ctx.reply.Error(kFailoverWithoutReplicas);
  if (options.force && (options.timeout_ms == 0 || !options.host)) {
    return ctx.reply.Error(
        "ERR FAILOVER with force option requires both a timeout and target HOST and IP.");
  }
  if (!options.host) return ReplyToRequest(ctx, node.RequestTransfer(0));
  const auto target = std::ranges::find_if(replicas, [&](const MemberView* replica) {
    return EqualIgnoringCase(replica->address.host, *options.host) &&
           replica->address.port == options.port;
  });
  if (target == replicas.end())
    return ctx.reply.Error("ERR FAILOVER target HOST and PORT is not a replica.");
  if (!(*target)->votes) return ctx.reply.Error("ERR FAILOVER target replica is not online.");
  const uint64_t id = (*target)->id;
  ReplyToRequest(ctx, options.force ? node.RequestForcedTransfer(id) : node.RequestTransfer(id));
}

}  // namespace

void ClusterMyId(CommandContext& ctx) {
  const Topology topology(*ctx.services.cluster);
  ctx.reply.BulkString(topology.NodeId(topology.view().self_id));
}

void ClusterMyShardId(CommandContext& ctx) {
  if (const auto groups = GroupTopology::Of(ctx))
    return ctx.reply.BulkString(groups->own_shard_id());
  ctx.reply.BulkString(Topology(*ctx.services.cluster).ShardId());
}

void ClusterInfo(CommandContext& ctx) {
  InfoSection section{"Cluster"};
  AddClusterFields(ctx.services, section.fields);
  const std::string text = FormatInfo({&section, 1});
  // Unlike INFO, this reply has no heading.
  ctx.reply.Verbatim("txt", std::string_view(text).substr(text.find('\n') + 1));
}

void ClusterNodes(CommandContext& ctx) {
  if (RefuseTopologyOnPlainPort(ctx)) return;
  if (const auto groups = GroupTopology::Of(ctx)) return groups->ReplyNodes(ctx.reply);
  const Topology topology(*ctx.services.cluster);
  std::string text;
  for (const MemberView& member : topology.members()) text += NodeLine(topology, member) + '\n';
  ctx.reply.Verbatim("txt", text);
}

void ClusterReplicas(CommandContext& ctx) {
  if (RefuseTopologyOnPlainPort(ctx)) return;
  if (const auto groups = GroupTopology::Of(ctx))
    return groups->ReplyReplicas(ctx.args[2], ctx.reply);
  const Topology topology(*ctx.services.cluster);
  const MemberView* master = MemberArgument(ctx, 2, topology);
  if (master == nullptr) return;
  if (master != topology.leader()) return ctx.reply.Error("ERR The specified node is not a master");
  ctx.reply.Array(topology.members().size() - 1);
  for (const MemberView& member : topology.members()) {
    if (&member != master) ctx.reply.BulkString(NodeLine(topology, member));
  }
}

void ClusterStatus(CommandContext& ctx) {
  const Topology topology(*ctx.services.cluster);
  const ClusterView& view = topology.view();
  const MemberView* leader = topology.leader();
  std::string text = fmt::format("Cluster: {:016x}\n", view.cluster_id);
  text += leader == nullptr ? std::string("Leader:  none\n")
                            : fmt::format("Leader:  {} at {}\n", topology.NodeId(leader->id),
                                          EndpointText(leader->address));
  text += fmt::format("Level:   {}\n", view.level);
  text += fmt::format("Term:    {}\n", view.term);
  text += fmt::format("Indexes: first {}, last {}, committed {}, applied {}\n", view.first_index,
                      view.last_index, view.commit_index, view.applied_index);
  text += fmt::format("Last entry: term {}, index {}\n", view.last_term, view.last_index);
  if (!topology.problem().empty()) text += fmt::format("Problem: {}\n", topology.problem());
  for (const SettingDifference& difference : view.differences)
    text += fmt::format("Warning: {}\n", difference.text);
  const SharedSettings* settings = ctx.services.settings;
  if (const std::string names = settings != nullptr ? settings->UnappliedUsers() : "";
      !names.empty()) {
    text += fmt::format(
        "Error:   the cluster has not taken over a change of this node's configuration: {}. To "
        "publish all its users and shared parameters, run 'holdfast-server cluster apply' with it "
        "(--dry-run lists the changes). To publish only a password, run CONFIG SET requirepass. If "
        "the configuration is out of date instead, correct it and restart this node.\n",
        names);
  }
  if (const std::string names = settings != nullptr ? settings->IgnoredSettings() : "";
      !names.empty()) {
    text += fmt::format(
        "Warning: this node has started with a configuration that is not in force for {}: see "
        "'holdfast-server cluster apply --dry-run'\n",
        names);
  }
  text += "Members:\n";
  for (const MemberView& member : topology.members()) text += MemberStatusLine(topology, member);
  ctx.reply.Verbatim("txt", text);
}

void ClusterFailover(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  if (ctx.args.size() == 3 && IsToken(ctx.args[2], "takeover")) {
    return ctx.reply.Error(
        "ERR TAKEOVER is not supported, because only a majority can elect a leader. If the "
        "majority is lost for good, use 'holdfast-server cluster recover'.");
  }
  if (ctx.args.size() == 3 && !IsToken(ctx.args[2], "force"))
    return ctx.reply.Error(errors::kSyntax);
  const Topology topology(*ctx.services.cluster);
  if (topology.leads()) return ctx.reply.Error("ERR You should send CLUSTER FAILOVER to a replica");
  ClusterNode& node = *ctx.services.cluster;
  const uint64_t id = topology.view().self_id;
  const bool forced = ctx.args.size() == 3;
  ReplyToRequest(ctx, forced ? node.RequestForcedTransfer(id) : node.RequestTransfer(id));
}

void ClusterTransfer(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  ClusterNode& node = *ctx.services.cluster;
  if (ctx.args.size() == 2) return ReplyToRequest(ctx, node.RequestTransfer(0));
  const Topology topology(node);
  const MemberView* target = MemberArgument(ctx, 2, topology);
  if (target != nullptr) ReplyToRequest(ctx, node.RequestTransfer(target->id));
}

void ClusterReset(CommandContext& ctx) {
  ctx.reply.Error(
      "ERR a node cannot be reset. Run 'holdfast-server cluster leave', and then stop the node and "
      "delete its data directory");
}

void ClusterForget(CommandContext& ctx) {
  const Topology topology(*ctx.services.cluster);
  const MemberView* member = MemberArgument(ctx, 2, topology);
  if (member != nullptr) ReplyToRequest(ctx, ctx.services.cluster->RequestRemoval(member->id));
}

void Failover(CommandContext& ctx) {
  const bool is_node = ctx.services.cluster != nullptr;
  if (ctx.args.size() == 2 && IsToken(ctx.args[1], "abort")) {
    if (is_node) return ctx.reply.Error("ERR A transfer of the leadership cannot be aborted.");
    if (!ctx.services.replication->AbortFailover())
      return ctx.reply.Error("ERR No failover in progress.");
    return ctx.reply.Ok();
  }
  const std::optional<FailoverRequest> options = ParseFailoverOptions(ctx);
  if (!options) return;
  if (is_node) return FailOverNode(ctx, *options);
  const Status begun = ctx.services.replication->BeginFailover(*options);
  if (!begun) return ctx.reply.Error(begun.error().message);
  ctx.reply.Ok();
}

void ClusterConsistency(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  const auto& names = config::kReadConsistencyNames;
  if (ctx.args.size() == 2) {
    const ReadConsistency current = ctx.session.consistency.value_or(
        ctx.services.config->Enum<ReadConsistency>("read-consistency"));
    const auto* known =
        std::ranges::find(names, static_cast<int64_t>(current), &config::EnumName::value);
    return ctx.reply.BulkString(known->name);
  }
  if (IsToken(ctx.args[2], "default")) return ReadWrite(ctx);
  for (const config::EnumName& known : names) {
    if (!IsToken(ctx.args[2], known.name)) continue;
    ctx.session.consistency = static_cast<ReadConsistency>(known.value);
    return ctx.reply.Ok();
  }
  ctx.reply.Error(errors::kSyntax);
}

void ReadOnly(CommandContext& ctx) {
  ctx.session.consistency = ReadConsistency::kStale;
  ctx.reply.Ok();
}

void ReadWrite(CommandContext& ctx) {
  ctx.session.consistency.reset();
  ctx.reply.Ok();
}

// A slot moves as a whole and without ASK, so the command has nothing to change.
void Asking(CommandContext& ctx) { ctx.reply.Ok(); }

void ClusterHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "APPLY <record>",
      "    Replace the shared users and parameters. 'holdfast-server cluster apply' sends this.",
      "CONSISTENCY [LINEARIZABLE|LEASE|STALE|DEFAULT]",
      "    Set or return the consistency of this connection's reads.",
      "COUNTKEYSINSLOT <slot>",
      "    Return the number of keys that this node has in <slot>.",
      "FAILOVER [FORCE]",
      "    Ask the leader to hand the leadership to this node. With FORCE, the leader does not",
      "    wait for a script or command that keeps running.",
      "FORGET <node-id>",
      "    Remove a member from the cluster.",
      "GETKEYSINSLOT <slot> <count>",
      "    Return up to <count> keys that this node has in <slot>.",
      "GROUP <verb> [<argument> ...]",
      "    Send a request to the leader of this group. This is for nodes and their tools.",
      "GROUPNAME",
      "    Return the name of this node's group in a sharded cluster.",
      "INFO",
      "    Return the state of this node as fields and values.",
      "KEYSLOT <key>",
      "    Return the hash slot of <key>.",
      "MYID",
      "    Return the ID of this node.",
      "MYSHARDID",
      "    Return the ID of this node's shard.",
      "NODES",
      "    Return one line for each member, in the format of Redis Cluster.",
      "REPLICAS <node-id>",
      "    Return the lines of NODES for the followers of the leader <node-id>.",
      "SETTINGS CURRENT|CONFIGURED",
      "    Return this node's users and shared parameters as a record for APPLY or UPGRADE.",
      "SHARDS",
      "    Return the range of slots and the state of each member.",
      "SLOTS",
      "    Return the range of slots and the nodes that serve it.",
      "STATUS",
      "    Return a report on the cluster for human readers.",
      "TRANSFER [<node-id>]",
      "    Ask the leader to hand the leadership to <node-id>, or to any other voter.",
      "UPGRADE [<record>]",
      "    Raise the cluster to the newest level, at which its nodes share users and parameters.",
  };
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
