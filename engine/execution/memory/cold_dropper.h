// max-disk-policy drop-coldest: deletes cold keys, like any deletion, with a DEL in the log. The
// coldest are looked for as eviction looks for victims: of a few dozen rows at a random place the
// half goes that was least used when it was written (ColdFacts::rank). Keys that are wholly in
// memory stay. A partly cold key can be deleted, and competes with the rank that it has now.
//
// On one thread, under no lock; reads the tier.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/execution/memory/background_writer.h"
#include "engine/keyspace/cold_store.h"
#include "holdfast/random.h"
#include "holdfast/result.h"

namespace holdfast {

class ColdTier;
class Core;

class ColdDropper {
 public:
  explicit ColdDropper(Execution& execution);

  // Deletes the equivalent of up to `keys` keys of average size, and returns how many of those it
  // has achieved. That is fewer if hardly any key is cold, or if the log does not accept deletions
  // for about a second.
  Result<uint64_t> Drop(uint64_t keys);
  // The number of keys that all calls have really deleted.
  uint64_t deleted() const { return deleted_; }

 private:
  struct Candidate {
    keyspace::SpaceId space;
    std::string name;
    uint8_t rank;
    uint64_t bytes;
    bool in_memory = false;
  };
  struct Share {
    keyspace::SpaceId space;
    size_t rows;  // in each sample
  };
  std::vector<Share> Shares();
  Status Sample(std::span<const Share> shares, std::vector<Candidate>& candidates);
  void UpdateRanks(std::span<Candidate> candidates);
  void SampleMemory(std::vector<Candidate>& candidates);
  void SampleTable(keyspace::Shard& shard, int database, std::vector<Candidate>& candidates);
  uint64_t WeightOf(const Candidate& candidate) const;

  Core& core_;
  ColdTier& tier_;
  SeededRandom random_;
  BackgroundWriter writer_;
  uint64_t average_bytes_ = 1;
  uint64_t credit_ = 0;  // The equivalent of so many keys was deleted, but not reported yet.
  uint64_t deleted_ = 0;
};

}  // namespace holdfast
