// The part of a step that frees space in the tables of rows. It takes a few ranges of keys, deletes
// their keys below the threshold, and merges these ranges into the bottom level. It leaves the
// values in piece tables to the SteadyEvictor, which owns it.
//
// One thread uses it, and holds no lock. After an error the step can be repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "engine/execution/memory/disk_candidates.h"
#include "engine/persistence/disk/cache_sample.h"
#include "holdfast/random.h"
#include "holdfast/result.h"
#include "snapshot/rocks/range_cleaner.h"

namespace holdfast {

struct StepHooks {
  snapshot::RangeCleaner::Hooks cleaner;   // It has both functions. `after_job` is called often.
  std::function<Status()> land_deletions;  // It returns when the tier has all deletions.
};

class RowEvictor {
 public:
  struct Outcome {
    uint64_t deleted_keys = 0;
    uint64_t freed_bytes = 0;
    uint64_t taken_bytes = 0;              // The ranges had this size.
    double taken_share = 0;                // They were this share of all rows.
    bool ends_pass = false;                // They were the last ones.
    std::vector<uint64_t> value_ids = {};  // The deleted keys had these values in `chunks`.
  };

  RowEvictor(keyspace::Keyspace& keyspace, snapshot::LiveTier& tier,
             snapshot::RangeCleaner& cleaner, SeededRandom& random)
      : keyspace_(keyspace), tier_(tier), cleaner_(cleaner), random_(random) {}

  // Without a threshold, it deletes no key, and frees only outdated rows.
  Result<Outcome> Step(DiskCandidates& candidates,
                       const std::optional<EvictionThreshold>& threshold, const StepHooks& hooks);
  // The next step begins a new pass.
  void Restart() { next_ = pass_.size(); }

 private:
  using Position = std::optional<snapshot::RowPosition>;  // Null lies behind all rows.
  struct Interval {
    snapshot::RowPosition from;
    Position end;
  };
  // It has the state of the deletions of one step.
  struct Deletion {
    DiskCandidates& candidates;
    const EvictionThreshold& threshold;
    const StepHooks& hooks;
    std::vector<DiskCandidates::Key> chosen = {};
    std::vector<uint64_t> value_ids = {};
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint64_t landed_keys = 0;
  };

  void PlanPass(const std::vector<snapshot::RangeCleaner::RowRange>& ranges);
  Result<Position> DeleteBetween(snapshot::RowPosition from, Position end, Deletion& deletion);
  Status DeleteChosen(Deletion& deletion);

  keyspace::Keyspace& keyspace_;
  snapshot::LiveTier& tier_;
  snapshot::RangeCleaner& cleaner_;
  SeededRandom& random_;
  std::vector<Interval> pass_;  // These cover all rows, in the order in which they are taken.
  size_t next_ = 0;             // This interval is taken next.
};

}  // namespace holdfast
