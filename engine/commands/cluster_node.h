// What commands and connections may ask of the cluster node that a store belongs to. The cluster's
// library implements it, and it outlives the store. Any thread may call it, and no call blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::commands {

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
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
  uint64_t log_bytes = 0;
  uint64_t leader_changes = 0;
  uint64_t store_reopens = 0;
  uint64_t snapshots_installed = 0;
  uint64_t snapshot_done_bytes = 0;  // These two describe a snapshot that this node is receiving.
  uint64_t snapshot_total_bytes = 0;
  std::string problem;  // Why this node takes no part in the cluster. It is empty if it does.
  std::vector<MemberView> members;  // It lacks this node until the node has joined.
};

struct LeaderView {
  uint64_t id = 0;  // 0 if no leader is known
  uint64_t term = 0;
  bool is_self = false;
  NodeAddress address;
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

  // These two return once the request is accepted. The node then passes it to the leader, and
  // repeats it for some seconds until View shows the result. An error is a sentence for the user.
  // Makes a voter the leader. With 0, any voter other than the present leader will do.
  virtual Status RequestTransfer(uint64_t id) = 0;
  virtual Status RequestRemoval(uint64_t id) = 0;
};

}  // namespace holdfast::commands
