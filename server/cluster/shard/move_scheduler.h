// The root's decisions about moves: it begins, seals, completes and cancels them (M3, M6, M8). The
// RootLeader owns it, and calls it under its mutex. A decision that fails is made again later.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/commands/sharding_node.h"
#include "engine/commands/slot_map.h"
#include "holdfast/result.h"
#include "server/cluster/shard/group_messages.h"
#include "server/cluster/shard/group_tracker.h"
#include "server/cluster/shard/leader_term.h"
#include "server/cluster/shard/planner.h"

namespace holdfast::cluster {

class MoveScheduler {
 public:
  MoveScheduler(LeaderTerm& term, const GroupTracker& groups) : term_(term), groups_(groups) {}

  // Makes at most one decision. Returns the time by which it has to be called again.
  int64_t Step(const commands::SlotMap& map);
  Status OnProgress(const commands::SlotMap& map, std::string_view sender,
                    const MoveProgress& progress);
  // No move begins before this time.
  void HoldUntil(int64_t time_ms) { held_until_ms_ = time_ms; }
  // Counts the moves that a request of the operator has dropped.
  void NoteDroppedMoves(const commands::SlotMap& before, const commands::SlotMap& after);
  // Fills in all but the groups.
  void Describe(const commands::SlotMap& map, commands::GroupsView& view) const;

 private:
  using GroupPair = std::pair<std::string, std::string>;

  // The failures of a source and a target since their last completed move.
  struct Setbacks {
    int failures = 0;
    int missed_seals = 0;
    int64_t retry_ms = 0;
    std::string reason;
  };

  void RequireNewReports(const commands::SlotMap& map);
  bool CanBeginMove(const commands::SlotMap& map, const std::string& group) const;
  // Returns an empty text if a move on this route can begin, once both groups are free.
  std::string FindObstacle(const ShardRoute& route) const;
  commands::ShardSet ChooseShards(const ShardRoute& route) const;
  int64_t SealLimitMs(const commands::SlotMove& move) const;
  Status Begin(commands::SlotMap map, const ShardRoute& route);
  Status Complete(commands::SlotMap map, const commands::SlotMove& move);
  Status Cancel(commands::SlotMap map, const commands::SlotMove& move, const std::string& reason);

  LeaderTerm& term_;
  const GroupTracker& groups_;
  int64_t held_until_ms_ = 0;
  std::array<commands::ShardOwner, commands::kMapShards> seen_owners_;
  // Each group must report with this version of the map before its next move.
  std::map<std::string, uint64_t> required_versions_;
  std::map<uint64_t, int64_t> sealed_ms_;  // The keys are the IDs of moves.
  std::map<GroupPair, Setbacks> setbacks_;
  // After a cancellation both groups stay without a move for a while, so that a flush can run.
  std::map<std::string, int64_t> resting_until_ms_;
  uint64_t completed_moves_ = 0;
  uint64_t cancelled_moves_ = 0;
  uint64_t last_seal_ms_ = 0;
};

}  // namespace holdfast::cluster
