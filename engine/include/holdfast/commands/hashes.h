// Typed commands for hashes. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// The condition that HSetEx places on the fields.
enum class FieldsWhen {
  kAlways,
  kNoneExist,
  kAllExist,
};
inline std::string_view Keyword(FieldsWhen value) {
  constexpr std::string_view kKeywords[] = {"", "FNX", "FXX"};
  return kKeywords[static_cast<int>(value)];
}

// At most one of `ttl`, `keep_ttl` and `expire_at` may be given.
struct HSetExOptions {
  std::optional<std::chrono::milliseconds> ttl = {};
  When when = When::kAlways;  // The condition on the key.
  FieldsWhen fields_when = FieldsWhen::kAlways;
  bool keep_ttl = false;
  std::optional<Instant> expire_at = {};

  void AppendTo(Words& words) const {
    words.Add(when);
    words.Add(fields_when);
    words.Add(detail::Option{"PX", ttl});
    words.Add(detail::Option{"PXAT", expire_at});
    words.Add(detail::Flag{"KEEPTTL", keep_ttl});
  }
};

// HDEL: Removes fields from a hash. Removing the last field deletes the key.
inline Command<int64_t> HDel(Text key, const Texts& fields) { return {Words("HDEL", key, fields)}; }

// HEXISTS: Returns whether a hash has a field.
inline Command<bool> HExists(Text key, Text field) { return {Words("HEXISTS", key, field)}; }

// HEXPIRE: Sets the time to live of hash fields in seconds. A time of 0 deletes them.
// Returns for each field 1 (set), 2 (deleted), 0 (the condition failed) or kNoSuchKey.
inline Command<std::vector<int64_t>> HExpire(Text key, std::chrono::seconds ttl,
                                             const Texts& fields,
                                             ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("HEXPIRE", key, ttl, when, "FIELDS", detail::Counted{fields})};
}

// HEXPIREAT: Sets the expiration of hash fields to a Unix time in seconds.
// The time is rounded down to seconds. The result is that of HExpire.
inline Command<std::vector<int64_t>> HExpireAt(Text key, Instant time, const Texts& fields,
                                               ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("HEXPIREAT", key, time.unix_seconds(), when, "FIELDS", detail::Counted{fields})};
}

// HEXPIRETIME: Returns the expiration of hash fields as a Unix time in seconds: -1 if a field does
// not expire, -2 if it does not exist.
// Returns for each field a Unix time in seconds, kNoExpiry or kNoSuchKey.
inline Command<std::vector<int64_t>> HExpireTime(Text key, const Texts& fields) {
  return {Words("HEXPIRETIME", key, "FIELDS", detail::Counted{fields})};
}

// HGET: Returns the value of a field.
inline Command<std::optional<std::string>> HGet(Text key, Text field) {
  return {Words("HGET", key, field)};
}

// HGETALL: Returns all fields of a hash with their values.
inline Command<std::map<std::string, std::string>> HGetAll(Text key) {
  return {Words("HGETALL", key)};
}

// HGETDEL: Returns the values of fields and deletes them.
inline Command<std::vector<std::optional<std::string>>> HGetDel(Text key, const Texts& fields) {
  return {Words("HGETDEL", key, "FIELDS", detail::Counted{fields})};
}

// HGETEX: Returns the values of hash fields and sets or removes their expiration.
inline Command<std::vector<std::optional<std::string>>> HGetEx(Text key, const Texts& fields,
                                                               const GetExOptions& options) {
  return {Words("HGETEX", key, options, "FIELDS", detail::Counted{fields})};
}

// HINCRBY: Increments the integer in a hash field. A missing field counts as 0.
inline Command<int64_t> HIncrBy(Text key, Text field, int64_t increment) {
  return {Words("HINCRBY", key, field, increment)};
}

// HINCRBYFLOAT: Increments the number in a hash field by a floating-point number. A missing field
// counts as 0.
inline Command<double> HIncrByFloat(Text key, Text field, double increment) {
  return {Words("HINCRBYFLOAT", key, field, increment)};
}

// HKEYS: Returns all field names of a hash.
inline Command<std::vector<std::string>> HKeys(Text key) { return {Words("HKEYS", key)}; }

// HLEN: Returns the number of fields in a hash.
inline Command<int64_t> HLen(Text key) { return {Words("HLEN", key)}; }

// HMGET: Returns the values of several fields.
inline Command<std::vector<std::optional<std::string>>> HMGet(Text key, const Texts& fields) {
  return {Words("HMGET", key, fields)};
}

// HPERSIST: Removes the expiration of hash fields.
// Returns for each field 1 (removed), kNoExpiry or kNoSuchKey.
inline Command<std::vector<int64_t>> HPersist(Text key, const Texts& fields) {
  return {Words("HPERSIST", key, "FIELDS", detail::Counted{fields})};
}

