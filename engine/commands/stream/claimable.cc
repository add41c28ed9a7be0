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

template <typename Visit>
void ForEachPendingEntry(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
                         UnixMs now_ms, const Visit& visit) {
  if (group.pending == 0) return;
  const uint32_t holder = memtable::ReleasedOwner(stream, group.number);
  memtable::PendingWalk walk(stream, group.number, {});
  for (IdleEntry entry; walk.Next(entry.pending);) {
    entry.released = entry.pending.consumer == holder;
    const UnixMs since_ms = entry.released ? 0 : entry.pending.delivered_ms;
    entry.idle_ms = std::max<int64_t>(CheckedSub<int64_t>(now_ms, since_ms).value_or(0), 0);
    visit(entry);
  }
}

}  // namespace

ClaimLimits ClaimLimits::ForCount(uint64_t count) {
  constexpr uint64_t kMostDeleted = 100;
  return {.count = count,
          .most_deleted = count == 0 ? kMostDeleted : std::min(count, kMostDeleted)};
}

Claimable FindClaimable(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
                        const ClaimRule& rule, const ClaimLimits& limits,
                        const std::function<bool(const memtable::StreamId&)>& exists) {
  std::vector<IdleEntry> heap;
  // The search removes entries that are not idle only while they are deleted, so it needs few.
  std::vector<IdleEntry> others;
  const auto is_claimed_earlier = [](const IdleEntry& first, const IdleEntry& second) {
    return IsClaimedLater(second, first);
  };
  ForEachPendingEntry(stream, group, rule.now_ms, [&](const IdleEntry& entry) {
    if (entry.idle_ms >= rule.least_idle_ms) return heap.push_back(entry);
    others.push_back(entry);
    std::ranges::push_heap(others, is_claimed_earlier);
    if (others.size() <= limits.most_deleted) return;
    std::ranges::pop_heap(others, is_claimed_earlier);
    others.pop_back();
  });
  heap.insert(heap.end(), others.begin(), others.end());
  std::ranges::make_heap(heap, IsClaimedLater);
  Claimable found;
  for (; !heap.empty() && (limits.count == 0 || found.idle.size() < limits.count);
       heap.pop_back()) {
    std::ranges::pop_heap(heap, IsClaimedLater);
    const IdleEntry& entry = heap.back();
    const bool is_idle = entry.idle_ms >= rule.least_idle_ms;
    const bool may_remove = found.deleted.size() < limits.most_deleted;
    if (!is_idle && (!found.idle.empty() || !may_remove)) break;
    if (exists(entry.pending.id)) {
      if (!is_idle) break;
      found.idle.push_back(entry);
    } else if (may_remove) {
      found.deleted.push_back(entry.pending);
    }
  }
  return found;
}

Claimable FindClaimable(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
                        const ClaimRule& rule, const ClaimLimits& limits) {
  return FindClaimable(stream, group, rule, limits, [&](const memtable::StreamId& id) {
    return memtable::HasEntry(stream, id);
  });
}

int64_t MsUntilMoreAreIdle(const memtable::CollectionView& stream,
                           const memtable::StreamGroup& group, const ClaimRule& rule) {
  int64_t wait_ms = std::max(rule.least_idle_ms, kLeastClaimPauseMs);
  ForEachPendingEntry(stream, group, rule.now_ms, [&](const IdleEntry& entry) {
    if (entry.idle_ms < rule.least_idle_ms)
      wait_ms = std::min(wait_ms, rule.least_idle_ms - entry.idle_ms);
  });
  return wait_ms;
}

}  // namespace holdfast::commands
