// Frees space in the cold tier, in small steps. A step takes the oldest piece tables
// (snapshot/rocks/eviction_step.h) or a few ranges of rows (row_evictor.h), and rewrites them
// without their dead data. A full cache first deletes the keys there whose worth lies below a
// threshold, which a sample gives. A pass takes each table once. resources.md, "The steps", has the
// rules.
//
// The DiskReclaim owns it. One thread uses it, and holds no lock. A step that has failed leaves the
// contents of the tier as they were, apart from its deletions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/execution/memory/disk_candidates.h"
#include "engine/persistence/disk/cache_sample.h"
#include "engine/persistence/disk/row_evictor.h"
#include "holdfast/random.h"
#include "holdfast/result.h"
#include "snapshot/rocks/eviction_step.h"

namespace holdfast {

class SteadyEvictor {
 public:
  struct Goal {
    uint64_t room_bytes = 0;  // The tier may take about so much.
    uint64_t full_bytes = 0;  // A cache takes steps until its tier is down to this size.
    // Keys are deleted while the live data exceeds this size. Without it, none is.
    std::optional<uint64_t> least_bytes = std::nullopt;
    // The tier is too large, so the step frees space even where its pass has been already.
    bool is_due = true;
  };
  struct Outcome {
    bool ends_pass = false;
    uint64_t deleted_keys = 0;
    uint64_t freed_bytes = 0;  // It includes deleted keys whose space later work frees.
    std::optional<uint64_t> live_bytes = std::nullopt;  // This was the estimate before the step.
  };

  explicit SteadyEvictor(Execution& execution);

  Result<Outcome> Step(const Goal& goal, const snapshot::RangeCleaner::Hooks& cleaner);
  // Begins a pass that also checks all long values and expiry hints, and tolerates few dead bytes.
  void BeginThoroughPass();
  // This is false while too much of the data may not be deleted, or while deleting frees nothing.
  bool can_drop() const { return can_drop_; }
  snapshot::RangeCleaner& cleaner() { return cleaner_; }
  uint64_t samples_taken() const { return samples_taken_; }

 private:
  // This is what the parts of a step share.
  struct Context {
    const Goal& goal;
    StepHooks hooks;
    DiskCandidates candidates;
    std::optional<EvictionThreshold> threshold = std::nullopt;  // Without it, no live key goes.
    bool deletes = false;
    Outcome outcome = {};
    uint64_t taken_bytes = 0;
  };
  // This is what the current pass has left to do.
  struct Pass {
    bool is_thorough = false;
    std::optional<uint64_t> clock = std::nullopt;  // It is null before the first step.
    bool has_rows = true;
    bool has_other_families = true;
    std::optional<uint64_t> next_value = std::nullopt;
    std::optional<std::string> next_hint = std::nullopt;
  };
  // This is what a sample has shown, and the state of the store at that time.
  struct SampleResult {
    EvictionThreshold threshold;
    double share_below = 0;  // This share of the live data lies below the threshold.
    double live_share = 0;   // This share of the bytes that are not known to be dead is live.
    bool has_enough_candidates = false;
    eviction::Policy policy;
    UnixMs taken_ms = 0;
    uint64_t keys = 0;
    uint64_t bytes_left = 0;  // Steps may take tables of this size before the next sample.
  };

  Status BeginPass(const StepHooks& hooks);
  Status Sweep(const StepHooks& hooks);
  Status ChooseThreshold(Context& context);
  bool HasCurrentSample(const DiskCandidates& candidates) const;
  Status TakeSample(Context& context);
  Status CleanTables(Context& context);
  Status CleanRows(Context& context);
  Status CleanPieces(Context& context);
  std::vector<DiskCandidates::Key> ChooseVictims(const snapshot::EvictionStep::Tables& tables,
                                                 Context& context) const;
  Status FreeValues(snapshot::EvictionStep& step, const std::vector<uint64_t>& deleted_ids,
                    const StepHooks& hooks);
  Status LandDeletions(const snapshot::RangeCleaner::Hooks& hooks);
  void NoteYield(const Context& context);

  Execution& execution_;
  Core& core_;
  ColdTier& cold_tier_;
  snapshot::LiveTier& tier_;
  SeededRandom random_;
  snapshot::RangeCleaner cleaner_;
  RowEvictor rows_;
  Pass pass_;
  double lag_of_rows_ = 0;  // The piece tables are ahead of the rows by this share of a pass.
  std::optional<SampleResult> last_sample_;
  uint64_t samples_taken_ = 0;
  std::optional<double> live_share_;  // This is the average of the last samples.
  uint64_t fruitless_bytes_ = 0;      // Tables of this size were taken without freeing enough.
  bool can_drop_ = true;
  Outcome since_aging_;  // The steps have deleted and freed this since the uses were aged.
};

}  // namespace holdfast
