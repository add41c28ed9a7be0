// max-disk-policy drop-coldest: deletes cold keys, like any deletion, with a DEL in the log. The
// coldest are looked for as eviction looks for victims: of a few dozen rows at a random place the
// half goes that was least used when it was written (ColdFacts::rank). Keys in memory stay.
//
// On one thread, under no lock; reads the tier.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/execution/background_writer.h"
#include "engine/keyspace/cold_store.h"
#include "holdfast/random.h"
#include "holdfast/result.h"

namespace holdfast {

class ColdTier;
class Core;

class ColdDropper {
 public:
  explicit ColdDropper(Execution& execution);

  // Deletes up to `keys` keys and returns their number. It deletes fewer if hardly any key is cold,
  // or if the log does not accept deletions for about a second.
  Result<uint64_t> Drop(uint64_t keys);

 private:
  struct Candidate {
    keyspace::SpaceId space;
    std::string name;
    uint8_t rank;
  };
  struct Share {
    keyspace::SpaceId space;
    size_t rows;  // in each sample
  };
  std::vector<Share> Shares();
  Status Sample(std::span<const Share> shares, std::vector<Candidate>& candidates);

  Core& core_;
  ColdTier& tier_;
  SeededRandom random_;
  BackgroundWriter writer_;
};

}  // namespace holdfast
