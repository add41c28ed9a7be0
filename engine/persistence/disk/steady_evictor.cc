#include "engine/persistence/disk/steady_evictor.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <thread>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/keyspace/shard_size.h"
#include "engine/persistence/disk/disk_usage.h"
#include "engine/tier/cold_tier.h"
#include "snapshot/rocks/after_snapshot.h"

namespace holdfast {
namespace {

using snapshot::AfterSnapshot;
using snapshot::EvictionStep;

// This share of the cold data lies below the threshold. With a lower one, more of a table is
// copied, and with a higher one, more useful keys are deleted. A range of rows is rewritten after
// a whole pass, whatever that frees, and by then about 45% of it is below the lower threshold.
double ShareBelowThreshold(const snapshot::LiveTierLayout& layout, bool rejects_values) {
  constexpr double kShareOfRows = 0.3;
  constexpr double kShareOfPieces = 0.44;
  // A cache with admission spends a part of the hits that it gains on copying less.
  constexpr double kShareOfAdmittedPieces = 0.55;
  return std::lerp(kShareOfRows, rejects_values ? kShareOfAdmittedPieces : kShareOfPieces,
                   static_cast<double>(layout.piece_bytes) / static_cast<double>(layout.bytes + 1));
}

double BytesNotKnownDead(const snapshot::LiveTierLayout& layout) {
  return static_cast<double>(layout.bytes - layout.dead_piece_bytes -
                             layout.erased_long_value_bytes);
}

// On a disk that is too full for one part of a step, the others may still free something.
Status UnlessDiskIsFull(Status status) {
  return status || status.error().code != ErrorCode::kNoSpace ? std::move(status) : Status();
}

}  // namespace

SteadyEvictor::SteadyEvictor(Execution& execution)
    : execution_(execution),
      core_(execution.core()),
      cold_tier_(*execution.cold_tier()),
      tier_(cold_tier_.live_tier()),
      random_(core_.random().NextRandom()),
      cleaner_(tier_),
      rows_(core_.keyspace(), tier_, cleaner_, random_) {}

void SteadyEvictor::BeginThoroughPass() {
  pass_ = {.is_thorough = true};
  rows_.Restart();
  cleaner_.RestartOthers();
}

Result<SteadyEvictor::Outcome> SteadyEvictor::Step(const Goal& goal,
                                                   const snapshot::RangeCleaner::Hooks& cleaner) {
  Context context{
      .goal = goal,
      .hooks = {.cleaner = cleaner,
                .land_deletions = [&] { return UnlessDiskIsFull(LandDeletions(cleaner)); }},
      .candidates = DiskCandidates(execution_)};
  if (!pass_.clock) HF_TRY_STATUS(BeginPass(context.hooks));
  const uint64_t clock = pass_.clock.value_or(0);
  const Status swept = Sweep(context.hooks);
  HF_TRY_STATUS(UnlessDiskIsFull(swept));
  if (const uint64_t piece_bytes = tier_.Layout().piece_bytes; piece_bytes > 0) {
    HF_TRY(cleaner.room(std::min(piece_bytes, cleaner.range_bytes / 2)));
    // Under a heavy load there is always such a job, but a thorough pass has to end.
    if (EvictionStep(tier_).CleanWithoutDeleting().value_or(false) && !pass_.is_thorough) {
      fruitless_bytes_ = 0;
      return Outcome();
    }
  }
  HF_TRY_STATUS(ChooseThreshold(context));
  const Status cleaned = CleanTables(context);
  NoteYield(context);
  HF_TRY_STATUS(UnlessDiskIsFull(cleaned));
  // The sweeps delete entries of these families, so they come first.
  if (pass_.has_other_families && (!swept || (!pass_.next_value && !pass_.next_hint)))
    pass_.has_other_families = HF_TRY(cleaner_.MergeOthers(cleaner));
  HF_TRY_STATUS(cleaned);
  HF_TRY_STATUS(swept);
  context.outcome.ends_pass =
      !pass_.has_rows && !pass_.has_other_families && !EvictionStep::HasTablesBefore(tier_, clock);
  if (context.outcome.ends_pass) pass_ = {};
  return context.outcome;
}

// The outdated pages of a collection look alive until they are swept. So do the dead values in
// `chunks`, which no other part of a step examines.
Status SteadyEvictor::BeginPass(const StepHooks& hooks) {
  HF_TRY_STATUS(hooks.land_deletions());
  HF_TRY_STATUS(UnlessDiskIsFull(
      AfterSnapshot([this] { return cold_tier_.SweepPieces(); }, hooks.cleaner.after_job)));
  pass_.clock = EvictionStep::Clock(tier_);
  if (pass_.is_thorough || tier_.Layout().long_value_bytes > 0) pass_.next_value = 0;
  if (pass_.is_thorough) pass_.next_hint.emplace();
  return {};
}

Status SteadyEvictor::Sweep(const StepHooks& hooks) {
  constexpr size_t kEntriesPerStep = 8192;
  if (const std::optional<uint64_t> from = pass_.next_value) {
    const uint64_t next = HF_TRY(AfterSnapshot(
        [&] { return cold_tier_.Sweep(*from, kEntriesPerStep); }, hooks.cleaner.after_job));
    pass_.next_value = next != 0 ? std::optional(next) : std::nullopt;
  }
  if (const std::optional<std::string> from = pass_.next_hint) {
    const std::string next = HF_TRY(AfterSnapshot(
        [&] { return tier_.SweepHints(*from, kEntriesPerStep); }, hooks.cleaner.after_job));
    pass_.next_hint = !next.empty() ? std::optional(next) : std::nullopt;
  }
  return {};
}

// While no deletion is permitted, as in a pause or on a follower, the step only merges.
Status SteadyEvictor::ChooseThreshold(Context& context) {
  const std::optional<uint64_t> least_bytes = context.goal.least_bytes;
  if (!least_bytes || !context.candidates.Begin(context.goal.room_bytes)) return {};
  can_drop_ = context.deletes = DiskCandidates::MayExist(core_);
  if (!context.deletes) return {};
  if (!HasCurrentSample(context.candidates)) HF_TRY_STATUS(TakeSample(context));
  if (!last_sample_) return {};
  // A whole pass that has freed next to nothing refutes the sample.
  const snapshot::LiveTierLayout layout = tier_.Layout();
  const double live_share = fruitless_bytes_ > layout.bytes ? 1 : last_sample_->live_share;
  const auto live_bytes = static_cast<uint64_t>(live_share * BytesNotKnownDead(layout));
  can_drop_ = last_sample_->has_enough_candidates && fruitless_bytes_ < 3 * layout.bytes;
  context.outcome.live_bytes = live_bytes;
  if (live_bytes > *least_bytes) context.threshold.emplace(last_sample_->threshold);
  return {};
}

// A step of long strings takes only a few keys, so a sample for each would cost more than the step.
// The worths of another policy or of a much later time are not comparable, and after many deletions
// the share of live data is too high.
bool SteadyEvictor::HasCurrentSample(const DiskCandidates& candidates) const {
  constexpr int64_t kLongestUseMs = 5000;
  return last_sample_ && last_sample_->bytes_left > 0 &&
         last_sample_->policy == candidates.policy() &&
         std::abs(candidates.now_ms() - last_sample_->taken_ms) < kLongestUseMs &&
         keyspace::CountStoredKeys(core_.keyspace()) >=
             last_sample_->keys - last_sample_->keys / 16;
}

// One sample can be too high by chance, and the average lags behind deletions. Neither may cost
// keys, so the lower one counts.
Status SteadyEvictor::TakeSample(Context& context) {
  constexpr uint64_t kSamplesPerPass = 8;
  constexpr double kWeightOfSample = 0.25;
  last_sample_.reset();
  // The value of a deleted key looks alive until that has landed. The rows of the spill log are not
  // compressed, and would seem too large.
  const snapshot::LiveTierLayout before = tier_.Layout();
  if (before.piece_bytes > 0) HF_TRY_STATUS(context.hooks.land_deletions());
  if (before.spill_bytes > before.bytes / 128) HF_TRY_STATUS(UnlessDiskIsFull(tier_.Flush()));
  keyspace::Keyspace& keyspace = core_.keyspace();
  const snapshot::LiveTierLayout layout = tier_.Layout();
  CacheSample sample(keyspace, tier_, random_);
  HF_TRY_STATUS(sample.Take(context.candidates, context.hooks.cleaner.after_job));
  ++samples_taken_;
  const auto sampled_bytes = static_cast<double>(ExcessOver(layout.bytes, sample.dead_bytes()));
  const double share = std::min(sampled_bytes / (BytesNotKnownDead(layout) + 1), 1.0);
  live_share_ = std::lerp(live_share_.value_or(share), share, kWeightOfSample);
  const double live_share = std::min(share, *live_share_);
  const double live_bytes = live_share * BytesNotKnownDead(layout);
  // After the limit was lowered by much, one pass deletes all that is too much.
  const auto deletable_bytes = static_cast<double>(sample.deletable_bytes());
  const auto least_bytes = static_cast<double>(context.goal.least_bytes.value_or(0));
  const double excess_share = least_bytes > 0 ? 1 - least_bytes / (live_bytes + 1) : 0;
  const double below_bytes =
      std::max(deletable_bytes * ShareBelowThreshold(layout, keyspace.admission().rejects()),
               (deletable_bytes + static_cast<double>(sample.staying_bytes())) * excess_share);
  const uint64_t keys = keyspace::CountStoredKeys(keyspace);
  last_sample_.emplace(
      SampleResult{.threshold = sample.ThresholdFor(below_bytes),
                   .share_below = std::min(below_bytes, deletable_bytes) / (live_bytes + 1),
                   .live_share = live_share,
                   .has_enough_candidates = sample.staying_bytes() < context.goal.full_bytes,
                   .policy = context.candidates.policy(),
                   .taken_ms = context.candidates.now_ms(),
                   .keys = keys,
                   .bytes_left = layout.piece_bytes / kSamplesPerPass});
  keyspace.admission().threshold().NoteSample(
      {keys, static_cast<uint64_t>(live_bytes), context.candidates.MeanValueBytes()});
  return {};
}

// Rows and piece tables make their passes at the same pace, so each key faces the threshold equally
// often.
Status SteadyEvictor::CleanTables(Context& context) {
  const bool takes_rows = context.goal.is_due || pass_.has_rows;
  const bool takes_pieces = EvictionStep::HasTablesBefore(
      tier_, context.goal.is_due ? UINT64_MAX : pass_.clock.value_or(0));
  Status rows;
  if (takes_rows && (!takes_pieces || lag_of_rows_ > 0)) rows = CleanRows(context);
  HF_TRY_STATUS(UnlessDiskIsFull(rows));
  if (!takes_rows || !takes_pieces) lag_of_rows_ = 0;
  if (takes_pieces && (!rows || lag_of_rows_ <= 0)) HF_TRY_STATUS(CleanPieces(context));
  return rows;
}

Status SteadyEvictor::CleanRows(Context& context) {
  const RowEvictor::Outcome rows =
      HF_TRY(rows_.Step(context.candidates, context.threshold, context.hooks));
  lag_of_rows_ -= rows.taken_share;
  if (rows.ends_pass) pass_.has_rows = false;
  context.taken_bytes += rows.taken_bytes;
  context.outcome.deleted_keys += rows.deleted_keys;
  context.outcome.freed_bytes += rows.freed_bytes;
  if (rows.value_ids.empty()) return {};
  EvictionStep step(tier_);
  return FreeValues(step, rows.value_ids, context.hooks);
}

// A step that deletes no live key can free space only by rewriting, so it tolerates less.
Status SteadyEvictor::CleanPieces(Context& context) {
  EvictionStep step(tier_);
  const EvictionStep::Tables tables = step.TakeOldest(core_.clock().NowMs());
  if (tables.bytes == 0) return {};
  lag_of_rows_ += static_cast<double>(tables.bytes) /
                  static_cast<double>(std::max(tier_.Layout().piece_bytes, tables.bytes));
  HF_TRY_STATUS(context.hooks.cleaner.after_job());
  std::vector<uint64_t> deleted_ids;
  uint64_t deleted_bytes = 0;
  if (context.deletes) {
    context.candidates.Delete(ChooseVictims(tables, context), [&](const DiskCandidates::Key& key) {
      deleted_ids.push_back(key.value_id);
      deleted_bytes += key.bytes;
      return true;
    });
  }
  context.taken_bytes += tables.bytes;
  context.outcome.deleted_keys += deleted_ids.size();
  if (!deleted_ids.empty()) HF_TRY_STATUS(context.hooks.land_deletions());
  HF_TRY_STATUS(UnlessDiskIsFull(FreeValues(step, deleted_ids, context.hooks)));
  const uint64_t freed_bytes = HF_TRY(step.Rewrite(pass_.is_thorough || !context.threshold));
  context.outcome.freed_bytes += std::max(freed_bytes, deleted_bytes);
  return {};
}

// Expired keys come first. Their values would otherwise be copied just before they die.
std::vector<DiskCandidates::Key> SteadyEvictor::ChooseVictims(const EvictionStep::Tables& tables,
                                                              Context& context) const {
  // Among keys of equal worth, those in the oldest tables are the best to delete.
  constexpr double kWeightOfOldTies = 2;
  std::vector<DiskCandidates::Key> chosen;
  std::vector<DiskCandidates::Key> victims;
  uint64_t dead_bytes = tables.dead_bytes;
  uint64_t victim_bytes = 0;
  for (const EvictionStep::Key& stored : tables.keys) {
    DiskCandidates::Key key{stored.space, stored.name, stored.expiry_ms, stored.bytes,
                            stored.value_id};
    if (context.threshold || key.HasExpiredAt(context.candidates.now_ms()))
      context.candidates.Rank(key);
    if (key.worth && key.HasExpiredAt(context.candidates.now_ms())) {
      dead_bytes += stored.taken_bytes;
      chosen.push_back(std::move(key));
    } else if (context.threshold && context.threshold->Chooses(key, kWeightOfOldTies)) {
      victim_bytes += stored.taken_bytes;
      victims.push_back(std::move(key));
    }
  }
  // No live key is deleted if the tables have far fewer victims than others, or if their dead
  // values free enough.
  const double share = last_sample_ ? last_sample_->share_below : 0;
  if (static_cast<double>(dead_bytes + victim_bytes) <
          share / 2 * static_cast<double>(tables.bytes) ||
      dead_bytes > tables.bytes / 2)
    return chosen;
  // A table that was written under a higher limit may hold most of the cache.
  uint64_t excess_bytes = std::max(
      ExcessOver(context.outcome.live_bytes.value_or(0), context.goal.least_bytes.value_or(0)),
      context.goal.room_bytes / 32);
  std::ranges::stable_sort(victims, {}, &DiskCandidates::Key::worth);
  for (DiskCandidates::Key& key : victims) {
    if (excess_bytes == 0) break;
    excess_bytes = ExcessOver(excess_bytes, key.bytes);
    chosen.push_back(std::move(key));
  }
  return chosen;
}

Status SteadyEvictor::FreeValues(EvictionStep& step, const std::vector<uint64_t>& deleted_ids,
                                 const StepHooks& hooks) {
  const auto is_referenced = [this](uint64_t value_id) {
    return cold_tier_.IsReferenced(value_id);
  };
  return AfterSnapshot([&] { return step.FreeValues(deleted_ids, is_referenced); },
                       hooks.cleaner.after_job);
}

// Clients may delete keys all the time. So a shard is finished once it was seen without deletions
// to queue, or after a bounded number of attempts.
Status SteadyEvictor::LandDeletions(const snapshot::RangeCleaner::Hooks& hooks) {
  constexpr int kMostAttempts = 64;
  keyspace::Keyspace& keyspace = core_.keyspace();
  std::vector<keyspace::Shard*> left;
  for (keyspace::Shard& shard : keyspace.shards()) left.push_back(&shard);
  for (int attempt = 0; attempt < kMostAttempts && !left.empty(); ++attempt) {
    HF_TRY_STATUS(hooks.after_job());
    while (keyspace.write_back().HoldsNewWrites()) {
      std::this_thread::sleep_for(snapshot::kSnapshotHoldPause);
      HF_TRY_STATUS(hooks.after_job());
    }
    std::erase_if(left, [&keyspace](keyspace::Shard* shard) {
      keyspace::LockedShards locks(keyspace);
      locks.LockOne(*shard);
      keyspace.write_back().QueuePostponed(*shard);
      return shard->residency->postponed().empty() && shard->residency->shrunk().empty();
    });
    HF_TRY_STATUS(cold_tier_.WaitUntilLanded());
  }
  return {};
}

// Even a step that finds no table counts as some work, so that such steps come to an end too.
void SteadyEvictor::NoteYield(const Context& context) {
  constexpr uint64_t kLeastFreedPart = 16;
  constexpr uint64_t kAgingsPerRoom = 7;
  if (!context.deletes) return;
  if (last_sample_)
    last_sample_->bytes_left = ExcessOver(last_sample_->bytes_left, context.taken_bytes);
  fruitless_bytes_ += std::max(context.taken_bytes, tier_.Layout().bytes / 1024);
  fruitless_bytes_ = ExcessOver(fruitless_bytes_, kLeastFreedPart * context.outcome.freed_bytes);
  if (tier_.Layout().bytes <= context.goal.full_bytes) fruitless_bytes_ = 0;
  since_aging_.deleted_keys += context.outcome.deleted_keys;
  since_aging_.freed_bytes += context.outcome.freed_bytes;
  if (since_aging_.freed_bytes < context.goal.room_bytes / kAgingsPerRoom) return;
  core_.keyspace().use_history().Age();
  last_sample_.reset();
  core_.Report(LogLevel::kNotice, fmt::format("max-disk-policy: {} cold keys were deleted in steps",
                                              std::exchange(since_aging_, {}).deleted_keys));
}

}  // namespace holdfast
