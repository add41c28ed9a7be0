#include "server/cluster/raft/roster.h"

#include <algorithm>

#include "holdfast/check.h"
#include "server/cluster/raft/quorum_disk_space.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kAllowedLagMs = 1000;
constexpr int64_t kSampleMs = 20;
// A member may take this long to install a large snapshot and open its store, or to restart.
constexpr int64_t kLongestCatchUpPauseMs = 600'000;

}  // namespace

void Roster::Receive(NodeId from, const FollowerReport& report) {
  Follower& follower = followers_[from];
  if (report.applied_index > follower.report.applied_index)
    follower.progressed_ms = consensus_.now_ms();
  follower.report = report;
  const Impairment before = follower.condition.impairment;
  follower.condition = TakeCondition(follower.report);
  // A report has no room for the condition while a snapshot is being received.
  if (report.snapshot_total_bytes != 0) follower.condition.impairment = before;
  if (report.snapshot_total_bytes == 0 && HasCaughtUp(from)) follower.snapshot_index.reset();
}

void Roster::NoteSentSnapshot(NodeId to, uint64_t oldest_index) {
  Follower& follower = followers_[to];
  if (follower.report.snapshot_total_bytes == 0) return;
  follower.fetched_ms = consensus_.now_ms();
  // The index may be that of another member's newer snapshot, so one that is still of use stays.
  if (!follower.snapshot_index || *follower.snapshot_index < consensus_.log().base_index())
    follower.snapshot_index = oldest_index;
}

void Roster::Sample() {
  const int64_t now_ms = consensus_.now_ms();
  if (!commits_.empty() && now_ms - commits_.back().time_ms < kSampleMs) return;
  commits_.push_back({now_ms, consensus_.commit_index()});
  // Followers report only once in a heartbeat.
  const int64_t period_ms = kAllowedLagMs + consensus_.clock().heartbeat_ms();
  while (now_ms - commits_.front().time_ms > period_ms) commits_.pop_front();
}

Roster::Follower Roster::Of(NodeId id) const {
  const auto found = followers_.find(id);
  return found == followers_.end() ? Follower() : found->second;
}

bool Roster::HeardWithin(NodeId id, int64_t period_ms) const {
  return Of(id).heard_ms >= consensus_.now_ms() - period_ms;
}

bool Roster::IsResponsive(NodeId id) const {
  return id == consensus_.id() || HeardWithin(id, consensus_.clock().timeout_ms());
}

bool Roster::HasCaughtUp(NodeId id) const {
  HF_CHECK(!commits_.empty());
  return IsResponsive(id) && Of(id).report.applied_index >= commits_.front().index;
}

// A follower that applies nothing at all does not count, because waiting would not help it.
bool Roster::MajorityLags() const {
  const Members& members = consensus_.members().members;
  size_t current = 0;
  bool any_progresses = false;
  for (const Member& member : members.list) {
    if (!member.votes) continue;
    if (member.id == consensus_.id() || HasCaughtUp(member.id)) {
      ++current;
    } else if (Of(member.id).progressed_ms >= consensus_.now_ms() - kAllowedLagMs) {
      any_progresses = true;
    }
  }
  return any_progresses && current <= members.CountVoters() / 2;
}

uint64_t Roster::LeastStoredIndex() const {
  uint64_t least = consensus_.log().last_index();
  for (const Member& member : consensus_.members().members.list)
    least = std::min(least, consensus_.core().MatchIndex(member.id));
  return least;
}

uint64_t Roster::LeastIndexOfLiveMembers() const {
  const int64_t silence_ms = std::max(kLagPatienceMs, consensus_.clock().timeout_ms());
  uint64_t least = consensus_.log().last_index();
  for (const Member& member : consensus_.members().members.list) {
    if (member.id != consensus_.id() && HeardWithin(member.id, silence_ms) &&
        consensus_.core().MatchIndex(member.id) >= consensus_.log().base_index() &&
        Of(member.id).condition.impairment != Impairment::kStalled)
      least = std::min(least, consensus_.core().MatchIndex(member.id));
  }
  return least;
}

uint64_t Roster::LeastIndexAfterTransfers() const {
  uint64_t least = consensus_.log().last_index();
  for (const Member& member : consensus_.members().members.list) {
    const Follower follower = Of(member.id);
    const int64_t active_ms = std::max(follower.fetched_ms, follower.progressed_ms);
    if (!follower.snapshot_index || active_ms < consensus_.now_ms() - kLongestCatchUpPauseMs)
      continue;
    const uint64_t needed =
        std::max(*follower.snapshot_index, consensus_.core().MatchIndex(member.id));
    // A member whose entries have been deleted needs another snapshot anyway.
    if (needed >= consensus_.log().base_index()) least = std::min(least, needed);
  }
  return least;
}

}  // namespace holdfast::cluster
