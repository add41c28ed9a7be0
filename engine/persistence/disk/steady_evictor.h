// Evicts keys from a full cache that consists mostly of separate strings, in small steps that each
// free their space at once. A step takes the oldest tables, deletes the keys in them whose worth is
// below a threshold, and rewrites the tables with the rest (snapshot/rocks/eviction_step.h).
//
// The threshold comes from a few shards, which the steps list in rotation. All other keys of these
// shards are deleted by the same threshold. resources.md, "Evicting in steps", has the rules.
//
// One thread uses it, and holds no lock. After an error the step can be repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "engine/execution/memory/disk_candidates.h"
#include "eviction/worth_histogram.h"
#include "holdfast/random.h"
#include "holdfast/result.h"
#include "snapshot/rocks/eviction_step.h"

namespace holdfast {

class SteadyEvictor {
 public:
  struct Hooks {
    std::function<Status()> go_on;           // It is called often, and an error ends the step.
    std::function<Status()> land_deletions;  // It returns when the tier has all deletions.
  };
  struct Outcome {
    // This is false if no key may be deleted, or if a pass over the tables has freed little.
    bool works = true;
    uint64_t deleted_keys = 0;
    uint64_t freed_bytes = 0;
    // The listed shards had so many keys, which take so much on disk.
    uint64_t listed_keys = 0;
    uint64_t listed_bytes = 0;
  };

  explicit SteadyEvictor(Execution& execution);

  // The data takes about `live_bytes` on disk.
  Result<Outcome> Step(uint64_t live_bytes, const Hooks& hooks);

 private:
  using Keys = std::vector<DiskCandidates::Key>;

  Status ListShards(DiskCandidates& candidates, snapshot::EvictionStep& step, const Hooks& hooks,
                    Outcome& outcome);
  std::vector<uint64_t> DeleteStrings(const snapshot::EvictionStep::Tables& tables,
                                      uint64_t live_bytes, DiskCandidates& candidates);
  uint64_t DeleteOthers(const Keys& keys, DiskCandidates& candidates, snapshot::EvictionStep& step);
  bool IsBelowThreshold(const DiskCandidates::Key& key, double weight_of_ties);

  Execution& execution_;
  SeededRandom random_;
  size_t next_shard_ = 0;
  double due_shards_ = 0;  // So many have to be listed to keep up with the tables.
  eviction::WorthHistogram sample_;
  uint64_t sampled_strings_ = 0;
  eviction::WorthHistogram::Threshold threshold_;  // At first no key is below it.
  uint64_t fruitless_bytes_ = 0;  // Tables of this size were taken without freeing enough.
};

}  // namespace holdfast
