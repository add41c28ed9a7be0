// Decides how much of a file to read ahead for scans. A scan may use a new iterator for each few
// hundred rows, so it is recognized by the places that it reads. Once it has missed the page cache,
// the window stays ahead of it and grows with the distance that it has covered. A reader that skips
// much gets no window, because most of it would be read in vain.
//
// It is a plain value that one thread uses at a time. It is private to snapshot/.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "snapshot/env/read_batch.h"

namespace holdfast::snapshot {

class ReadAheadWindow {
 public:
  static constexpr uint64_t kLeastBytes = uint64_t{32} << 10;
  static constexpr uint64_t kMostBytes = uint64_t{512} << 10;

  struct Range {
    uint64_t at = 0;
    uint64_t bytes = 0;
  };

  // Returns what to request before the read of a block.
  Range OnRead(Range block, bool missed) {
    auto* found = std::ranges::find_if(scans_, [&](const Scan& scan) {
      return scan.end != 0 && block.at + ReadBatch::kLongestGap >= scan.end &&
             block.at <= scan.end + ReadBatch::kLongestGap;
    });
    if (found == scans_.end()) *--found = {.first = block.at};
    std::rotate(scans_.begin(), found, found + 1);
    Scan& scan = scans_.front();
    scan.end = block.at + block.bytes;
    scan.has_missed |= missed;
    if (!scan.has_missed || block.at <= scan.first) return {};
    const uint64_t window = std::clamp(2 * (block.at - scan.first), kLeastBytes, kMostBytes);
    if (scan.requested_end >= block.at + window / 2) return {};
    const uint64_t from = std::max(scan.requested_end, block.at);
    scan.requested_end = from + window / 2;
    return {.at = from, .bytes = window / 2};
  }

 private:
  struct Scan {
    uint64_t first = 0;
    uint64_t end = 0;  // Its last read ended here.
    uint64_t requested_end = 0;
    bool has_missed = false;
  };

  // The newest comes first. One scan needs two of them if the table's index is paged.
  std::array<Scan, 4> scans_;
};

}  // namespace holdfast::snapshot