// HPEXPIRE: Sets the time to live of hash fields in milliseconds. A time of 0 deletes them.
// The result is that of HExpire.
inline Command<std::vector<int64_t>> HPExpire(Text key, std::chrono::milliseconds ttl,
                                              const Texts& fields,
                                              ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("HPEXPIRE", key, ttl, when, "FIELDS", detail::Counted{fields})};
}

// HPEXPIREAT: Sets the expiration of hash fields to a Unix time in milliseconds.
// The result is that of HExpire.
inline Command<std::vector<int64_t>> HPExpireAt(Text key, Instant time, const Texts& fields,
                                                ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("HPEXPIREAT", key, time, when, "FIELDS", detail::Counted{fields})};
}

// HPEXPIRETIME: Returns the expiration of hash fields as a Unix time in milliseconds: -1 if a field
// does not expire, -2 if it does not exist.
// Returns for each field a Unix time in milliseconds, kNoExpiry or kNoSuchKey.
inline Command<std::vector<int64_t>> HPExpireTime(Text key, const Texts& fields) {
  return {Words("HPEXPIRETIME", key, "FIELDS", detail::Counted{fields})};
}

// HPTTL: Returns the time to live of hash fields in milliseconds: -1 if a field does not expire, -2
// if it does not exist.
// Returns for each field milliseconds, kNoExpiry or kNoSuchKey.
inline Command<std::vector<int64_t>> HPTtl(Text key, const Texts& fields) {
  return {Words("HPTTL", key, "FIELDS", detail::Counted{fields})};
}

// HRANDFIELD: Returns random fields of a hash.
inline Command<std::optional<std::string>> HRandField(Text key) {
  return {Words("HRANDFIELD", key)};
}

// HRANDFIELD: Returns random fields of a hash.
// A negative count allows repetitions.
inline Command<std::vector<std::string>> HRandField(Text key, int64_t count) {
  return {Words("HRANDFIELD", key, count)};
}

// HRANDFIELD: Returns random fields of a hash.
// Returns the fields with their values.
inline Command<std::vector<std::pair<std::string, std::string>>> HRandFieldWithValues(
    Text key, int64_t count) {
  return {Words("HRANDFIELD", key, count, "WITHVALUES")};
}

// HSCAN: Iterates over the fields of a hash with a cursor.
// This is one step. holdfast/scan.h runs the whole iteration.
inline Command<Page<std::pair<std::string, std::string>>> HScan(Text key, uint64_t cursor,
                                                                const MatchOptions& options = {}) {
  return {Words("HSCAN", key, cursor, options)};
}

// HSCAN: Iterates over the fields of a hash with a cursor.
// Returns only the fields.
inline Command<Page<std::string>> HScanNoValues(Text key, uint64_t cursor,
                                                const MatchOptions& options = {}) {
  return {Words("HSCAN", key, cursor, options, "NOVALUES")};
}

// HSET: Sets fields of a hash and returns the number of new fields.
// Returns 1 if the field is new.
inline Command<int64_t> HSet(Text key, Text field, Text value) {
  return {Words("HSET", key, field, value)};
}

// HSET: Sets fields of a hash and returns the number of new fields.
// Returns the number of new fields.
inline Command<int64_t> HSet(Text key, const TextPairs& fields_and_values) {
  return {Words("HSET", key, fields_and_values)};
}

// HSETEX: Sets fields of a hash and their expiration.
// Returns false if a condition prevented the write.
inline Command<bool> HSetEx(Text key, const TextPairs& fields_and_values,
                            const HSetExOptions& options) {
  return {Words("HSETEX", key, options, "FIELDS", detail::Counted{fields_and_values})};
}

// HSETNX: Sets a hash field only if it does not exist.
inline Command<bool> HSetNx(Text key, Text field, Text value) {
  return {Words("HSETNX", key, field, value)};
}

// HSTRLEN: Returns the length of a field's value.
inline Command<int64_t> HStrLen(Text key, Text field) { return {Words("HSTRLEN", key, field)}; }

// HTTL: Returns the time to live of hash fields in seconds: -1 if a field does not expire, -2 if it
// does not exist.
// Returns for each field seconds, kNoExpiry or kNoSuchKey.
inline Command<std::vector<int64_t>> HTtl(Text key, const Texts& fields) {
  return {Words("HTTL", key, "FIELDS", detail::Counted{fields})};
}

// HVALS: Returns all values of a hash.
inline Command<std::vector<std::string>> HVals(Text key) { return {Words("HVALS", key)}; }

}  // namespace holdfast::cmd
