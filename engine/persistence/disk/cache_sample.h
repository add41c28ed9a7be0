// Samples what a cache has on disk, to find the worth below which its steps delete keys, and how
// much of the tier is live. Each row has the same chance to be in the sample, whatever its database
// and its hash tag, and so has each byte of the piece tables.
//
// An object takes one sample, on a thread that holds no lock. It reads the tier.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "engine/execution/memory/disk_candidates.h"
#include "eviction/worth_histogram.h"
#include "holdfast/random.h"
#include "holdfast/result.h"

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

 private:
  eviction::WorthHistogram::Threshold threshold_;
  SeededRandom& random_;
};

class CacheSample {
 public:
  CacheSample(keyspace::Keyspace& keyspace, snapshot::LiveTier& tier, SeededRandom& random)
      : keyspace_(keyspace), tier_(tier), random_(random) {}

  // Call it once, before the others. An error of `go_on` ends it.
  Status Take(DiskCandidates& candidates, const std::function<Status()>& go_on);

  // All of these sizes are estimates for the whole tier.
  uint64_t dead_bytes() const { return dead_bytes_; }
  uint64_t deletable_bytes() const { return worths_.bytes(); }
  uint64_t staying_bytes() const { return staying_bytes_; }
  // So many of the deletable bytes lie below the result.
  EvictionThreshold ThresholdFor(double bytes) const {
    return {worths_.ThresholdFor(bytes), random_};
  }

 private:
  Status Draw(double chance, DiskCandidates& candidates, const std::function<Status()>& go_on);
  void AddListed(const DiskCandidates::Key& key);

  keyspace::Keyspace& keyspace_;
  snapshot::LiveTier& tier_;
  SeededRandom& random_;

  // These are the worths and sizes of the listed keys whose values are in no piece table.
  std::vector<std::pair<std::optional<double>, uint64_t>> listed_;
  uint64_t row_bytes_ = 0;  // So much of these sizes lies in rows.
  double squared_row_bytes_ = 0;
  eviction::WorthHistogram worths_;
  uint64_t dead_bytes_ = 0;
  uint64_t staying_bytes_ = 0;
};

}  // namespace holdfast
