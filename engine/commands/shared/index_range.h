// IndexRangeOf converts the start and end indexes of LRANGE, LTRIM or ZRANGE to a range of items.
#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast::commands {

struct IndexRange {
  uint64_t first = 0;
  uint64_t count = 0;  // 0: nothing lies there
};
// From one index to another, both included; a negative one counts from the end.
constexpr IndexRange IndexRangeOf(int64_t start, int64_t end, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  if (start < 0) start = std::max<int64_t>(start + length, 0);
  if (end < 0) end += length;
  end = std::min(end, length - 1);
  if (start > end) return {};
  return {static_cast<uint64_t>(start), static_cast<uint64_t>(end - start) + 1};
}

}  // namespace holdfast::commands
