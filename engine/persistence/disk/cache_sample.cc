#include "engine/persistence/disk/cache_sample.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_size.h"
#include "snapshot/rocks/eviction_step.h"

namespace holdfast {
namespace {

// Hash tags have crowded a shard if it has far more keys than the average.
std::vector<bool> FindCrowdedShards(keyspace::Keyspace& keyspace) {
  constexpr uint64_t kToleratedKeys = 64;
  keyspace::LockedShards locks(keyspace);
  std::vector<uint64_t> counts;
  uint64_t sum = 0;
  for (keyspace::Shard& shard : keyspace.shards())
    locks.With(shard, [&](const auto& locked) { sum += counts.emplace_back(locked.cold_keys); });
  std::vector<bool> crowded(counts.size());
  for (size_t i = 0; i < counts.size(); ++i)
    crowded[i] = counts[i] > 2 * sum / counts.size() + kToleratedKeys;
  return crowded;
}

}  // namespace

bool EvictionThreshold::Chooses(const DiskCandidates::Key& key, double weight_of_ties) const {
  constexpr uint64_t kResolution = 1024;
  return key.worth && static_cast<double>(random_.Below(kResolution)) <
                          threshold_.ShareOf(*key.worth) * weight_of_ties * kResolution;
}

// The more the sizes vary, the more keys are needed. The sample is large enough when it is as
// precise as one of so many keys of equal size. A few strings may hide among many short keys.
Status CacheSample::Take(DiskCandidates& candidates, const std::function<Status()>& go_on) {
  constexpr double kKeysPerDraw = 800;
  constexpr double kEquivalentKeys = 200;
  constexpr int kMostDraws = 12;
  const snapshot::LiveTierLayout layout = tier_.Layout();
  const bool needs_strings = layout.string_bytes > layout.bytes / 16;
  const double chance =
      std::min(kKeysPerDraw / static_cast<double>(keyspace::CountStoredKeys(keyspace_) + 1), 1.0);
  for (int draws = 0; draws < kMostDraws && coverage_ < 1; ++draws) {
    HF_TRY_STATUS(Draw(chance, candidates, go_on));
    coverage_ += chance;
    const auto bytes = static_cast<double>(worths_.bytes());
    if (bytes * bytes > kEquivalentKeys * squared_bytes_ && (!needs_strings || KnowsStrings()))
      break;
  }
  return {};
}

bool CacheSample::KnowsStrings() const {
  constexpr uint64_t kLeastStrings = 100;
  return strings_ >= kLeastStrings || coverage_ >= 1;
}

// Keys are ordered by their slot and then by their hash, so any part of a slot is a random sample
// of it. Each part costs a read of every level, so the draw takes larger parts of only some shards.
Status CacheSample::Draw(double chance, DiskCandidates& candidates,
                         const std::function<Status()>& go_on) {
  constexpr double kLongestStride = 16;
  const DiskCandidates::Visitor visitor{
      .take = [this](const DiskCandidates::Key& key) { Add(key); },
      .go_on = [](size_t) -> Result<bool> { return true; }};
  const auto list_part = [&](memtable::KeyOrder from, memtable::KeyOrder width, double share) {
    const auto part = static_cast<memtable::KeyOrder>(share * static_cast<double>(width));
    const memtable::KeyOrder first = from + (part < width ? random_.Below(width - part) : 0);
    return candidates.List(first, first + std::min(part, width), visitor);
  };
  const std::vector<bool> crowded = FindCrowdedShards(keyspace_);
  const auto stride = static_cast<size_t>(std::min(1 / chance, kLongestStride));
  const size_t phase = random_.Below(stride);
  const memtable::KeyOrder shard_width = memtable::kOrderEnd / crowded.size();
  constexpr memtable::KeyOrder kSlotWidth = memtable::kOrderEnd / memtable::kSlotCount;
  for (size_t shard = 0; shard < crowded.size(); ++shard) {
    const memtable::KeyOrder first = shard * shard_width;
    if (crowded[shard]) {
      for (memtable::KeyOrder slot = first; slot < first + shard_width; slot += kSlotWidth)
        HF_TRY_STATUS(list_part(slot, kSlotWidth, chance));
    } else if (shard % stride == phase) {
      HF_TRY_STATUS(list_part(first, shard_width, chance * static_cast<double>(stride)));
    }
  }
  return go_on();
}

// A large key would dominate so small a sample, and would then always be at the threshold, however
// much it is used.
void CacheSample::Add(const DiskCandidates::Key& key) {
  const bool is_separate = snapshot::EvictionStep::IsSeparateString(tier_, key.string_id);
  if (is_separate || (key.is_reference && key.bytes <= snapshot::kLargeStringBytes)) {
    ++strings_;
    string_bytes_ += key.bytes;
  } else if (key.is_in_row) {
    row_bytes_ += key.bytes;
  } else {
    return;
  }
  if (!key.worth) return;
  if (!is_separate) others_.emplace_back(*key.worth, key.bytes);
  worths_.Add(*key.worth, key.bytes);
  squared_bytes_ += static_cast<double>(key.bytes) * static_cast<double>(key.bytes);
}

EvictionThreshold CacheSample::ThresholdFor(double share) const {
  return {worths_.ThresholdFor(share * static_cast<double>(worths_.bytes())), random_};
}

uint64_t CacheSample::DeadBytes(uint64_t file_bytes, double sampled_bytes) const {
  return static_cast<uint64_t>(
      std::max(static_cast<double>(file_bytes) - sampled_bytes / coverage_, 0.0));
}

// The tables of rows add indexes and filters to them, and may compress their blocks.
uint64_t CacheSample::DeadRowBytes(const snapshot::LiveTierLayout& layout) const {
  const double stored_share =
      static_cast<double>(layout.row_bytes + 1) / static_cast<double>(layout.raw_row_bytes + 1);
  return DeadBytes(layout.row_bytes + layout.spill_bytes,
                   stored_share * static_cast<double>(row_bytes_));
}

// Large keys are not sampled, so any of their bytes may lie below the threshold.
bool CacheSample::HasVictimsBesideStrings(const EvictionThreshold& threshold,
                                          const snapshot::LiveTierLayout& layout) const {
  constexpr uint64_t kToleratedPartOfKeys = 32;
  constexpr uint64_t kToleratedPartOfTier = 64;
  uint64_t victims = 0;
  uint64_t victim_bytes = 0;
  for (const auto& [worth, bytes] : others_) {
    if (!threshold.Reaches(worth)) continue;
    ++victims;
    victim_bytes += bytes;
  }
  const uint64_t bytes = snapshot::EvictionStep::PageBytes(tier_) + layout.long_value_bytes +
                         static_cast<uint64_t>(static_cast<double>(victim_bytes) / coverage_);
  return victims > strings_ / kToleratedPartOfKeys || bytes > layout.bytes / kToleratedPartOfTier;
}

// The sweeps know most of the dead strings, and the sample also shows the others.
uint64_t CacheSample::LiveBytes(const snapshot::LiveTierLayout& layout) const {
  const uint64_t dead_pieces = std::max(
      std::min(snapshot::EvictionStep::KnownDeadBytes(tier_), layout.piece_bytes),
      KnowsStrings() ? DeadBytes(layout.string_bytes, static_cast<double>(string_bytes_)) : 0);
  return layout.bytes - layout.erased_long_value_bytes - DeadRowBytes(layout) - dead_pieces;
}

}  // namespace holdfast
