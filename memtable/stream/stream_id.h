// The ID of a stream entry consists of a time in milliseconds and a sequence number within that
// millisecond. Later entries have greater IDs. These are plain values.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

namespace holdfast::memtable {

struct StreamId {
  uint64_t ms = 0;
  uint64_t seq = 0;

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
  bool IsZero() const { return ms == 0 && seq == 0; }
  // Null: there is none.
  std::optional<StreamId> Next() const {
    if (seq != UINT64_MAX) return StreamId{ms, seq + 1};
    if (ms != UINT64_MAX) return StreamId{ms + 1, 0};
    return std::nullopt;
  }
  std::optional<StreamId> Previous() const {
    if (seq != 0) return StreamId{ms, seq - 1};
    if (ms != 0) return StreamId{ms - 1, UINT64_MAX};
    return std::nullopt;
  }
};
inline constexpr StreamId kLastStreamId = {UINT64_MAX, UINT64_MAX};

// As clients see it: StreamIdText({5, 1}).view() == "5-1".
class StreamIdText {
 public:
  explicit StreamIdText(const StreamId& id) {
    char* first = WriteBefore(text_ + sizeof(text_), id.seq);
    *--first = '-';
    first_ = static_cast<size_t>(WriteBefore(first, id.ms) - text_);
  }
  std::string_view view() const { return {text_ + first_, sizeof(text_) - first_}; }

 private:
  // Ids are long and written often: from the last digit on, and two at a time, none is counted.
  static char* WriteBefore(char* end, uint64_t number) {
    for (; number >= 100; number /= 100) std::memcpy(end -= 2, &kDigitPairs[2 * (number % 100)], 2);
    if (number < 10) {
      *--end = static_cast<char>('0' + number);
      return end;
    }
    std::memcpy(end -= 2, &kDigitPairs[2 * number], 2);
    return end;
  }
  static constexpr auto kDigitPairs = [] {
    std::array<char, 200> pairs{};
    for (size_t i = 0; i < 100; ++i) {
      pairs[2 * i] = static_cast<char>('0' + i / 10);
      pairs[2 * i + 1] = static_cast<char>('0' + i % 10);
    }
    return pairs;
  }();

  char text_[41];
  size_t first_;
};

}  // namespace holdfast::memtable
