// Counts bytes by the worth of their keys, to find the worth below which a given number of bytes
// lie. A worth is any number that is not negative. There are 16 bins for each power of two.
//
// It is a plain value, and nothing here can fail.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace holdfast::eviction {

class WorthHistogram {
 public:
  // The chosen bytes are all of those in the lower bins, and a share of those in one bin.
  struct Threshold {
    size_t bin = 0;
    double share = 0;

    // Returns the share of the bytes with this worth that is chosen.
    double ShareOf(double worth) const {
      if (BinOf(worth) == bin) return share;
      return BinOf(worth) < bin ? 1 : 0;
    }
  };

  void Add(double worth, uint64_t bytes) {
    bins_[BinOf(worth)] += bytes;
    bytes_ += bytes;
  }
  uint64_t bytes() const { return bytes_; }

  // Chooses so many bytes of the lowest worth, or all if there are fewer.
  Threshold ThresholdFor(double bytes) const {
    for (size_t bin = 0; bin < kBins; ++bin) {
      const auto in_bin = static_cast<double>(bins_[bin]);
      if (in_bin > 0 && bytes <= in_bin) return {bin, std::max(bytes, 0.0) / in_bin};
      bytes -= in_bin;
    }
    return {kBins, 0};
  }

 private:
  static constexpr size_t kBins = 4096;

  // The bits of a positive float grow like its logarithm.
  static size_t BinOf(double worth) {
    return (std::bit_cast<uint32_t>(static_cast<float>(worth)) >> 19) % kBins;
  }

  std::vector<uint64_t> bins_ = std::vector<uint64_t>(kBins);
  uint64_t bytes_ = 0;
};

}  // namespace holdfast::eviction
