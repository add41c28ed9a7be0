// Reads a range of a partly cold PageTree without bringing its pages into the tree.
//
// The functions are used by the thread that owns the tree, and do not change it. A range has the
// items from the rank `first` to before the rank `end`.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

struct RankRange {
  uint64_t first = 0;
  uint64_t end = 0;
  bool backwards = false;

  uint64_t size() const { return end > first ? end - first : 0; }
};

// Returns whether the cold items of the range take more than `most` bytes. If a cold child lies
// only partly in the range, its items are assumed to be of equal size. Nothing is read.
bool ColdBytesExceed(const PageTree& tree, const RankRange& range, uint64_t most);

struct RangeSize {
  uint64_t items = 0;
  uint64_t bytes = 0;
  uint64_t cold_bytes = 0;  // These are among `bytes`.
};
// Estimates the size of a range in the same way. It stops counting soon after `most_bytes`.
RangeSize SizeOfRange(const PageTree& tree, const RankRange& range, uint64_t most_bytes);
// The memory of the parts that no other tree shares.
uint64_t UnsharedBytes(const PageTree& tree);

// `part` is the part of the range that lies in the page, counted from the page's first item. The
// function returns false to end the walk.
using VisitPage = std::function<bool(std::string_view run, const RankRange& part)>;
// Visits the pages of the range in its direction. Cold pages are read on this thread, about 256 KiB
// at a time, and are freed after their visit. It fails if one cannot be read.
Status WalkRange(const PageTree& tree, const RankRange& range, const VisitPage& visit);

}  // namespace holdfast::memtable
