// Parameter types that the typed commands share: lists of arguments, points in time and the bounds
// of ranges. They are plain values without locks. Items owns nothing and is meant for parameters
// only. Nothing is validated here, because the store reports an invalid argument as an error.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

#include "holdfast/command_words.h"

namespace holdfast::cmd {

// A parameter that accepts a list in braces, a single item, or a container of items. The elements
// of a container may also be pairs from which an item can be built, as in a std::map.
template <typename T>
class Items {
 public:
  using AddItem = void (*)(Words& words, const T& item);

  Items(std::initializer_list<T> items)
      : source_(std::data(items)), size_(items.size()), visit_(&VisitArray<T>) {}
  template <typename One>
    requires std::is_convertible_v<const One&, T>
  Items(const One& item)  // NOLINT(*-explicit-constructor)
      : source_(&item), size_(1), visit_(&VisitArray<One>) {}
  template <typename Range>
    requires(!std::is_convertible_v<const Range&, T>) && requires(const Range& range) {
      std::begin(range);
      std::size(range);
    }
  Items(const Range& items)  // NOLINT(*-explicit-constructor)
      : source_(&items), size_(std::size(items)), visit_(&VisitRange<Range>) {}

  size_t size() const { return size_; }
  void AppendTo(Words& words, AddItem add = &AddWhole) const { visit_(*this, words, add); }

 private:
  static void AddWhole(Words& words, const T& item) { words.Add(item); }
  template <typename Element>
  static void VisitArray(const Items& items, Words& words, AddItem add) {
    const auto* elements = static_cast<const Element*>(items.source_);
    for (size_t i = 0; i < items.size_; ++i) add(words, elements[i]);
  }
  template <typename Range>
  static void VisitRange(const Items& items, Words& words, AddItem add) {
    for (const auto& element : *static_cast<const Range*>(items.source_)) {
      if constexpr (std::is_convertible_v<decltype(element), T>) {
        add(words, element);
      } else {
        add(words, T{element.first, element.second});
      }
    }
  }

  const void* source_;
  size_t size_;
  void (*visit_)(const Items&, Words&, AddItem);
};

// A key and its value, a field and its value, or a stream's key and an entry ID.
struct TextPair {
  Text first;
  Text second;
};

using Texts = Items<Text>;          // {"a", "b"}, "a", or a container of strings
using TextPairs = Items<TextPair>;  // {{"a", "1"}, {"b", "2"}}, or a container of pairs

// A time of the system clock, rounded down to milliseconds.
class Instant {
 public:
  template <typename Duration>
  Instant(std::chrono::sys_time<Duration> time)  // NOLINT(*-explicit-constructor)
      : since_epoch_(std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch())) {}

  int64_t unix_seconds() const {
    return std::chrono::floor<std::chrono::seconds>(since_epoch_).count();
  }
  int64_t unix_milliseconds() const { return since_epoch_.count(); }
  void AppendTo(Words& words) const { words.Add(since_epoch_); }

 private:
  std::chrono::milliseconds since_epoch_;
};

// Ttl, ExpireTime, HTtl and their relatives return these values instead of a time.
inline constexpr int64_t kNoExpiry = -1;
inline constexpr int64_t kNoSuchKey = -2;  // The key or the field does not exist.

inline constexpr double kInfinity = std::numeric_limits<double>::infinity();

// One end of a range of scores. A plain number is included in the range.
class ScoreBound {
 public:
  ScoreBound(double score) : score_(score) {}  // NOLINT(*-explicit-constructor)
  static ScoreBound Excluding(double score) {
    ScoreBound bound(score);
    bound.excluded_ = true;
    return bound;
  }

  void AppendTo(Words& words) const {
    if (excluded_) {
      words.Add(std::string("(").append(Words().Add(score_).view()[0]));
    } else {
      words.Add(score_);
    }
  }

 private:
  double score_;
  bool excluded_ = false;
};

// One end of a range of members in byte order. A plain string is included in the range.
class LexBound {
 public:
  template <typename T>
    requires std::is_convertible_v<const T&, std::string_view>
  LexBound(const T& member) : LexBound('[', member) {}  // NOLINT(*-explicit-constructor)
  static LexBound Excluding(std::string_view member) { return {'(', member}; }
  static LexBound Lowest() { return {'-', ""}; }
  static LexBound Highest() { return {'+', ""}; }

  void AppendTo(Words& words) const { words.Add(word_); }

 private:
  LexBound(char prefix, std::string_view member) : word_(1, prefix) { word_.append(member); }

  std::string word_;
};

// The generated functions describe their syntax with these parts.
namespace detail {

// The keyword, if `is_set` is true.
struct Flag {
  std::string_view keyword;
  bool is_set;
  void AppendTo(Words& words) const {
    if (is_set) words.Add(keyword);
  }
};

// The keyword and the value, if the optional or the container is not empty.
template <typename T>
struct Option {
  std::string_view keyword;
  const T& value;
  void AppendTo(Words& words) const {
    if constexpr (requires { value.has_value(); }) {
      if (value.has_value()) words.Add(keyword).Add(*value);
    } else {
      if (!value.empty()) words.Add(keyword).Add(value);
    }
  }
};
template <typename T>
Option(std::string_view, const T&) -> Option<T>;

// The keyword before each of the values.
struct Repeated {
  std::string_view keyword;
  std::span<const std::string> values;
  void AppendTo(Words& words) const {
    for (const std::string& value : values) words.Add(keyword).Add(value);
  }
};

// The number of items, and then the items.
template <typename T>
struct Counted {
  const Items<T>& items;
  void AppendTo(Words& words) const { words.Add(items.size()).Add(items); }
};
template <typename T>
Counted(const Items<T>&) -> Counted<T>;

// The ends of a range. A reversed range names its upper end first.
template <typename T>
struct Bounds {
  const T& min;
  const T& max;
  bool reverse;
  void AppendTo(Words& words) const { words.Add(reverse ? max : min).Add(reverse ? min : max); }
};
template <typename T>
Bounds(const T&, const T&, bool) -> Bounds<T>;

// The first halves of all pairs, and then the second halves.
struct Unzipped {
  const TextPairs& pairs;
  void AppendTo(Words& words) const {
    pairs.AppendTo(words, [](Words& to, const TextPair& pair) { to.Add(pair.first); });
    pairs.AppendTo(words, [](Words& to, const TextPair& pair) { to.Add(pair.second); });
  }
};

// A timeout as a number of seconds with a fraction.
struct InSeconds {
  std::chrono::milliseconds timeout;
  void AppendTo(Words& words) const { words.Add(static_cast<double>(timeout.count()) / 1000); }
};

}  // namespace detail
}  // namespace holdfast::cmd
