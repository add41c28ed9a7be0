// Takes all tables of a tier once, as the steps of COMPACT do. The tier's own compactions are off
// meanwhile. One thread calls it, and errors are those of the steps.
#pragma once

#include <cstdint>
#include <optional>

#include "snapshot/rocks/eviction_step.h"
#include "snapshot/rocks/range_cleaner.h"

namespace holdfast::snapshot {

inline Status CleanAllTables(LiveTier& tier, RangeCleaner& cleaner,
                             const RangeCleaner::Hooks& hooks, bool is_strict = true) {
  const RangeCleaner::Pass pass(tier, hooks.range_bytes);
  cleaner.BeginRows();
  HF_TRY_STATUS(cleaner.DrainRows(hooks));
  HF_TRY(cleaner.MergeRows({}, std::nullopt, hooks));
  cleaner.EndRows();
  for (const uint64_t clock = EvictionStep::Clock(tier);
       EvictionStep::HasTablesBefore(tier, clock);) {
    EvictionStep step(tier);
    step.TakeOldest(/*now_ms=*/0);
    HF_TRY_STATUS(step.FreeValues({}, [](uint64_t) { return false; }));
    HF_TRY(step.Rewrite(is_strict));
    if (hooks.after_job) HF_TRY_STATUS(hooks.after_job());
  }
  while (HF_TRY(cleaner.MergeOthers(hooks))) continue;
  return {};
}

inline Status CleanAllTables(LiveTier& tier, bool is_strict = true) {
  RangeCleaner cleaner(tier);
  return CleanAllTables(tier, cleaner, {.range_bytes = 1 << 20}, is_strict);
}

}  // namespace holdfast::snapshot
