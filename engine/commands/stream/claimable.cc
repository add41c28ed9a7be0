#include "engine/commands/stream/claimable.h"

#include <algorithm>
#include <tuple>

#include "holdfast/bytes.h"

namespace holdfast::commands {
namespace {

// A client with a very short idle time must not be woken all the time while nothing is pending.
constexpr int64_t kLeastClaimPauseMs = 100;

bool IsClaimedLater(const IdleEntry& one, const IdleEntry& other) {
  return std::tuple(!one.released, one.pending.delivered_ms, one.pending.id) >
         std::tuple(!other.released, other.pending.delivered_ms, other.pending.id);
}

}  // namespace

IdleEntries::IdleEntries(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
                         const ClaimRule& rule)
    : ms_until_more_(std::max(rule.least_idle_ms, kLeastClaimPauseMs)) {
  if (group.pending == 0) return;
  const uint32_t holder = memtable::ReleasedOwner(stream, group.number);
  memtable::PendingWalk walk(stream, group.number, {});
  for (IdleEntry entry; walk.Next(entry.pending);) {
    entry.released = entry.pending.consumer == holder;
    const UnixMs since_ms = entry.released ? 0 : entry.pending.delivered_ms;
    entry.idle_ms = std::max<int64_t>(CheckedSub<int64_t>(rule.now_ms, since_ms).value_or(0), 0);
    if (entry.idle_ms >= rule.least_idle_ms) {
      heap_.push_back(entry);
    } else {
      ms_until_more_ = std::min(ms_until_more_, rule.least_idle_ms - entry.idle_ms);
    }
  }
  std::ranges::make_heap(heap_, IsClaimedLater);
}

bool IdleEntries::Next(IdleEntry& entry) {
  if (heap_.empty()) return false;
  std::ranges::pop_heap(heap_, IsClaimedLater);
  entry = heap_.back();
  heap_.pop_back();
  return true;
}

std::vector<IdleEntry> FindClaimable(const memtable::CollectionView& stream,
                                     const memtable::StreamGroup& group, const ClaimRule& rule,
                                     uint64_t count) {
  std::vector<IdleEntry> found;
  IdleEntries idle(stream, group, rule);
  for (IdleEntry entry; (count == 0 || found.size() < count) && idle.Next(entry);) {
    if (memtable::HasEntry(stream, entry.pending.id)) found.push_back(entry);
  }
  return found;
}

}  // namespace holdfast::commands
