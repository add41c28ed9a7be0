#include "engine/persistence/disk/cache_sample.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <span>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_size.h"
#include "engine/persistence/disk/disk_usage.h"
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

// The more the sizes of the rows vary, the more of them are needed. The sample is large enough when
// it is as precise as one of so many keys of equal size.
Status CacheSample::Take(DiskCandidates& candidates, const std::function<Status()>& go_on) {
  constexpr double kKeysPerDraw = 800;
  constexpr double kEquivalentKeys = 200;
  constexpr double kMostDraws = 12;
  const double chance =
      std::min(kKeysPerDraw / static_cast<double>(keyspace::CountStoredKeys(keyspace_) + 1), 1.0);
  const snapshot::LiveTierLayout layout = tier_.Layout();
  double coverage = 0;  // Each key is expected so many times in the sample.
  do {
    HF_TRY_STATUS(Draw(chance, candidates, go_on));
    coverage += chance;
  } while (coverage < std::min(kMostDraws * chance, 1.0) &&
           std::sqrt(kEquivalentKeys * squared_row_bytes_) >
               coverage * static_cast<double>(layout.bytes));
  // A huge key would otherwise always be at the threshold, however much it is used.
  const auto add = [&](std::optional<double> worth, uint64_t bytes) {
    if (worth) return worths_.Add(*worth, std::min(bytes, layout.bytes / 8 + 1));
    staying_bytes_ += bytes;
  };
  for (const auto& [worth, bytes] : listed_)
    add(worth, static_cast<uint64_t>(static_cast<double>(bytes) / coverage));
  const snapshot::EvictionStep::Tables pieces = snapshot::EvictionStep::Sample(tier_, random_);
  for (const snapshot::EvictionStep::Key& stored : pieces.keys) {
    DiskCandidates::Key key{stored.space, stored.name, stored.expiry_ms, stored.bytes,
                            stored.value_id};
    candidates.Rank(key);
    add(key.worth, stored.taken_bytes);
  }
  // The tables of rows add indexes and filters to them, and may compress their blocks.
  const double stored_share =
      static_cast<double>(layout.row_bytes + 1) / static_cast<double>(layout.raw_row_bytes + 1);
  const auto live_row_bytes =
      static_cast<uint64_t>(stored_share * static_cast<double>(row_bytes_) / coverage);
  dead_bytes_ = ExcessOver(layout.row_bytes + layout.spill_bytes, live_row_bytes) +
                pieces.dead_bytes + layout.erased_long_value_bytes;
  return {};
}

// Keys are ordered by their slot and then by their hash, so any part of a slot is a random sample
// of it. Each part costs a read of every level, so the draw takes larger parts of only some shards.
Status CacheSample::Draw(double chance, DiskCandidates& candidates,
                         const std::function<Status()>& go_on) {
  constexpr double kLongestStride = 16;
  const DiskCandidates::Visitor visitor{
      .take = [this](const DiskCandidates::Key& key) { AddListed(key); },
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

void CacheSample::AddListed(const DiskCandidates::Key& key) {
  if (snapshot::EvictionStep::IsInPieceTables(tier_, key.value_id)) return;
  listed_.emplace_back(key.worth, key.bytes);
  if (key.value_id != 0) return;
  row_bytes_ += key.bytes;
  squared_row_bytes_ += static_cast<double>(key.bytes) * static_cast<double>(key.bytes);
}

}  // namespace holdfast
