// Commands and connections use this interface to ask a node about the other groups of a sharded
// cluster. The cluster's library implements it, and it outlives the store. Any thread may call it,
// and only Serve and Respond may block.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/cluster_node.h"
#include "holdfast/result.h"

namespace holdfast::commands {

// These figures are hints. They are not logged, and may be out of date.
struct GroupReport {
  std::string name;
  uint64_t leader_id = 0;  // This is the last leader that was known, or 0.
  uint64_t term = 0;
  bool is_reachable = false;  // The root has heard from that leader recently.
  uint64_t map_version = 0;
  uint32_t voters = 0;
  std::vector<uint64_t> live_voters = {};  // The leader is in contact with these, and is one.
  uint64_t keys = 0;
  uint64_t data_bytes = 0;
  uint64_t room_bytes = 0;  // The disks of the group can take so much more data.
  std::string problem = {};
  bool operator==(const GroupReport&) const = default;
};

struct MoveReport {
  uint64_t id = 0;
  uint64_t copied_keys = 0;
  uint64_t total_keys = 0;  // It is 0 until the source has its checkpoint.
  uint64_t copied_bytes = 0;
  uint64_t backlog_bytes = 0;  // So much of the source's log has not been applied yet.
  std::string waits_for = {};
  bool operator==(const MoveReport&) const = default;
};

struct GroupsView {
  std::vector<GroupReport> groups;
  std::vector<MoveReport> moves;
  // The present leader of the root has counted these.
  uint64_t completed_moves = 0;
  uint64_t cancelled_moves = 0;
  uint64_t last_seal_ms = 0;  // The newest completed move was sealed for this long.
  // Why slots that are to move do not move now. Each line is a sentence.
  std::vector<std::string> obstacles;
  // All nodes of all groups run a version that names its group in each request (M13).
  bool all_identify_senders = false;
  bool operator==(const GroupsView&) const = default;
};

struct GroupResponse {
  Result<std::string> reply;
  uint64_t log_position = 0;  // The reply may be sent once the store's log covers this position.
};

// A group counts as down once a node has searched for its leader in vain for this long.
inline constexpr int64_t kGroupDownMs = 3000;

class ShardingNode {
 public:
  virtual ~ShardingNode() = default;

  // What this node has last heard of all groups. It is never null.
  virtual std::shared_ptr<const GroupsView> Groups() const = 0;
  // The last known leader of a group, with the id 0 if none has been known. For the own group it is
  // ClusterNode::Leader. It is cheap enough to be called for each batch of commands.
  virtual LeaderView LeaderOf(std::string_view group) const = 0;
  // That node has refused a command or cannot be reached, so the hint is renewed soon.
  virtual void DoubtLeader(std::string_view group, uint64_t leader_id) = 0;
  // How long this node has searched in vain for the leader of another group. It is normally 0.
  // The ID tells a lost group from its replacement, which has the same name.
  virtual int64_t UnreachableMs(uint64_t cluster_id) const = 0;

  // Answers CLUSTER GROUP on the group's leader. `request` is the verb and its arguments. The reply
  // is sent once a majority has confirmed the leader and has committed all that it has logged. An
  // error is a sentence for the operator.
  virtual Result<std::string> Serve(std::span<const std::string_view> request) = 0;
  // The same, for a caller that sends the reply.
  virtual GroupResponse Respond(std::span<const std::string_view> request) {
    return {.reply = Serve(request)};
  }

  // The leader is about to log a change of the users, the shared parameters or the functions, and
  // holds the script lock. On the root, later replies wait until the other groups have the change.
  virtual void NoteSharedChange(bool /*revokes_logins*/) {}
  // Whether the node subscribes to all channels of its store, to pass their messages to the root.
  virtual bool RelaysMessages() const { return false; }
};

}  // namespace holdfast::commands
