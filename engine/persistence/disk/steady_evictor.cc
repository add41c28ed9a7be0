#include "engine/persistence/disk/steady_evictor.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/tier/cold_tier.h"
#include "snapshot/rocks/after_snapshot.h"

namespace holdfast {
namespace {

// This share of the cold strings lies below the threshold. With a lower one, more of a table is
// copied, and with a higher one, more useful keys are deleted.
constexpr double kShareBelowThreshold = 0.4;
// Among keys of equal worth, those in the oldest tables are the best to delete.
constexpr double kWeightOfOldTies = 2;
// A step that would free a smaller part of its tables leaves them alone.
constexpr uint64_t kLeastFreedPartOfTables = 4;
constexpr uint64_t kMostFreedPartOfCache = 16;
// The steps give way to a round when they have freed less than this part of most tables.
constexpr uint64_t kLeastFreedPartOfPass = 6;

// The threshold is taken from so many strings, unless so many keys have to be listed to find them.
// It stays as it is until the samples have the least number.
constexpr uint64_t kSampledStrings = 128;
constexpr uint64_t kMostSampledKeys = 4096;
constexpr uint64_t kLeastSampledStrings = 32;
constexpr size_t kMostPendingKeys = 1024;

}  // namespace

SteadyEvictor::SteadyEvictor(Execution& execution)
    : execution_(execution),
      random_(execution.core().random().NextRandom()),
      next_shard_(random_.Below(execution.core().keyspace().shards().size())),
      due_shards_(1) {}

Result<SteadyEvictor::Outcome> SteadyEvictor::Step(uint64_t live_bytes, const Hooks& hooks) {
  ColdTier& tier = *execution_.cold_tier();
  snapshot::EvictionStep step(tier.live_tier());
  Outcome outcome;
  if (HF_TRY(step.CleanWithoutDeleting())) return outcome;
  DiskCandidates candidates(execution_);
  if (!candidates.Begin(live_bytes)) return Outcome{.works = false};
  HF_TRY_STATUS(ListShards(candidates, step, hooks, outcome));

  const snapshot::EvictionStep::Tables tables = step.TakeOldest();
  if (tables.bytes == 0) return Outcome{.works = false};
  const uint64_t all_bytes =
      std::max(snapshot::EvictionStep::StringBytesOf(tier.live_tier()), tables.bytes);
  due_shards_ += static_cast<double>(execution_.core().keyspace().shards().size() * tables.bytes) /
                 static_cast<double>(all_bytes);
  HF_TRY_STATUS(hooks.go_on());
  const std::vector<uint64_t> deleted_ids = DeleteStrings(tables, live_bytes, candidates);
  outcome.deleted_keys += deleted_ids.size();

  if (outcome.deleted_keys > 0) HF_TRY_STATUS(hooks.land_deletions());
  const auto is_referenced = [&tier](uint64_t value_id) { return tier.IsReferenced(value_id); };
  HF_TRY_STATUS(snapshot::AfterSnapshot(
      [&] { return step.FreeStrings(deleted_ids, is_referenced); }, hooks.go_on));
  outcome.freed_bytes = HF_TRY(step.Rewrite());
  fruitless_bytes_ += tables.bytes;
  fruitless_bytes_ -= std::min(fruitless_bytes_, kLeastFreedPartOfPass * outcome.freed_bytes);
  outcome.works = !candidates.has_given_up() && fruitless_bytes_ < all_bytes - all_bytes / 8;
  if (!outcome.works) fruitless_bytes_ = 0;
  return outcome;
}

// Only the strings decide the threshold. A large collection would dominate so small a sample, and
// would then always be at the threshold, however much it is used. The other keys face it once in a
// pass, as the strings do, so none is deleted in the shards that only enlarge the sample.
Status SteadyEvictor::ListShards(DiskCandidates& candidates, snapshot::EvictionStep& step,
                                 const Hooks& hooks, Outcome& outcome) {
  if (due_shards_ < 1) return {};
  bool is_due = true;
  Keys pending;
  const auto take = [&](DiskCandidates::Key key) {
    ++outcome.listed_keys;
    outcome.listed_bytes += key.bytes;
    if (!key.worth) return;
    if (key.string_id != 0 && step.IsSeparateString(key.string_id)) {
      sample_.Add(*key.worth, key.bytes);
      ++sampled_strings_;
    } else if (is_due) {
      pending.push_back(std::move(key));
    }
  };
  const auto go_on = [&](size_t) -> Result<bool> {
    HF_TRY_STATUS(hooks.go_on());
    if (pending.size() < kMostPendingKeys) return true;
    outcome.deleted_keys += DeleteOthers(std::exchange(pending, {}), candidates, step);
    // A deleted key takes memory until its deletion has landed.
    HF_TRY_STATUS(hooks.land_deletions());
    return !candidates.has_given_up();
  };
  const std::span<keyspace::Shard> shards = execution_.core().keyspace().shards();
  const size_t first = next_shard_;
  size_t listed = 0;
  for (; listed < shards.size(); ++listed) {
    is_due = due_shards_ >= 1;
    if (!is_due && (sampled_strings_ >= kSampledStrings || outcome.listed_keys >= kMostSampledKeys))
      break;
    HF_TRY_STATUS(
        candidates.List(shards[(first + listed) % shards.size()], {.take = take, .go_on = go_on}));
    if (!is_due) continue;
    next_shard_ = (next_shard_ + 1) % shards.size();
    --due_shards_;
  }
  if (sampled_strings_ >= (listed < shards.size() ? kLeastSampledStrings : 1)) {
    threshold_ = sample_.ThresholdFor(kShareBelowThreshold * static_cast<double>(sample_.bytes()));
    sample_ = {};
    sampled_strings_ = 0;
  }
  outcome.deleted_keys += DeleteOthers(pending, candidates, step);
  return {};
}

// Returns the ids of the strings whose keys it has deleted, in ascending order.
std::vector<uint64_t> SteadyEvictor::DeleteStrings(const snapshot::EvictionStep::Tables& tables,
                                                   uint64_t live_bytes,
                                                   DiskCandidates& candidates) {
  Keys victims;
  uint64_t freeable_bytes = tables.dead_bytes;
  for (const snapshot::EvictionStep::Key& stored : tables.keys) {
    DiskCandidates::Key key{stored.space, stored.name, stored.expiry_ms, stored.bytes,
                            stored.value_id};
    candidates.Rank(key);
    if (!IsBelowThreshold(key, kWeightOfOldTies)) continue;
    freeable_bytes += stored.bytes;
    victims.push_back(std::move(key));
  }
  // No key is deleted if that would free too little, or if the dead strings alone free enough.
  const uint64_t least_bytes = tables.bytes / kLeastFreedPartOfTables;
  if (freeable_bytes < least_bytes || tables.dead_bytes > tables.bytes / 2) return {};
  // A table that was written under a higher limit may hold most of the cache.
  const uint64_t most_bytes = std::max(least_bytes, live_bytes / kMostFreedPartOfCache);
  if (freeable_bytes > most_bytes)
    std::ranges::stable_sort(victims, {}, &DiskCandidates::Key::worth);
  std::vector<uint64_t> deleted_ids;
  uint64_t freed_bytes = tables.dead_bytes;
  for (const DiskCandidates::Key& key : victims) {
    if (freed_bytes >= most_bytes) break;
    if (!candidates.Delete(key)) continue;
    deleted_ids.push_back(key.string_id);
    freed_bytes += key.bytes;
  }
  candidates.EndDeletions();
  std::ranges::sort(deleted_ids);
  return deleted_ids;
}

uint64_t SteadyEvictor::DeleteOthers(const Keys& keys, DiskCandidates& candidates,
                                     snapshot::EvictionStep& step) {
  uint64_t deleted = 0;
  for (const DiskCandidates::Key& key : keys) {
    if (!IsBelowThreshold(key, 1) || !candidates.Delete(key)) continue;
    ++deleted;
    if (key.string_id == 0 && key.bytes <= snapshot::kInlineBytes) step.NoteDeletedRow();
  }
  candidates.EndDeletions();
  return deleted;
}

bool SteadyEvictor::IsBelowThreshold(const DiskCandidates::Key& key, double weight_of_ties) {
  constexpr uint64_t kResolution = 1024;
  return key.worth && static_cast<double>(random_.Below(kResolution)) <
                          threshold_.ShareOf(*key.worth) * weight_of_ties * kResolution;
}

}  // namespace holdfast
