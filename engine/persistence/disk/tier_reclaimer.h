// Makes room in the cold tier, one round at a time. A round deletes cold keys if the policy asks
// for it, frees the long values and expiry hints that no key needs, and compacts the tier range by
// range (snapshot/rocks/range_cleaner.h). A full cache is served by small steps instead
// (steady_evictor.h), for as long as they free space.
//
// Only a compaction shows how much of the tier is live. So the amount of data to delete follows
// from the bytes per key that the previous round found. The first round after a start takes them
// from the tier's bottom level, which earlier compactions have written.
//
// The DiskReclaim owns it. One thread uses it, and holds no lock. After an error the round can be
// repeated.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/steady_evictor.h"
#include "holdfast/result.h"
#include "snapshot/rocks/range_cleaner.h"

namespace holdfast {

class ColdTier;
class Core;
class Execution;

class TierReclaimer {
 public:
  struct Hooks {
    snapshot::RangeCleaner::Hooks cleaner;
    bool sweeps_hints = false;           // Expiry hints are checked even if they take little space.
    std::function<DiskLedger()> ledger;  // It returns the current one.
    std::function<Status()> go_on;       // called often; an error ends the round
  };

  explicit TierReclaimer(Execution& execution);

  // Returns false if it found fewer cold keys than it had to delete.
  Result<bool> Round(const Hooks& hooks);
  // Whether steps should make the room, and rounds should delete nothing.
  bool EvictsInSteps(const DiskLedger& ledger) const;
  // Returns true if the step has completed a pass over the rows.
  // After an error that `go_on` has not caused, EvictsInSteps is false.
  bool Step(const DiskLedger& ledger, const snapshot::RangeCleaner::Hooks& cleaner,
            const std::function<Status()>& go_on);
  // Call it while no step is due. Nothing would then keep the estimate of the live data current.
  void ForgetLiveBytes() { compacted_.reset(); }
  // An error of the upkeep is left for the next round to report.
  bool NeedsUpkeep() const { return cleaner_.NeedsUpkeep(); }
  void KeepUp(const snapshot::RangeCleaner::Hooks& hooks) {
    static_cast<void>(cleaner_.KeepUp(hooks));
  }
  // The keys of all databases, in memory or not.
  uint64_t Keys() const;
  // The previous round found more live data than the policy keeps.
  bool LeftTooMuch(const DiskLedger& ledger) const;

 private:
  struct Compacted {
    uint64_t keys = 0;
    uint64_t bytes = 0;
  };
  Compacted EstimateFromBottom(uint64_t keys) const;
  uint64_t LiveBytes(uint64_t keys, const DiskLedger& ledger) const;
  void AgeUses();
  Result<bool> Drop(const Hooks& hooks, const std::function<Status()>& step);
  Status LandDeletions(const std::function<Status()>& step);
  Status Sweep(uint64_t least_hint_bytes, const std::function<Status()>& step);

  Execution& execution_;
  Core& core_;
  ColdTier& tier_;
  std::optional<Compacted> compacted_;  // by the previous round, or as the steps estimate it
  double relative_size_of_new_keys_ = 1;
  snapshot::RangeCleaner cleaner_;
  SteadyEvictor evictor_;
  bool steps_work_ = true;  // Once they have failed, a round has to make enough room first.
  Compacted stepped_;       // The steps have deleted and freed this since the uses were aged.
};

}  // namespace holdfast
