// Samples the keys of a cache that take space on disk, to find the worth below which its steps
// delete keys, and how much of the tier is live. Each key has the same chance to be in the sample,
// whatever its database and its hash tag.
//
// An object takes one sample, on a thread that holds no lock. It reads the tier.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "engine/execution/memory/disk_candidates.h"
#include "eviction/worth_histogram.h"
#include "holdfast/random.h"
#include "holdfast/result.h"
#include "snapshot/format/live_tier_types.h"

namespace holdfast {

namespace snapshot {
class LiveTier;
}

// The worth below which a step deletes keys.
class EvictionThreshold {
 public:
  EvictionThreshold(eviction::WorthHistogram::Threshold threshold, SeededRandom& random)
      : threshold_(threshold), random_(random) {}

  // Of the keys at the threshold, it chooses `weight_of_ties` times their share.
  bool Chooses(const DiskCandidates::Key& key, double weight_of_ties) const;
  bool Reaches(double worth) const { return threshold_.ShareOf(worth) > 0; }

 private:
  eviction::WorthHistogram::Threshold threshold_;
  SeededRandom& random_;
};

class CacheSample {
 public:
  CacheSample(keyspace::Keyspace& keyspace, const snapshot::LiveTier& tier, SeededRandom& random)
      : keyspace_(keyspace), tier_(tier), random_(random) {}

  // Call it once, before the others. An error of `go_on` ends it.
  Status Take(DiskCandidates& candidates, const std::function<Status()>& go_on);

  bool has_candidates() const { return worths_.bytes() > 0; }
  // This share of the bytes that may be deleted lies below the result.
  EvictionThreshold ThresholdFor(double share) const;
  // Large collections and strings above 1 MiB are not sampled, and count with their files.
  uint64_t LiveBytes(const snapshot::LiveTierLayout& layout) const;
  uint64_t DeadRowBytes(const snapshot::LiveTierLayout& layout) const;
  // Whether a notable number or size of keys other than separate strings lies below the threshold.
  bool HasVictimsBesideStrings(const EvictionThreshold& threshold,
                               const snapshot::LiveTierLayout& layout) const;

 private:
  Status Draw(double chance, DiskCandidates& candidates, const std::function<Status()>& go_on);
  bool KnowsStrings() const;
  uint64_t DeadBytes(uint64_t file_bytes, double sampled_bytes) const;
  void Add(const DiskCandidates::Key& key);

  keyspace::Keyspace& keyspace_;
  const snapshot::LiveTier& tier_;
  SeededRandom& random_;

  double coverage_ = 0;  // Each key is expected so many times in the sample.
  uint64_t strings_ = 0;
  uint64_t row_bytes_ = 0;
  uint64_t string_bytes_ = 0;
  // These are the worths and sizes of the candidates that only a list of the rows finds.
  std::vector<std::pair<double, uint64_t>> others_;
  eviction::WorthHistogram worths_;
  double squared_bytes_ = 0;  // It has the same keys as `worths_`.
};

}  // namespace holdfast
