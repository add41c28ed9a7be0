// Commands and connections use this interface to reach their store's cluster node. The cluster
// library implements it, and it outlives the store. Any thread may call it, and no call blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast {
class DiskWatch;
}

namespace holdfast::commands {

class ShardingNode;

// One command, transaction or script may log this much. Its record is sent to the other nodes in
// one message, and they refuse a message above 4 GiB.
inline constexpr uint64_t kMostRecordBytes = uint64_t{4000} << 20;

// The level of a cluster decides what its log may contain. It rises only by `cluster upgrade`, once
// every member supports the new one. These numbers are stored, and are sent to other nodes.
inline constexpr uint32_t kFirstLevel = 1;
inline constexpr uint32_t kSharedSettingsLevel = 2;  // Users and some parameters are in the log.
inline constexpr uint32_t kNewestLevel = 2;

// A request that gets this error has had no effect. Other nodes and programs, also of older
// versions, recognize it by its text and then repeat the request, so the text must not change.
inline constexpr std::string_view kNotLeaderReply = "ERR this node is not the leader";
inline constexpr std::string_view kNotLeaderSentence = kNotLeaderReply.substr(4);

struct NodeAddress {
  std::string host;        // an IP address or a host name
  uint16_t port = 0;       // for clients; 0 if the node has none
  uint16_t peer_port = 0;  // for other nodes
  bool operator==(const NodeAddress&) const = default;
};

struct MemberView {
  uint64_t id = 0;
  NodeAddress address;
  bool votes = false;      // A member that is still catching up does not vote.
  bool connected = false;  // This node has a link to it, or is that member.
  // The newest entry that the member has stored. Only the leader knows it of other members.
  std::optional<uint64_t> stored_index;
  // The progress of the snapshot that it is receiving. Both are 0 if there is none.
  uint64_t snapshot_done_bytes = 0;
  uint64_t snapshot_total_bytes = 0;
  // It has a problem that makes it a worse leader. Only the leader knows it of other members.
  bool has_problem = false;
  bool may_lead = true;  // The leader hands over only to a member that is no worse than itself.
  // It needs a snapshot that its version cannot read. Only the leader knows it.
  bool needs_upgrade = false;
  uint32_t newest_level = 0;  // The highest level that it supports, or 0 if that is unknown.
  // Its version names its group in requests to other groups. Only the leader knows it.
  bool identifies_sender = false;
  bool settings_are_known = false;  // Its settings have been compared with those of the others.
};

// A setting whose values on the members differ in a way that matters after a failover.
struct SettingDifference {
  std::string text;        // This line names the setting, its values and the nodes.
  bool is_shared = false;  // An upgrade to level 2 would give it one value.
  bool operator==(const SettingDifference&) const = default;
};

struct ClusterView {
  uint64_t cluster_id = 0;
  uint32_t group_id = 0;
  uint16_t first_slot = 0;  // The group serves this range of slots.
  uint16_t last_slot = 0;
  uint64_t self_id = 0;
  NodeAddress self_address;
  uint64_t leader_id = 0;  // 0 if no leader is known
  uint64_t term = 0;
  uint64_t first_index = 0;  // The log begins after this entry.
  uint64_t last_index = 0;
  uint64_t last_term = 0;  // This is the term of the entry at `last_index`.
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
  uint64_t log_bytes = 0;
  uint64_t leader_changes = 0;
  uint64_t store_reopens = 0;
  uint64_t repairs = 0;
  uint64_t snapshots_installed = 0;
  uint64_t snapshot_done_bytes = 0;  // These two describe a snapshot that this node is receiving.
  uint64_t snapshot_total_bytes = 0;
  // Why this node takes no part in the cluster, or could not serve as its leader. It is normally
  // empty.
  std::string problem;
  // It is set instead of `problem` if the node would refuse only writes that add data.
  std::string limitation;
  // It is empty if the node is a member without a problem, whose store is open and has applied what
  // the leader had committed recently. Otherwise it is a sentence that reveals no details.
  std::string not_serving;
  std::vector<MemberView> members;  // It lacks this node until the node has joined.
  uint32_t level = kFirstLevel;     // This node knows that the cluster has committed this level.
  std::vector<SettingDifference> differences;
  bool differences_last = false;  // They have not changed for some seconds.
};

struct LeaderView {
  uint64_t id = 0;  // 0 if no leader is known
  uint64_t term = 0;
  bool is_self = false;
  NodeAddress address;
  uint32_t newest_level = 0;  // See MemberView.
};

class ClusterNode {
 public:
  virtual ~ClusterNode() = default;
  virtual ClusterView View() const = 0;
  // This is cheap enough to be called for each batch of commands.
  virtual LeaderView Leader() const = 0;
  virtual uint64_t cluster_id() const = 0;
  // On the leader, the number of other members that have synced the store's log up to `position`.
  virtual int64_t CountReplicas(uint64_t position) const = 0;

  // These three return once the request is accepted. The node then passes it to the leader, and
  // repeats it for some seconds until View shows the result. An error is a sentence for the user.
  // Makes a voter the leader. With 0, any voter other than the present leader will do.
  virtual Status RequestTransfer(uint64_t id) = 0;
  // The same, but the leader discards its store if commands do not end. Either the leader or the
  // node `id` asks for this.
  virtual Status RequestForcedTransfer(uint64_t id) { return RequestTransfer(id); }
  virtual Status RequestRemoval(uint64_t id) = 0;

  // It is null if the node cannot be part of a sharded cluster.
  virtual ShardingNode* sharding() { return nullptr; }
  // The store's cold tier reports its reads and writes here, unless this is null.
  virtual DiskWatch* disk_watch() { return nullptr; }
};

}  // namespace holdfast::commands
