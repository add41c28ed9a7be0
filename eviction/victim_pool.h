// The best candidates for eviction that earlier samples have shown, for the policies that rank keys
// (LRU, LFU and TTL). The best of one small sample is often a poor victim: all of its keys may be
// worth keeping. The pool lets such a sample pass without a loss.
//
// Candidates are remembered by name, so they may be gone or have been used since; the caller checks
// that with StillDue. Each thread that evicts owns one pool. No call can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "eviction/best_candidates.h"
#include "eviction/victim.h"

namespace holdfast::eviction {

class VictimPool {
 public:
  struct Candidate {
    uint64_t urgency = 0;
    int database = 0;
    std::string name;
  };
  static constexpr size_t kCapacity = BestCandidates<Candidate>::kCapacity;

  static bool Serves(const Policy& policy) {
    return policy.rank == Rank::kLru || policy.rank == Rank::kLfu || policy.rank == Rank::kTtl;
  }
  // Takes one sample of the table and keeps its best keys. The caller holds the shard's lock.
  void Sample(const memtable::Table& table, int database, const VictimRule& rule,
              SeededRandom& random);
  // Removes and returns the best candidate, or nothing if the pool is empty.
  std::optional<Candidate> Take() { return candidates_.Take(); }
  // Whether the candidate's entry may still be evicted, and ranks at least as it did.
  static bool StillDue(const Candidate& candidate, const memtable::Entry& entry,
                       const VictimRule& rule);
  // Ranks of different policies cannot be compared.
  void Clear() { candidates_.Clear(); }

 private:
  BestCandidates<Candidate> candidates_;
};

}  // namespace holdfast::eviction
