#include "eviction/victim_pool.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::eviction {

void VictimPool::Sample(const memtable::Table& table, int database, const VictimRule& rule,
                        SeededRandom& random) {
  HF_CHECK(Serves(rule.policy));
  std::array<memtable::Entry*, kMaxSamples> room;
  for (const memtable::Entry* entry : SampleVictims(table, rule, random, room))
    Offer(Urgency(*entry, rule), database, *entry);
}

void VictimPool::Offer(uint64_t urgency, int database, const memtable::Entry& entry) {
  const bool full = candidates_.size() == kCapacity;
  if (full && urgency <= candidates_.front().urgency) return;
  const auto is_same = [&](const Candidate& known) {
    return known.urgency == urgency && known.database == database && known.name == entry.key();
  };
  if (std::ranges::any_of(candidates_, is_same)) return;
  if (full) candidates_.erase(candidates_.begin());
  const auto place = std::ranges::lower_bound(candidates_, urgency, {}, &Candidate::urgency);
  candidates_.insert(place, {urgency, database, std::string(entry.key())});
}

std::optional<VictimPool::Candidate> VictimPool::Take() {
  if (candidates_.empty()) return std::nullopt;
  Candidate best = std::move(candidates_.back());
  candidates_.pop_back();
  return best;
}

bool VictimPool::StillDue(const Candidate& candidate, const memtable::Entry& entry,
                          const VictimRule& rule) {
  if (entry.ticket() != 0) return false;
  if (rule.policy.expiring_only && !entry.Has(memtable::kHasExpiry)) return false;
  return Urgency(entry, rule) >= candidate.urgency;
}

}  // namespace holdfast::eviction
