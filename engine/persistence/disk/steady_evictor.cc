#include "engine/persistence/disk/steady_evictor.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/keyspace/shard_size.h"
#include "engine/tier/cold_tier.h"
#include "snapshot/rocks/after_snapshot.h"

namespace holdfast {
namespace {

// This share of the cold data lies below the threshold. With a lower one, more of a table is
// copied, and with a higher one, more useful keys are deleted. A range of rows is rewritten after
// a whole pass, whatever that frees, and by then about 45% of it is below the lower threshold.
constexpr double kShareOfRowsBelowThreshold = 0.3;
constexpr double kShareOfStringsBelowThreshold = 0.44;
// A cache with admission spends a part of the hits that it gains on copying less.
constexpr double kShareOfAdmittedStringsBelowThreshold = 0.55;
// Among keys of equal worth, those in the oldest tables are the best to delete.
constexpr double kWeightOfOldTies = 2;
// A step that would free a smaller part of its tables leaves them alone.
constexpr uint64_t kLeastFreedPartOfTables = 4;
constexpr uint64_t kMostFreedPartOfCache = 16;
// The steps give way to a round when they have freed less than this part of most tables.
constexpr uint64_t kLeastFreedPartOfPass = 6;

double ShareBelowThreshold(const snapshot::LiveTierLayout& layout, bool rejects_values) {
  return std::lerp(
      kShareOfRowsBelowThreshold,
      rejects_values ? kShareOfAdmittedStringsBelowThreshold : kShareOfStringsBelowThreshold,
      static_cast<double>(layout.string_bytes) / static_cast<double>(layout.bytes + 1));
}

// Among long strings, most policies keep the short keys, so a pass changes few rows. Rewriting all
// of them each time would free almost nothing.
bool AreRowsWorthMerging(const CacheSample& sample, const snapshot::LiveTierLayout& layout) {
  constexpr uint64_t kToleratedDeadPartOfTier = 20;
  return layout.row_bytes > layout.bytes / 4 ||
         sample.DeadRowBytes(layout) > layout.bytes / kToleratedDeadPartOfTier;
}

}  // namespace

SteadyEvictor::SteadyEvictor(Execution& execution, snapshot::RangeCleaner& cleaner)
    : execution_(execution),
      tier_(execution.cold_tier()->live_tier()),
      random_(execution.core().random().NextRandom()),
      rows_(execution.core().keyspace(), tier_, cleaner, random_) {}

// Rows and strings make their passes at the same pace, so each key faces the threshold equally
// often.
Result<SteadyEvictor::Outcome> SteadyEvictor::Step(const Bounds& bounds, const StepHooks& hooks) {
  if (HF_TRY(snapshot::EvictionStep(tier_).CleanWithoutDeleting())) return Outcome();
  DiskCandidates candidates(execution_);
  if (!candidates.Begin(bounds.room_bytes)) return Outcome{.works = false};
  if (!HasCurrentSample(candidates)) HF_TRY_STATUS(TakeSample(candidates, hooks));
  if (!last_sample_) return Outcome{.works = false};
  const snapshot::LiveTierLayout layout = tier_.Layout();
  const auto live_bytes =
      static_cast<uint64_t>(last_sample_->live_share * static_cast<double>(layout.bytes));
  Outcome outcome{.live_bytes = live_bytes, .mean_value_bytes = last_sample_->mean_value_bytes};
  if (live_bytes > bounds.most_bytes) {
    last_sample_.reset();
    return outcome;
  }
  Context context{candidates, std::nullopt, bounds.room_bytes, hooks, outcome};
  if (trigger_.Update(live_bytes, bounds.least_bytes))
    context.threshold.emplace(last_sample_->threshold);
  if (layout.string_bytes == 0 || due_share_of_rows_ > 0) HF_TRY_STATUS(CleanRows(context));
  if (layout.string_bytes == 0) {
    due_share_of_rows_ = 0;
  } else if (due_share_of_rows_ <= 0) {
    snapshot::EvictionStep step(tier_);
    HF_TRY_STATUS(CleanStrings(step, context));
  }
  if (candidates.has_given_up()) outcome.works = false;
  return outcome;
}

// A step of long strings takes only a few keys, so a sample for each would cost more than the step.
// The worths of another policy or of a much later time are not comparable, and after many deletions
// the share of live data is too high.
bool SteadyEvictor::HasCurrentSample(const DiskCandidates& candidates) const {
  constexpr int64_t kLongestUseMs = 5000;
  constexpr uint64_t kToleratedPartOfKeys = 16;
  return last_sample_ && last_sample_->bytes_left > 0 &&
         last_sample_->policy == candidates.policy() &&
         std::abs(candidates.now_ms() - last_sample_->taken_ms) < kLongestUseMs &&
         keyspace::CountStoredKeys(execution_.core().keyspace()) >=
             last_sample_->keys - last_sample_->keys / kToleratedPartOfKeys;
}

Status SteadyEvictor::TakeSample(DiskCandidates& candidates, const StepHooks& hooks) {
  constexpr uint64_t kToleratedPartInSpillLog = 128;
  constexpr uint64_t kSamplesPerPass = 8;
  last_sample_.reset();
  // The rows of the spill log are not compressed, and would seem too large.
  if (const auto before = tier_.Layout();
      before.spill_bytes > before.bytes / kToleratedPartInSpillLog)
    HF_TRY_STATUS(tier_.Flush());
  keyspace::Keyspace& keyspace = execution_.core().keyspace();
  CacheSample sample(keyspace, tier_, random_);
  HF_TRY_STATUS(sample.Take(candidates, hooks.go_on));
  ++samples_taken_;
  if (!sample.has_candidates()) return {};
  const snapshot::LiveTierLayout layout = tier_.Layout();
  const EvictionThreshold threshold =
      sample.ThresholdFor(ShareBelowThreshold(layout, keyspace.admission().rejects()));
  last_sample_.emplace(SampleResult{
      .threshold = threshold,
      .live_share = EstimateLiveShare(sample.LiveBytes(layout), layout.bytes),
      .mean_value_bytes = candidates.MeanValueBytes(),
      .lists_rows = layout.string_bytes == 0 || sample.HasVictimsBesideStrings(threshold, layout),
      .merges_rows = AreRowsWorthMerging(sample, layout),
      .policy = candidates.policy(),
      .taken_ms = candidates.now_ms(),
      .keys = keyspace::CountStoredKeys(keyspace),
      .bytes_left = layout.string_bytes / kSamplesPerPass});
  return {};
}

// One sample can be too high by chance, and the average lags behind deletions. Neither may cost
// keys, so the lower one counts.
double SteadyEvictor::EstimateLiveShare(uint64_t sampled_bytes, uint64_t tier_bytes) {
  constexpr double kWeightOfSample = 0.25;
  const double share = static_cast<double>(sampled_bytes) / static_cast<double>(tier_bytes + 1);
  live_share_ = std::lerp(live_share_.value_or(share), share, kWeightOfSample);
  return std::min(share, *live_share_);
}

// Listing the rows is costly, so it is skipped if the sample has found almost no victims there.
Status SteadyEvictor::CleanRows(Context& context) {
  const RowEvictor::Outcome rows = HF_TRY(
      rows_.Step(context.candidates, last_sample_->lists_rows ? context.threshold : std::nullopt,
                 context.hooks, last_sample_->merges_rows));
  due_share_of_rows_ -= rows.taken_share;
  context.outcome.ends_pass = rows.ends_pass;
  context.outcome.deleted_keys += rows.deleted_keys;
  NoteYield(rows.taken_bytes, rows.freed_bytes, context.outcome);
  return {};
}

Status SteadyEvictor::CleanStrings(snapshot::EvictionStep& step, Context& context) {
  const snapshot::EvictionStep::Tables tables = step.TakeOldest(context.candidates.now_ms());
  if (tables.bytes == 0) {
    context.outcome.works = false;
    return {};
  }
  if (tables.have_expired) trigger_.NoteExpiredTables();
  due_share_of_rows_ += static_cast<double>(tables.bytes) /
                        static_cast<double>(std::max(tier_.Layout().string_bytes, tables.bytes));
  HF_TRY_STATUS(context.hooks.go_on());
  std::vector<uint64_t> deleted_ids;
  context.candidates.Delete(ChooseStrings(tables, context), [&](const DiskCandidates::Key& key) {
    deleted_ids.push_back(key.string_id);
    return true;
  });
  std::ranges::sort(deleted_ids);
  context.outcome.deleted_keys += deleted_ids.size();
  if (!deleted_ids.empty()) HF_TRY_STATUS(context.hooks.land_deletions());
  ColdTier& tier = *execution_.cold_tier();
  const auto is_referenced = [&tier](uint64_t value_id) { return tier.IsReferenced(value_id); };
  HF_TRY_STATUS(snapshot::AfterSnapshot(
      [&] { return step.FreeStrings(deleted_ids, is_referenced); }, context.hooks.go_on));
  NoteYield(tables.bytes, HF_TRY(step.Rewrite()), context.outcome);
  return {};
}

// Expired keys come first. Their strings would otherwise be copied just before they die.
std::vector<DiskCandidates::Key> SteadyEvictor::ChooseStrings(
    const snapshot::EvictionStep::Tables& tables, Context& context) {
  std::vector<DiskCandidates::Key> chosen;
  std::vector<DiskCandidates::Key> victims;
  uint64_t dead_bytes = tables.dead_bytes;
  uint64_t victim_bytes = 0;
  for (const snapshot::EvictionStep::Key& stored : tables.keys) {
    DiskCandidates::Key key{stored.space, stored.name, stored.expiry_ms, stored.bytes,
                            stored.value_id};
    if (key.HasExpiredAt(context.candidates.now_ms())) {
      context.candidates.Rank(key);
      if (!key.worth) continue;
      dead_bytes += stored.bytes;
      chosen.push_back(std::move(key));
    } else if (context.threshold) {
      context.candidates.Rank(key);
      if (!context.threshold->Chooses(key, kWeightOfOldTies)) continue;
      victim_bytes += stored.bytes;
      victims.push_back(std::move(key));
    }
  }
  // No live key is deleted if that would free too little, or if the dead strings free enough.
  const uint64_t least_bytes = tables.bytes / kLeastFreedPartOfTables;
  if (dead_bytes + victim_bytes < least_bytes || dead_bytes > tables.bytes / 2) return chosen;
  // A table that was written under a higher limit may hold most of the cache.
  const uint64_t most_bytes = std::max(least_bytes, context.room_bytes / kMostFreedPartOfCache);
  if (dead_bytes + victim_bytes > most_bytes)
    std::ranges::stable_sort(victims, {}, &DiskCandidates::Key::worth);
  for (DiskCandidates::Key& key : victims) {
    if (dead_bytes >= most_bytes) break;
    dead_bytes += key.bytes;
    chosen.push_back(std::move(key));
  }
  return chosen;
}

void SteadyEvictor::NoteYield(uint64_t taken_bytes, uint64_t freed_bytes, Outcome& outcome) {
  outcome.freed_bytes += freed_bytes;
  if (last_sample_) last_sample_->bytes_left -= std::min(last_sample_->bytes_left, taken_bytes);
  fruitless_bytes_ += taken_bytes;
  fruitless_bytes_ -= std::min(fruitless_bytes_, kLeastFreedPartOfPass * freed_bytes);
  const snapshot::LiveTierLayout layout = tier_.Layout();
  const uint64_t all_bytes = layout.string_bytes + layout.row_bytes;
  if (fruitless_bytes_ < all_bytes - all_bytes / 8) return;
  outcome.works = false;
  fruitless_bytes_ = 0;
}

}  // namespace holdfast
