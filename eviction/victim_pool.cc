#include "eviction/victim_pool.h"

#include <array>

#include "holdfast/check.h"

namespace holdfast::eviction {

void VictimPool::Sample(const memtable::Table& table, int database, const VictimRule& rule,
                        SeededRandom& random) {
  HF_CHECK(Serves(rule.policy));
  std::array<memtable::Entry*, kMaxSamples> room;
  for (const memtable::Entry* entry : SampleVictims(table, rule, random, room)) {
    const uint64_t urgency = Urgency(*entry, rule);
    candidates_.Offer(
        urgency,
        [&](const Candidate& known) {
          return known.database == database && known.name == entry->key();
        },
        [&] { return Candidate{urgency, database, std::string(entry->key())}; });
  }
}

bool VictimPool::StillDue(const Candidate& candidate, const memtable::Entry& entry,
                          const VictimRule& rule) {
  if (entry.ticket() != 0) return false;
  if (rule.policy.expiring_only && !entry.Has(memtable::kHasExpiry)) return false;
  return Urgency(entry, rule) >= candidate.urgency;
}

}  // namespace holdfast::eviction
