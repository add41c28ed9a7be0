#include "eviction/victim_group.h"

#include <algorithm>
#include <array>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::eviction {

VictimGroup::VictimGroup(const ShardView& shard, int database, const VictimRule& rule,
                         SeededRandom& random)
    : shard_(shard), database_(database), rule_(rule), random_(random) {
  if (rule.access.use != StateUse::kQueueBits || rule.policy.expiring_only) return;
  shard.queues.FitRing(shard.resident);
  keys_left_ = kMostKeys;
}

const memtable::Table* VictimGroup::TableOf(int database) const {
  const auto index = static_cast<size_t>(database);
  if (index >= shard_.tables.size()) return nullptr;
  return shard_.tables[index].load(std::memory_order_relaxed);
}

VictimGroup::Victim VictimGroup::Next() {
  while (keys_left_ > 0) {
    Victim victim;
    if (shard_.queues.ShouldSearchUnlisted()) victim = {NextUnlisted(), database_};
    if (victim.entry == nullptr && !shard_.queues.ShouldSearchUnlisted()) {
      if (shard_.queues.DueHints(shard_.resident) == 0) break;
      victim = NextListed();
    }
    --keys_left_;
    if (victim.entry == nullptr) continue;
    has_chosen_ = true;
    return victim;
  }
  const memtable::Table* table = TableOf(database_);
  if (std::exchange(has_chosen_, true) || table == nullptr) return {};
  keys_left_ = 0;
  return {ChooseVictim(*table, rule_, shard_.resident, shard_.queues, random_), database_};
}

// A sample finds only roughly the oldest keys, so a small shard gives up few of them at a time.
memtable::Entry* VictimGroup::NextUnlisted() {
  constexpr size_t kShareOfShard = 128;
  std::array<memtable::Entry*, ShardQueues::kSample> room{};
  const memtable::Table* table = TableOf(database_);
  const auto end = table == nullptr ? 0 : table->Sample(random_.Next(), false, room);
  const auto sample = std::span(room).first(end);
  const auto leaving = std::ranges::remove_if(
      sample, [](const memtable::Entry* entry) { return entry->ticket() != 0; });
  memtable::Entry* victim =
      shard_.queues.ChooseUnlisted(sample.first(end - leaving.size()), shard_.resident);
  if (victim != nullptr) keys_left_ = std::min(keys_left_, 1 + shard_.resident / kShareOfShard);
  return victim;
}

VictimGroup::Victim VictimGroup::NextListed() {
  constexpr size_t kMostCandidates = 4;
  if (!std::exchange(prefetched_, true))
    Prefetch(std::min(keys_left_, shard_.queues.DueHints(shard_.resident)));
  const KeyHint hint = shard_.queues.hint(0);
  std::array<memtable::Entry*, kMostCandidates> room{};
  const memtable::Table* table = TableOf(hint.database());
  const size_t found = table == nullptr ? 0 : table->FindByTag(hint.key(), room);
  return {shard_.queues.TakeOldest(std::span(room).first(found), shard_.resident), hint.database()};
}

// The lock keeps the tables as they are, so this needs no guard of the Reclaimer.
void VictimGroup::Prefetch(size_t hints) const {
  HF_DCHECK(hints <= kMostKeys);
  std::array<const memtable::Bucket*, kMostKeys> buckets{};
  for (size_t i = 0; i < hints; ++i) {
    const KeyHint hint = shard_.queues.hint(i);
    if (const memtable::Table* table = TableOf(hint.database()))
      buckets[i] = table->PrefetchBucket(hint.key());
  }
  for (size_t i = 0; i < hints; ++i)
    memtable::Table::PrefetchEntry(buckets[i], shard_.queues.hint(i).key());
}

}  // namespace holdfast::eviction
