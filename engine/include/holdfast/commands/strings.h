// Typed commands for strings. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// A condition on the string at a key. A digest is what `Digest` returns.
struct ValueCondition {
  static ValueCondition Equal(Text value) { return {Words("IFEQ", value)}; }
  static ValueCondition NotEqual(Text value) { return {Words("IFNE", value)}; }
  static ValueCondition DigestEqual(Text digest) { return {Words("IFDEQ", digest)}; }
  static ValueCondition DigestNotEqual(Text digest) { return {Words("IFDNE", digest)}; }

  Words clause;

  void AppendTo(Words& words) const { words.Add(clause); }
};

// The bounds and the expiry of a counter. At most one of `ttl`, `expire_at` and `persist` may be
// given.
struct IncrExOptions {
  std::optional<int64_t> lower_bound = {};
  std::optional<int64_t> upper_bound = {};
  bool saturate = false;  // Stop at a bound instead of leaving the counter unchanged.
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<Instant> expire_at = {};
  bool persist = false;              // Remove the expiry time.
  bool only_without_expiry = false;  // Keep an expiry time that the key already has.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"LBOUND", lower_bound});
    words.Add(detail::Option{"UBOUND", upper_bound});
    words.Add(detail::Flag{"SATURATE", saturate});
    words.Add(detail::Option{"PX", ttl});
    words.Add(detail::Option{"PXAT", expire_at});
    words.Add(detail::Flag{"PERSIST", persist});
    words.Add(detail::Flag{"ENX", only_without_expiry});
  }
};

// The same as IncrExOptions, with floating-point bounds.
struct IncrExByFloatOptions {
  std::optional<double> lower_bound = {};
  std::optional<double> upper_bound = {};
  bool saturate = false;
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<Instant> expire_at = {};
  bool persist = false;
  bool only_without_expiry = false;

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"LBOUND", lower_bound});
    words.Add(detail::Option{"UBOUND", upper_bound});
    words.Add(detail::Flag{"SATURATE", saturate});
    words.Add(detail::Option{"PX", ttl});
    words.Add(detail::Option{"PXAT", expire_at});
    words.Add(detail::Flag{"PERSIST", persist});
    words.Add(detail::Flag{"ENX", only_without_expiry});
  }
};

// A run of bytes that two strings share. Each pair holds the first and the last offset.
struct LcsMatch {
  std::pair<int64_t, int64_t> in_first = {};
  std::pair<int64_t, int64_t> in_second = {};
  int64_t length = {};

  bool operator==(const LcsMatch&) const = default;
};
template <>
struct Answer<LcsMatch> {
  static bool Read(Reply& reply, LcsMatch& value) {
    return ReadElements(reply, value.in_first, value.in_second, value.length);
  }
};

// The runs that make up the longest common subsequence, and its length.
struct LcsMatches {
  std::vector<LcsMatch> matches = {};
  int64_t len = {};

  bool operator==(const LcsMatches&) const = default;
};
template <>
struct Answer<LcsMatches> {
  static bool Read(Reply& reply, LcsMatches& value) {
    return ReadField(reply, "matches", value.matches) && ReadField(reply, "len", value.len);
  }
};

// At most one of `ttl`, `keep_ttl` and `expire_at` may be given.
struct SetOptions {
  std::optional<std::chrono::milliseconds> ttl = {};
  When when = When::kAlways;
  bool keep_ttl = false;  // Keep the expiry time instead of removing it.
  std::optional<Instant> expire_at = {};

  void AppendTo(Words& words) const {
    words.Add(when);
    words.Add(detail::Option{"PX", ttl});
    words.Add(detail::Option{"PXAT", expire_at});
    words.Add(detail::Flag{"KEEPTTL", keep_ttl});
  }
};

// APPEND: Appends bytes to a string. A missing key counts as an empty string.
// Returns the new length.
inline Command<int64_t> Append(Text key, Text value) { return {Words("APPEND", key, value)}; }

// DECR: Decrements the integer at a key by one. A missing key counts as 0.
inline Command<int64_t> Decr(Text key) { return {Words("DECR", key)}; }

// DECRBY: Decrements the integer at a key by a number. A missing key counts as 0.
inline Command<int64_t> DecrBy(Text key, int64_t decrement) {
  return {Words("DECRBY", key, decrement)};
}

// DELEX: Deletes a key, optionally only if its string or the digest of its string meets a
// condition.
// Returns true if the key was deleted.
inline Command<bool> DelEx(Text key, const ValueCondition& condition) {
  return {Words("DELEX", key, condition)};
}

// DELIFEQ: Deletes a key if its string is equal to a value.
// Returns true if the key was deleted.
inline Command<bool> DelIfEq(Text key, Text value) { return {Words("DELIFEQ", key, value)}; }

// DIGEST: Returns the XXH3 hash of the string at a key as 16 hexadecimal digits.
inline Command<std::optional<std::string>> Digest(Text key) { return {Words("DIGEST", key)}; }

