#include "engine/persistence/disk/tier_reclaimer.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/cold_dropper.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/keyspace/shard_size.h"
#include "engine/tier/cold_tier.h"
#include "snapshot/rocks/after_snapshot.h"

namespace holdfast {
namespace {

using snapshot::AfterSnapshot;

// A deleted key takes memory until its deletion has landed.
constexpr uint64_t kDropsPerLanding = 4096;
constexpr size_t kValuesPerStep = 4096;
constexpr size_t kHintsPerStep = 8192;
// Checking the expiry hints costs a read for each, so they may take this part of the limit.
constexpr uint64_t kHintsPartOfLimit = 32;

uint64_t MergedLiveBytes(const snapshot::LiveTierLayout& layout) {
  return layout.bytes - layout.unmerged_bytes - layout.tolerated_bytes;
}

}  // namespace

TierReclaimer::TierReclaimer(Execution& execution)
    : execution_(execution),
      core_(execution.core()),
      tier_(*execution.cold_tier()),
      cleaner_(tier_.live_tier()),
      evictor_(execution, cleaner_) {}

uint64_t TierReclaimer::Keys() const { return keyspace::CountStoredKeys(core_.keyspace()); }

// Without this estimate, writers would fill a restarted cache until its compactions had no room.
// Long values and pages may have reached the bottom before their rows, so only the rows are assumed
// to grow with the keys, and only by half.
TierReclaimer::Compacted TierReclaimer::EstimateFromBottom(uint64_t keys) const {
  const snapshot::LiveTierLayout layout = tier_.live_tier().Layout();
  const uint64_t rows = layout.bottom_rows;
  if (rows == 0) return {};
  const uint64_t newer_keys = std::min(keys - std::min(keys, rows), rows / 2);
  return {.keys = std::max(keys, rows),
          .bytes = MergedLiveBytes(layout) + layout.bottom_row_bytes / rows * newer_keys};
}

// A policy that weighs size keeps the small keys. In a steady state, the keys that arrive are as
// large as those that were deleted.
uint64_t TierReclaimer::LiveBytes(uint64_t keys, const DiskLedger& ledger) const {
  if (!compacted_ || compacted_->keys == 0) return 0;
  const double growth = static_cast<double>(keys) / static_cast<double>(compacted_->keys) - 1;
  const double estimate = static_cast<double>(compacted_->bytes) *
                          (1 + growth * (growth > 0 ? relative_size_of_new_keys_ : 1));
  return static_cast<uint64_t>(std::min(estimate, static_cast<double>(ledger.usage().tier)));
}

// After a start, all of the tier may be live, and none of it may be due for a compaction.
bool TierReclaimer::LeftTooMuch(const DiskLedger& ledger) const {
  const Compacted left = compacted_.value_or(Compacted{.keys = 1, .bytes = ledger.usage().tier});
  return ledger.drops() && left.keys > 0 &&
         std::min(left.bytes, ledger.usage().tier) >
             ledger.TierCapacity() - ledger.TierCapacity() / 8;
}

bool TierReclaimer::EvictsInSteps(const DiskLedger& ledger) const {
  return steps_work_ &&
         ledger.SuitsSteps(compacted_ && ledger.drops() ? LiveBytes(Keys(), ledger) : 0);
}

bool TierReclaimer::Step(const DiskLedger& ledger, const snapshot::RangeCleaner::Hooks& cleaner,
                         const std::function<Status()>& go_on) {
  // The uses are aged about as often as by the rounds.
  constexpr uint64_t kAgingsPerRoom = 7;
  const uint64_t keys = Keys();
  const Result<SteadyEvictor::Outcome> outcome = evictor_.Step(
      {.room_bytes = ledger.TierCapacity(),
       .least_bytes = ledger.LeastLiveBytes(),
       .most_bytes = ledger.MostSteppedBytes()},
      {.cleaner = cleaner, .go_on = go_on, .land_deletions = [&] { return LandDeletions(go_on); }});
  steps_work_ = outcome ? outcome->works : !go_on();
  if (!outcome) return false;
  if (outcome->live_bytes) {
    compacted_ = {.keys = keys, .bytes = *outcome->live_bytes};
    relative_size_of_new_keys_ = 1;
    core_.keyspace().admission().threshold().NoteSample(
        {keys, *outcome->live_bytes, outcome->mean_value_bytes});
  }
  stepped_.keys += outcome->deleted_keys;
  stepped_.bytes += outcome->freed_bytes;
  if (stepped_.bytes < ledger.TierCapacity() / kAgingsPerRoom) return outcome->ends_pass;
  AgeUses();
  core_.Report(LogLevel::kNotice, fmt::format("max-disk-policy: {} cold keys were deleted in steps",
                                              std::exchange(stepped_, {}).keys));
  return outcome->ends_pass;
}

void TierReclaimer::AgeUses() {
  core_.keyspace().use_history().Age();
  evictor_.ForgetSample();
}

Result<bool> TierReclaimer::Round(const Hooks& hooks) {
  const snapshot::RangeCleaner::Pass pass(tier_.live_tier(), hooks.cleaner.range_bytes);
  const auto step = [&]() -> Status {
    HF_TRY_STATUS(hooks.go_on());
    return cleaner_.KeepUp(hooks.cleaner);
  };
  // On a disk that is too full for these steps, the compaction may still free something.
  const bool enough = HF_TRY(Drop(hooks, step));
  Status swept = LandDeletions(step);
  if (swept || swept.error().code == ErrorCode::kNoSpace)
    swept = Sweep(hooks.sweeps_hints ? 0 : hooks.ledger().limit() / kHintsPartOfLimit, step);
  if (!swept && swept.error().code != ErrorCode::kNoSpace) return std::unexpected(swept.error());
  const uint64_t keys = Keys();
  // A cache that has dropped enough needs no more room than that.
  const bool tolerates_dead = !hooks.sweeps_hints && enough && hooks.ledger().drops();
  HF_TRY_STATUS(cleaner_.MergeAll(pass, hooks.cleaner, tolerates_dead));
  HF_TRY_STATUS(std::move(swept));
  compacted_ = {.keys = keys, .bytes = MergedLiveBytes(tier_.live_tier().Layout())};
  // If the steps have underestimated the live data, the next round has to delete keys first.
  if (hooks.ledger().ShareToDrop(compacted_->bytes) == 0) steps_work_ = true;
  return enough;
}

// The estimate of the live data follows the deletions at once. Otherwise a round whose compaction
// fails would have the next one delete the same share again.
Result<bool> TierReclaimer::Drop(const Hooks& hooks, const std::function<Status()>& step) {
  const DiskLedger ledger = hooks.ledger();
  if (!ledger.drops()) return true;
  if (!compacted_) {
    // After a start, the values that died before it look alive until they are swept (N10).
    const Status swept = Sweep(UINT64_MAX, step);
    if (!swept && swept.error().code != ErrorCode::kNoSpace) return std::unexpected(swept.error());
    compacted_ = EstimateFromBottom(Keys());
  }
  if (EvictsInSteps(ledger)) return true;
  AgeUses();
  const uint64_t live_bytes = LiveBytes(Keys(), ledger);
  const double share = ledger.ShareToDrop(live_bytes);
  if (share == 0) return true;
  uint64_t landed_keys = 0;
  bool is_needless = false;
  ColdDropper dropper(execution_, [&](uint64_t deleted_keys) -> Status {
    is_needless = hooks.ledger().HasRelaxedSince(ledger);
    if (is_needless) return MakeError(ErrorCode::kUnavailable, "the disk limit has changed");
    if (deleted_keys - landed_keys < kDropsPerLanding) return step();
    landed_keys = deleted_keys;
    return LandDeletions(step);
  });
  const Status dropped = dropper.Drop(share, live_bytes);
  const ColdDropper::Outcome outcome = dropper.outcome();
  core_.Report(LogLevel::kNotice,
               fmt::format("max-disk-policy: {} cold keys were deleted", outcome.keys));
  if (outcome.keys > 0) {
    steps_work_ = true;
    const double left_bytes = static_cast<double>(live_bytes) * (1 - outcome.share);
    compacted_ = {.keys = Keys(), .bytes = static_cast<uint64_t>(left_bytes)};
    relative_size_of_new_keys_ = std::max(outcome.relative_size, 1.0);
    core_.keyspace().admission().threshold().NoteSample(
        {compacted_->keys, compacted_->bytes, outcome.mean_value_bytes});
  }
  if (is_needless) return true;
  if (!dropped && dropped.error().code != ErrorCode::kNoSpace)
    return std::unexpected(dropped.error());
  return outcome.is_enough;
}

// Clients may delete keys all the time. So a shard is finished once it was seen without deletions
// to queue, or after a bounded number of attempts.
Status TierReclaimer::LandDeletions(const std::function<Status()>& step) {
  constexpr int kMostAttempts = 64;
  keyspace::Keyspace& keyspace = core_.keyspace();
  std::vector<keyspace::Shard*> left;
  for (keyspace::Shard& shard : keyspace.shards()) left.push_back(&shard);
  for (int attempt = 0; attempt < kMostAttempts && !left.empty(); ++attempt) {
    HF_TRY_STATUS(step());
    while (keyspace.write_back().HoldsNewWrites()) {
      std::this_thread::sleep_for(snapshot::kSnapshotHoldPause);
      HF_TRY_STATUS(step());
    }
    std::erase_if(left, [&keyspace](keyspace::Shard* shard) {
      keyspace::LockedShards locks(keyspace);
      locks.LockOne(*shard);
      keyspace.write_back().QueuePostponed(*shard);
      return shard->residency->postponed().empty() && shard->residency->shrunk().empty();
    });
    HF_TRY_STATUS(tier_.WaitUntilLanded());
  }
  return {};
}

Status TierReclaimer::Sweep(uint64_t least_hint_bytes, const std::function<Status()>& step) {
  uint64_t value_id = 0;
  uint64_t values = 0;
  do {
    value_id = HF_TRY(AfterSnapshot([&] { return tier_.Sweep(value_id, kValuesPerStep); }, step));
    HF_TRY_STATUS(step());
    values += value_id != 0 ? kValuesPerStep : 0;
  } while (value_id != 0);
  tier_.live_tier().NoteSweepOfAll(values);
  HF_TRY_STATUS(AfterSnapshot([&] { return tier_.SweepPieces(); }, step));
  if (tier_.live_tier().Layout().hint_bytes <= least_hint_bytes) return {};
  std::string hint;
  do {
    hint = HF_TRY(
        AfterSnapshot([&] { return tier_.live_tier().SweepHints(hint, kHintsPerStep); }, step));
    HF_TRY_STATUS(step());
  } while (!hint.empty());
  return {};
}

}  // namespace holdfast
