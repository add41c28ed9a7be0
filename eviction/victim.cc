#include "eviction/victim.h"

#include <algorithm>
#include <array>

#include "holdfast/check.h"

namespace holdfast::eviction {

using memtable::Entry;

namespace {

// Those that can go: a write of the others is on its way, and they go when it has landed.
size_t OfThese(std::span<Entry*> sample) {
  const auto leaving =
      std::ranges::remove_if(sample, [](const Entry* entry) { return entry->ticket() != 0; });
  return sample.size() - leaving.size();
}

Entry* ChooseFromQueues(const memtable::Table& table, const Policy& policy, size_t resident,
                        ShardQueues& queues, SeededRandom& random) {
  std::array<Entry*, ShardQueues::kSample> room;
  for (int left = ShardQueues::kMostSamples; left > 0; --left) {
    const size_t sampled = table.Sample(random.Next(), policy.expiring_only, room);
    const size_t found = OfThese(std::span(room).first(sampled));
    if (found == 0) return nullptr;
    Entry* victim = queues.Choose(std::span(room).first(found), resident, left > 1);
    if (victim != nullptr) return victim;
  }
  HF_CHECK(false);  // the last sample always gives one
}

}  // namespace

std::span<Entry*> SampleVictims(const memtable::Table& table, const VictimRule& rule,
                                SeededRandom& random, std::span<Entry*, kMaxSamples> room) {
  const uint32_t wanted =
      rule.policy.rank == Rank::kRandom ? 1 : std::clamp(rule.tuning.samples, 1u, kMaxSamples);
  const size_t sampled = table.Sample(random.Next(), rule.policy.expiring_only, room.first(wanted));
  return room.first(OfThese(room.first(sampled)));
}

Entry* ChooseVictim(const memtable::Table& table, const VictimRule& rule, size_t resident,
                    ShardQueues& queues, SeededRandom& random) {
  HF_CHECK(rule.policy.rank != Rank::kNone && resident >= table.size());
  if (rule.access.use == StateUse::kQueueBits)
    return ChooseFromQueues(table, rule.policy, resident, queues, random);
  std::array<Entry*, kMaxSamples> room;
  const std::span<Entry*> sample = SampleVictims(table, rule, random, room);
  if (sample.empty()) return nullptr;
  return *std::ranges::max_element(sample, {},
                                   [&rule](const Entry* entry) { return Urgency(*entry, rule); });
}

}  // namespace holdfast::eviction