// GET: Returns the string at a key.
inline Command<std::optional<std::string>> Get(Text key) { return {Words("GET", key)}; }

// GETDEL: Returns the string at a key and deletes the key.
inline Command<std::optional<std::string>> GetDel(Text key) { return {Words("GETDEL", key)}; }

// GETEX: Returns the string at a key and sets or removes its expiration.
inline Command<std::optional<std::string>> GetEx(Text key, const GetExOptions& options) {
  return {Words("GETEX", key, options)};
}

// GETRANGE: Returns the bytes of a string between two offsets.
inline Command<std::string> GetRange(Text key, int64_t start, int64_t end) {
  return {Words("GETRANGE", key, start, end)};
}

// INCR: Increments the integer at a key by one. A missing key counts as 0.
inline Command<int64_t> Incr(Text key) { return {Words("INCR", key)}; }

// INCRBY: Increments the integer at a key by a number. A missing key counts as 0.
inline Command<int64_t> IncrBy(Text key, int64_t increment) {
  return {Words("INCRBY", key, increment)};
}

// INCRBYFLOAT: Increments the number at a key by a floating-point number. A missing key counts as
// 0.
inline Command<double> IncrByFloat(Text key, double increment) {
  return {Words("INCRBYFLOAT", key, increment)};
}

// INCREX: Increments the number at a key within bounds and sets its expiration. Returns the new
// value and the increment that was applied.
inline Command<std::pair<int64_t, int64_t>> IncrEx(Text key, int64_t increment,
                                                   const IncrExOptions& options = {}) {
  return {Words("INCREX", key, "BYINT", increment, options)};
}

// INCREX: Increments the number at a key within bounds and sets its expiration. Returns the new
// value and the increment that was applied.
inline Command<std::pair<double, double>> IncrExByFloat(Text key, double increment,
                                                        const IncrExByFloatOptions& options = {}) {
  return {Words("INCREX", key, "BYFLOAT", increment, options)};
}

// LCS: Finds the longest common subsequence of two strings.
inline Command<std::string> Lcs(Text key1, Text key2) { return {Words("LCS", key1, key2)}; }

// LCS: Finds the longest common subsequence of two strings.
// Returns only the length.
inline Command<int64_t> LcsLen(Text key1, Text key2) { return {Words("LCS", key1, key2, "LEN")}; }

// LCS: Finds the longest common subsequence of two strings.
// Returns the positions of the matches.
inline Command<LcsMatches> LcsIdx(Text key1, Text key2, int64_t min_match_length = 0) {
  return {Words("LCS", key1, key2, "IDX", "MINMATCHLEN", min_match_length, "WITHMATCHLEN")};
}

// MGET: Returns the strings at several keys.
inline Command<std::vector<std::optional<std::string>>> MGet(const Texts& keys) {
  return {Words("MGET", keys)};
}

// MSET: Sets several keys to strings atomically.
inline Command<void> MSet(const TextPairs& keys_and_values) {
  return {Words("MSET", keys_and_values)};
}

// MSETEX: Sets several keys to strings atomically. Options add a condition and a shared expiration.
// Returns false if `options.when` prevented the write.
inline Command<bool> MSetEx(const TextPairs& keys_and_values, const SetOptions& options) {
  return {Words("MSETEX", detail::Counted{keys_and_values}, options)};
}

// MSETNX: Sets several keys to strings atomically, only if none of them exists.
inline Command<bool> MSetNx(const TextPairs& keys_and_values) {
  return {Words("MSETNX", keys_and_values)};
}

// SET: Sets a key to a string, replacing a value of any type. Options add conditions and an
// expiration.
// The result is always true.
inline Command<bool> Set(Text key, Text value) { return {Words("SET", key, value)}; }

// SET: Sets a key to a string, replacing a value of any type. Options add conditions and an
// expiration.
// Returns false if `options.when` prevented the write.
inline Command<bool> Set(Text key, Text value, const SetOptions& options) {
  return {Words("SET", key, value, options)};
}

// SET: Sets a key to a string, replacing a value of any type. Options add conditions and an
// expiration.
// Returns the previous value.
inline Command<std::optional<std::string>> SetGet(Text key, Text value,
                                                  const SetOptions& options = {}) {
  return {Words("SET", key, value, "GET", options)};
}

// SET: Sets a key to a string, replacing a value of any type. Options add conditions and an
// expiration.
// Returns false if the condition prevented the write.
inline Command<bool> SetIf(Text key, Text value, const ValueCondition& condition,
                           const SetOptions& options = {}) {
  return {Words("SET", key, value, condition, options)};
}

// SETRANGE: Overwrites part of a string starting at an offset, padding the string with zero bytes
// if it is too short.
// Returns the new length.
inline Command<int64_t> SetRange(Text key, int64_t offset, Text value) {
  return {Words("SETRANGE", key, offset, value)};
}

// STRLEN: Returns the length of the string at a key.
inline Command<int64_t> StrLen(Text key) { return {Words("STRLEN", key)}; }

}  // namespace holdfast::cmd
