// Decides how much of a file to read ahead for a reader that moves forward and skips blocks. The
// window grows while the reads that miss the page cache lie close together. A reader that skips
// much gets no window, because most of it would be read in vain.
//
// It is a plain value that one thread uses at a time. It is private to snapshot/.
#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast::snapshot {

class ReadAheadWindow {
 public:
  // A disk transfers about so much in the time of one more small read.
  static constexpr uint64_t kLongestGap = uint64_t{16} << 10;
  static constexpr uint64_t kMostBytes = uint64_t{512} << 10;

  // Returns how many bytes to read ahead from `at` on, where the page cache has missed.
  uint64_t OnMiss(uint64_t at) {
    if (at >= from_ && at < from_ + bytes_) return 0;  // The disk is still reading the window.
    const bool near = at > from_ && at - from_ - bytes_ <= kLongestGap;
    bytes_ = near ? std::clamp(2 * bytes_, kLongestGap, kMostBytes) : 0;
    from_ = at;
    return bytes_;
  }

 private:
  uint64_t from_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace holdfast::snapshot
