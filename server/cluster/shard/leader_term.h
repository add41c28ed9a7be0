// A LeaderTerm holds the state that a GroupLeader's classes share: its parts, and the maps that it
// has logged in its term. The GroupLeader owns it, and any thread may call it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/commands/placement.h"
#include "engine/commands/slot_map.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/cluster/shard/group_leader.h"

namespace holdfast::cluster {

// A leader polls the root at this interval while nothing is urgent.
inline constexpr int64_t kIdlePollMs = 200;
// A group that has been silent for this long counts as unreachable.
inline constexpr int64_t kUnreachableMs = 3000;

class LeaderTerm {
 public:
  explicit LeaderTerm(GroupLeaderParts parts);

  const GroupLeaderParts& parts() const { return parts_; }
  uint64_t cluster_id() const { return cluster_id_; }
  uint64_t number() const { return number_; }
  std::shared_ptr<const commands::Placement> placement() const { return parts_.maps->placement(); }
  int64_t NowMs() const { return parts_.clock->MonotonicMs(); }
  void Log(LogLevel level, std::string_view line) const;

  // Logs the map, and wakes both threads. The callers make one call at a time.
  Status Adopt(const commands::SlotMap& map, const std::string& name);
  // The root logs a changed copy of its map as the next version.
  Status Decide(commands::SlotMap map);

  // Whether every map that `placement` has returned so far is committed.
  bool IsMapCommitted() const;
  // Whether this leader has logged the first map that had this move (M4).
  bool HasLoggedMove(uint64_t id) const { return logged_move_id_.load() == id; }
  // The time at which to look again for something that soon follows a new map, such as its commit.
  // The interval grows with the map's age, so that a long wait costs little.
  int64_t SoonMs() const;

 private:
  static constexpr uint64_t kWhileAdopting = UINT64_MAX;

  const GroupLeaderParts parts_;
  uint64_t cluster_id_ = 0;
  uint64_t number_ = 0;
  std::atomic<uint64_t> map_position_{0};
  std::atomic<uint64_t> logged_move_id_{0};
  std::atomic<int64_t> adopted_ms_{0};
};

}  // namespace holdfast::cluster
