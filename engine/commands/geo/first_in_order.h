// Sorts only the first few of many items, as Redis does for COUNT. It is a quicksort (Bentley and
// McIlroy, "Engineering a Sort Function") that skips the partitions which cannot contain them. The
// order of equal items depends on every step of the algorithm, so the steps match Redis's.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

namespace holdfast::commands::geo {

// `order(a, b)`, whether a comes first, is a strict weak order; it lives as long as this.
template <typename T, typename Order>
class FirstInOrder {
 public:
  FirstInOrder(std::span<T> items, size_t wanted, const Order& order)
      : items_(items), wanted_(wanted), order_(order) {}

  void Sort() { SortPart(0, items_.size(), kMostDivisions); }

 private:
  static constexpr size_t kFew = 7;
  static constexpr size_t kMany = 40;
  // Of any order that was not made to hurt there are fewer; then another sort takes over, or the
  // time would grow with the square of the number.
  static constexpr int kMostDivisions = 200;

  // Items from `begin` on: so many are less than the one they were compared with, the last so many
  // greater.
  struct Sides {
    size_t less;
    size_t greater;
  };

  void SortPart(size_t begin, size_t count, int divisions) {
    while (count >= kFew) {
      if (divisions-- == 0) {
        const auto part = items_.subspan(begin, count);
        std::stable_sort(part.begin(), part.end(), order_);
        return;
      }
      const Sides sides = Divide(begin, count);
      if (sides.less > 1 && begin < wanted_) SortPart(begin, sides.less, divisions);
      begin += count - sides.greater;
      count = sides.greater;
      if (count < 2 || begin >= wanted_) return;
    }
    for (size_t i = begin + 1; i < begin + count; ++i) {
      for (size_t j = i; j > begin && Less(j, j - 1); --j) Swap(j, j - 1);
    }
  }

  // The middle one of three, of which some may be equal.
  size_t Median(size_t a, size_t b, size_t c) const {
    if (Less(a, b)) return Less(b, c) ? b : Less(a, c) ? c : a;
    return Less(c, b) ? b : Less(a, c) ? a : c;
  }

  size_t Pivot(size_t begin, size_t count) const {
    size_t middle = begin + count / 2;
    if (count == kFew) return middle;
    size_t low = begin;
    size_t high = begin + count - 1;
    if (count > kMany) {
      const size_t step = count / 8;
      low = Median(low, low + step, low + 2 * step);
      middle = Median(middle - step, middle, middle + step);
      high = Median(high - 2 * step, high - step, high);
    }
    return Median(low, middle, high);
  }

  // Equal ones are gathered at both ends and then brought into the middle.
  Sides Divide(size_t begin, size_t count) {
    const size_t end = begin + count;
    Swap(begin, Pivot(begin, count));
    size_t left_equal = begin + 1;  // first that is not known to be equal
    size_t low = begin + 1;
    size_t high = end - 1;
    size_t right_equal = end - 1;  // last that is not known to be equal
    while (true) {
      for (; low <= high && !Less(begin, low); ++low) {
        if (!Less(low, begin)) Swap(left_equal++, low);
      }
      for (; low <= high && !Less(high, begin); --high) {
        if (!Less(begin, high)) Swap(high, right_equal--);
      }
      if (low > high) break;
      Swap(low++, high--);
    }
    const Sides sides{low - left_equal, right_equal - high};
    SwapRanges(begin, low, std::min(left_equal - begin, sides.less));
    SwapRanges(low, end, std::min(sides.greater, end - 1 - right_equal));
    return sides;
  }

  bool Less(size_t a, size_t b) const { return order_(items_[a], items_[b]); }
  void Swap(size_t a, size_t b) { std::swap(items_[a], items_[b]); }
  // The first `count` from `begin` on with the last before `end`.
  void SwapRanges(size_t begin, size_t end, size_t count) {
    const auto first = items_.begin() + static_cast<std::ptrdiff_t>(begin);
    const auto last = items_.begin() + static_cast<std::ptrdiff_t>(end - count);
    std::swap_ranges(first, first + static_cast<std::ptrdiff_t>(count), last);
  }

  const std::span<T> items_;
  const size_t wanted_;
  const Order& order_;
};

}  // namespace holdfast::commands::geo
