// Records what each group has reported to the root's leader in its term. The RootLeader owns it,
// and calls it under its mutex.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "engine/commands/sharding_node.h"
#include "engine/commands/slot_map.h"
#include "server/cluster/shard/group_messages.h"
#include "server/cluster/shard/leader_term.h"
#include "server/cluster/shard/pending_call.h"

namespace holdfast::cluster {

class GroupTracker {
 public:
  explicit GroupTracker(LeaderTerm& term) : term_(term) {}

  // Tracks the groups of this map from now on. The other methods take only their names.
  void Follow(const commands::SlotMap& map);
  // Returns false, and keeps nothing, if a later leader of that group has reported before.
  bool Record(const GroupPoll& poll);
  // Tells the groups that do not poll where the root is.
  void NotifySilentGroups(const commands::SlotMap& map);

  const GroupPoll& LastPoll(std::string_view name) const { return Find(name).poll; }
  commands::GroupReport Report(std::string_view name) const;
  bool IsReachable(std::string_view name) const;
  // The time since the group's last poll, or since this leader has known the group.
  int64_t SilenceMs(std::string_view name) const { return term_.NowMs() - Find(name).heard_ms; }
  // Whether the group has not committed this version yet, and does not count as lost.
  bool Lags(std::string_view name, uint64_t version) const;

 private:
  struct Tracked {
    uint64_t cluster_id = 0;
    int64_t heard_ms = 0;
    GroupPoll poll;
    PendingCall notice;
    int64_t notice_due_ms = 0;
  };

  const Tracked& Find(std::string_view name) const;

  LeaderTerm& term_;
  uint64_t followed_version_ = 0;
  uint64_t followed_root_id_ = 0;
  std::map<std::string, Tracked, std::less<>> groups_;
};

}  // namespace holdfast::cluster
