// Typed commands for lists. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// An end of a list.
enum class Side {
  kLeft,
  kRight,
};
inline std::string_view Keyword(Side value) {
  constexpr std::string_view kKeywords[] = {"LEFT", "RIGHT"};
  return kKeywords[static_cast<int>(value)];
}

// Elements and the list that they were taken from.
struct PoppedElements {
  std::string key = {};
  std::vector<std::string> elements = {};

  bool operator==(const PoppedElements&) const = default;
};
template <>
struct Answer<PoppedElements> {
  static bool Read(Reply& reply, PoppedElements& value) {
    return ReadElements(reply, value.key, value.elements);
  }
};

// An element and the list that it was taken from.
struct PoppedElement {
  std::string key = {};
  std::string element = {};

  bool operator==(const PoppedElement&) const = default;
};
template <>
struct Answer<PoppedElement> {
  static bool Read(Reply& reply, PoppedElement& value) {
    return ReadElements(reply, value.key, value.element);
  }
};

// The place of a new element, relative to the pivot.
enum class Where {
  kBefore,
  kAfter,
};
inline std::string_view Keyword(Where value) {
  constexpr std::string_view kKeywords[] = {"BEFORE", "AFTER"};
  return kKeywords[static_cast<int>(value)];
}

// The options of LPos.
struct LPosOptions {
  std::optional<int64_t> rank =
      {};  // The match to begin with. A negative rank searches from the right.
  std::optional<int64_t> max_length = {};  // The largest number of elements to compare.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"RANK", rank});
    words.Add(detail::Option{"MAXLEN", max_length});
  }
};

// BLMOVE: Moves an element from one list to another. Blocks while the source is empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<std::string>> BLMove(Text source, Text destination, Side from, Side to,
                                                  std::chrono::milliseconds timeout) {
  return {Words("BLMOVE", source, destination, from, to, detail::InSeconds{timeout})};
}

// BLMPOP: Pops elements from the first non-empty list. Blocks while all the lists are empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<PoppedElements>> BLMPop(const Texts& keys, Side from,
                                                     std::chrono::milliseconds timeout,
                                                     int64_t count = 1) {
  return {Words("BLMPOP", detail::InSeconds{timeout}, detail::Counted{keys}, from, "COUNT", count)};
}

// BLPOP: Pops the first element of the first non-empty list. Blocks while all the lists are empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<PoppedElement>> BLPop(const Texts& keys,
                                                   std::chrono::milliseconds timeout) {
  return {Words("BLPOP", keys, detail::InSeconds{timeout})};
}

// BRPOP: Pops the last element of the first non-empty list. Blocks while all the lists are empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<PoppedElement>> BRPop(const Texts& keys,
                                                   std::chrono::milliseconds timeout) {
  return {Words("BRPOP", keys, detail::InSeconds{timeout})};
}

// LINDEX: Returns the element at an index. Negative indexes count from the end.
inline Command<std::optional<std::string>> LIndex(Text key, int64_t index) {
  return {Words("LINDEX", key, index)};
}

// LINSERT: Inserts an element before or after the first occurrence of the pivot.
// Returns the new length, 0 if the key is missing, or -1 if the pivot is missing.
inline Command<int64_t> LInsert(Text key, Where where, Text pivot, Text element) {
  return {Words("LINSERT", key, where, pivot, element)};
}

// LLEN: Returns the length of a list.
inline Command<int64_t> LLen(Text key) { return {Words("LLEN", key)}; }

// LMOVE: Pops an element from one list, pushes it onto another, and returns it.
inline Command<std::optional<std::string>> LMove(Text source, Text destination, Side from,
                                                 Side to) {
  return {Words("LMOVE", source, destination, from, to)};
}

// LMPOP: Pops elements from the first non-empty list.
inline Command<std::optional<PoppedElements>> LMPop(const Texts& keys, Side from,
                                                    int64_t count = 1) {
  return {Words("LMPOP", detail::Counted{keys}, from, "COUNT", count)};
}

// LPOP: Removes and returns elements from the head of a list. Removing the last element deletes the
// key.
inline Command<std::optional<std::string>> LPop(Text key) { return {Words("LPOP", key)}; }

// LPOP: Removes and returns elements from the head of a list. Removing the last element deletes the
// key.
// Takes up to `count` elements.
inline Command<std::vector<std::string>> LPop(Text key, int64_t count) {
  return {Words("LPOP", key, count)};
}

// LPOS: Returns the indexes of the elements that equal the given value.
inline Command<std::optional<int64_t>> LPos(Text key, Text element,
                                            const LPosOptions& options = {}) {
  return {Words("LPOS", key, element, options)};
}

// LPOS: Returns the indexes of the elements that equal the given value.
// Returns up to `count` positions, or all of them if it is 0.
inline Command<std::vector<int64_t>> LPosCount(Text key, Text element, int64_t count,
                                               const LPosOptions& options = {}) {
  return {Words("LPOS", key, element, "COUNT", count, options)};
}

// LPUSH: Inserts elements at the head of a list.
// Returns the new length.
inline Command<int64_t> LPush(Text key, const Texts& elements) {
  return {Words("LPUSH", key, elements)};
}

// LPUSHX: Inserts elements at the head of a list, only if the list exists.
// Returns the new length.
inline Command<int64_t> LPushX(Text key, const Texts& elements) {
  return {Words("LPUSHX", key, elements)};
}

// LRANGE: Returns the elements in a range of indexes.
inline Command<std::vector<std::string>> LRange(Text key, int64_t start, int64_t stop) {
  return {Words("LRANGE", key, start, stop)};
}

// LREM: Removes elements that equal the given value.
inline Command<int64_t> LRem(Text key, int64_t count, Text element) {
  return {Words("LREM", key, count, element)};
}

// LSET: Replaces the element at an index.
inline Command<void> LSet(Text key, int64_t index, Text element) {
  return {Words("LSET", key, index, element)};
}

// LTRIM: Trims a list to a range of indexes.
inline Command<void> LTrim(Text key, int64_t start, int64_t stop) {
  return {Words("LTRIM", key, start, stop)};
}

// RPOP: Removes and returns elements from the tail of a list. Removing the last element deletes the
// key.
inline Command<std::optional<std::string>> RPop(Text key) { return {Words("RPOP", key)}; }

// RPOP: Removes and returns elements from the tail of a list. Removing the last element deletes the
// key.
// Takes up to `count` elements.
inline Command<std::vector<std::string>> RPop(Text key, int64_t count) {
  return {Words("RPOP", key, count)};
}

// RPUSH: Appends elements to the tail of a list.
// Returns the new length.
inline Command<int64_t> RPush(Text key, const Texts& elements) {
  return {Words("RPUSH", key, elements)};
}

// RPUSHX: Appends elements to the tail of a list, only if the list exists.
// Returns the new length.
inline Command<int64_t> RPushX(Text key, const Texts& elements) {
  return {Words("RPUSHX", key, elements)};
}

}  // namespace holdfast::cmd
