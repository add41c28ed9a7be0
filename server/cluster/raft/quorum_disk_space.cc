#include "server/cluster/raft/quorum_disk_space.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::cluster {

ReplicatedLog::SpaceVerdict QuorumDiskSpace::Judge(uint64_t log_room) {
  // The records that are admitted before the next turn need room too.
  constexpr uint64_t kLeastRoomBytes = uint64_t{1} << 20;
  HF_CHECK(consensus_.leads());
  const RaftLog& log = consensus_.log();
  if (log_room == UINT64_MAX || log.BytesAfter(log.synced_index()) + kLeastRoomBytes <= log_room) {
    log_full_since_ms_.reset();
    return {.data = ForData()};
  }
  if (!log_full_since_ms_) log_full_since_ms_ = consensus_.now_ms();
  const bool waits = consensus_.now_ms() - *log_full_since_ms_ < kFullLogPatienceMs;
  const auto state = waits ? aof::AdmissionState::kWait : aof::AdmissionState::kRefused;
  return {.data = std::max(state, ForData()), .deletions = state};
}

// The leader's own store refuses data if its disk is full. A follower has measured its room when it
// had applied the entry that it reports, so all later entries count against that room.
aof::AdmissionState QuorumDiskSpace::ForData() const {
  const Members& members = consensus_.members().members;
  size_t open = 0;
  size_t waiting = 0;
  size_t full = 0;
  for (const Member& member : members.list) {
    if (!member.votes || !roster_.IsResponsive(member.id)) continue;
    const Roster::Follower follower = roster_.Of(member.id);
    // A follower whose store does not follow the log cannot tell how much room is left.
    const uint64_t room =
        follower.report.applied_index == 0 ? UINT64_MAX : follower.condition.data_room;
    if (follower.condition.disk_is_full) {
      ++full;
    } else if (room != UINT64_MAX &&
               consensus_.log().BytesAfter(follower.report.applied_index) >= room) {
      ++waiting;
    } else {
      ++open;
    }
  }
  const size_t majority = members.CountVoters() / 2 + 1;
  if (open >= majority || open + waiting + full < majority) return aof::AdmissionState::kOpen;
  return open + waiting >= majority ? aof::AdmissionState::kWait : aof::AdmissionState::kRefused;
}

}  // namespace holdfast::cluster
