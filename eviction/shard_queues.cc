#include "eviction/shard_queues.h"

#include <algorithm>

#include "eviction/access_rule.h"
#include "eviction/simulated_keys.h"
#include "holdfast/check.h"

namespace holdfast::eviction {

using memtable::Entry;

namespace {

// Measured on real traces (bench/hit_ratio.py): half and twice as much cost 0.1 to 0.3 points.
constexpr size_t kTurnShare = 14;
// The ghost table is never asked about more evictions than this.
constexpr uint64_t LongestHorizon(size_t resident) { return resident + resident / 4; }
// A key of the main queue that is younger than this is not worth taking from the first sample.
constexpr size_t OldInMain(size_t resident) { return resident * 3 / 5; }

}  // namespace

uint32_t ShardQueues::Enter(uint64_t hash) {
  if (ghost_.Take(hash, horizon_)) return EnterMain();
  return QueueState(false, ++small_clock_, 0);
}

uint32_t ShardQueues::EnterMain() { return QueueState(true, ++main_clock_, 0); }

uint32_t ShardQueues::Return(bool main, uint32_t hits) {
  HF_CHECK(hits <= kHitsMask);
  return QueueState(main, main ? ++main_clock_ : ++small_clock_, hits);
}

template <typename Item>
Item* ShardQueues::Oldest(std::span<Item* const> sample, bool main) const {
  Item* oldest = nullptr;
  uint32_t oldest_age = 0;
  for (Item* entry : sample) {
    const uint32_t state = entry->eviction_state();
    if (InMain(state) != main) continue;
    const uint32_t age = QueueAge(state, main ? main_clock_ : small_clock_);
    if (oldest != nullptr && age <= oldest_age) continue;
    oldest = entry;
    oldest_age = age;
  }
  return oldest;
}

// Whether the key whose turn it is stays, at the main queue's end.
template <typename Item>
bool ShardQueues::MovesOn(Item& entry) {
  const uint32_t state = entry.eviction_state();
  const uint32_t hits = QueueHits(state);
  if (hits == 0) return false;
  entry.set_eviction_state(QueueState(true, ++main_clock_, InMain(state) ? hits - 1 : 0));
  return true;
}

template <typename Item>
Item* ShardQueues::ChooseItem(std::span<Item* const> sample, size_t resident, bool more) {
  HF_CHECK(!sample.empty());
  const size_t turn = resident / kTurnShare;
  // Each round takes a hit away or moves a key out of the small queue: it ends.
  for (;;) {
    Item* small = Oldest(sample, false);
    Item* main = Oldest(sample, true);
    HF_CHECK(small != nullptr || main != nullptr);
    const bool small_due =
        small != nullptr && QueueAge(small->eviction_state(), small_clock_) >= turn;
    const bool main_due =
        main != nullptr && QueueAge(main->eviction_state(), main_clock_) >= OldInMain(resident);
    if (more && !small_due && !main_due) return nullptr;
    Item* first = main == nullptr || small_due ? small : main;
    const uint32_t before = first->eviction_state();
    if (!MovesOn(*first)) return first;
    // One hit often belongs to the access that brought the key in. The published algorithm asks for
    // two. Here the key is promoted with one, but enters near the head of the main queue.
    if (!InMain(before) && QueueHits(before) == 1)
      first->set_eviction_state(
          QueueState(true, main_clock_ - static_cast<uint32_t>(OldInMain(resident)), 0));
    if (more) return nullptr;
  }
}

Entry* ShardQueues::Choose(std::span<Entry* const> sample, size_t resident, bool more) {
  return ChooseItem(sample, resident, more);
}

SimulatedKey* ShardQueues::Choose(std::span<SimulatedKey* const> sample, size_t resident,
                                  bool more) {
  return ChooseItem(sample, resident, more);
}

void ShardQueues::Evicted(uint64_t hash, size_t resident) {
  HF_CHECK(resident > 0);
  const size_t known = ghost_.resident();
  if (known == 0) {
    lap_ = evictions_ = 0;
    marked_clock_ = main_clock_;
  }
  if (resident > known + known / 4 || resident < known / 2) ghost_.Resize(resident);
  ghost_.Insert(hash);
  FollowMainQueue(resident);
}

// Each quarter of a lap gives one measurement of its length, and these are averaged.
void ShardQueues::FollowMainQueue(size_t resident) {
  const uint64_t quarter = resident / 4 + 1;
  if (evictions_ < UINT32_MAX) ++evictions_;
  if (const uint32_t entered = main_clock_ - marked_clock_; entered >= quarter) {
    const uint64_t lap = uint64_t{evictions_} * resident / entered + 1;
    lap_ = lap_ == 0 ? lap : (lap_ + lap) / 2;
    marked_clock_ = main_clock_;
    evictions_ = 0;
  }
  // If the main queue stands still, no measurement ends, so the current one counts too.
  const uint64_t at_least =
      uint64_t{evictions_} * resident / (main_clock_ - marked_clock_ + quarter);
  horizon_ = LongestHorizon(resident);
  if (lap_ != 0) horizon_ = std::min(horizon_, std::max(lap_, at_least) / 2);
}

}  // namespace holdfast::eviction
