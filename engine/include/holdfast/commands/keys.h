// Typed commands for keys and their expiry. Each function only builds a Command, which owns its
// arguments, so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// The options of Copy.
struct CopyOptions {
  std::optional<int64_t> db = {};  // The database of the destination.
  bool replace = false;

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"DB", db});
    words.Add(detail::Flag{"REPLACE", replace});
  }
};

// The options of Restore. At most one of `idle_time` and `frequency` may be given.
struct RestoreOptions {
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<Instant> expire_at = {};  // It takes precedence over `ttl`.
  bool replace = false;
  std::optional<std::chrono::seconds> idle_time = {};
  std::optional<int64_t> frequency = {};

  void AppendTo(Words& words) const {
    words.Add(detail::Flag{"REPLACE", replace});
    words.Add(detail::Flag{"ABSTTL", expire_at.has_value()});
    words.Add(detail::Option{"IDLETIME", idle_time});
    words.Add(detail::Option{"FREQ", frequency});
  }
};

// The options of Scan.
struct ScanOptions {
  std::optional<std::string> match = {};  // A glob-style pattern.
  std::optional<int64_t> count = {};      // A hint of how many keys one step examines.
  std::optional<std::string> type = {};   // A name that Type returns, such as "hash".

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"MATCH", match});
    words.Add(detail::Option{"COUNT", count});
    words.Add(detail::Option{"TYPE", type});
  }
};

// The options of Sort. In a pattern, * stands for the element.
struct SortOptions {
  std::optional<std::string> by = {};  // The pattern of the keys that hold the weights.
  std::optional<Limit> limit = {};
  std::vector<std::string> get = {};  // The patterns of the keys to return instead of the elements.
  Order order = Order::kDefault;
  bool alpha = false;  // Compare as strings instead of as numbers.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"BY", by});
    words.Add(detail::Option{"LIMIT", limit});
    words.Add(detail::Repeated{"GET", get});
    words.Add(order);
    words.Add(detail::Flag{"ALPHA", alpha});
  }
};

// The number of copies of the AOF that have been synced.
struct SyncedCopies {
  int64_t local = {};
  int64_t replicas = {};

  bool operator==(const SyncedCopies&) const = default;
};
template <>
struct Answer<SyncedCopies> {
  static bool Read(Reply& reply, SyncedCopies& value) {
    return ReadElements(reply, value.local, value.replicas);
  }
};

// COPY: Copies a key's value and expiration to another key.
inline Command<bool> Copy(Text source, Text destination, const CopyOptions& options = {}) {
  return {Words("COPY", source, destination, options)};
}

// DEL: Deletes keys.
// Returns the number of keys that existed.
inline Command<int64_t> Del(const Texts& keys) { return {Words("DEL", keys)}; }

// DUMP: Returns a key's value in a serialized form that RESTORE reads.
inline Command<std::optional<std::string>> Dump(Text key) { return {Words("DUMP", key)}; }

// EXISTS: Counts how many of the given keys exist; a key given twice counts twice.
inline Command<int64_t> Exists(const Texts& keys) { return {Words("EXISTS", keys)}; }

// EXPIRE: Sets a key's time to live in seconds.
inline Command<bool> Expire(Text key, std::chrono::seconds ttl,
                            ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("EXPIRE", key, ttl, when)};
}

// EXPIREAT: Sets a key's expiration to a Unix time in seconds.
// The time is rounded down to seconds.
inline Command<bool> ExpireAt(Text key, Instant time, ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("EXPIREAT", key, time.unix_seconds(), when)};
}

// EXPIRETIME: Returns the Unix time in seconds at which a key expires.
// Returns a Unix time in seconds, kNoExpiry or kNoSuchKey.
inline Command<int64_t> ExpireTime(Text key) { return {Words("EXPIRETIME", key)}; }

// KEYS: Lists the names of all keys that match a pattern.
inline Command<std::vector<std::string>> Keys(Text pattern) { return {Words("KEYS", pattern)}; }

// MOVE: Moves a key to another database.
inline Command<bool> Move(Text key, int64_t db) { return {Words("MOVE", key, db)}; }

// OBJECT ENCODING: Returns the internal encoding of a key's value.
inline Command<std::optional<std::string>> ObjectEncoding(Text key) {
  return {Words("OBJECT", "ENCODING", key)};
}

// OBJECT FREQ: Returns how often a key is accessed, as a logarithmic counter.
inline Command<std::optional<int64_t>> ObjectFreq(Text key) {
  return {Words("OBJECT", "FREQ", key)};
}

// OBJECT IDLETIME: Returns the number of seconds since a key was last accessed.
inline Command<std::optional<int64_t>> ObjectIdleTime(Text key) {
  return {Words("OBJECT", "IDLETIME", key)};
}

// OBJECT REFCOUNT: Returns the number of references to a key's value.
inline Command<std::optional<int64_t>> ObjectRefCount(Text key) {
  return {Words("OBJECT", "REFCOUNT", key)};
}

// PERSIST: Removes the expiration of a key.
inline Command<bool> Persist(Text key) { return {Words("PERSIST", key)}; }

// PEXPIRE: Sets a key's time to live in milliseconds.
inline Command<bool> PExpire(Text key, std::chrono::milliseconds ttl,
                             ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("PEXPIRE", key, ttl, when)};
}

// PEXPIREAT: Sets a key's expiration to a Unix time in milliseconds.
inline Command<bool> PExpireAt(Text key, Instant time, ExpireWhen when = ExpireWhen::kAlways) {
  return {Words("PEXPIREAT", key, time, when)};
}

// PEXPIRETIME: Returns the Unix time in milliseconds at which a key expires.
// Returns a Unix time in milliseconds, kNoExpiry or kNoSuchKey.
inline Command<int64_t> PExpireTime(Text key) { return {Words("PEXPIRETIME", key)}; }

// PTTL: Returns a key's remaining time to live in milliseconds.
// Returns milliseconds, kNoExpiry or kNoSuchKey.
inline Command<int64_t> PTtl(Text key) { return {Words("PTTL", key)}; }

// RANDOMKEY: Returns the name of a random key.
inline Command<std::optional<std::string>> RandomKey() { return {Words("RANDOMKEY")}; }

// RENAME: Renames a key, replacing any key that has the new name.
inline Command<void> Rename(Text key, Text new_key) { return {Words("RENAME", key, new_key)}; }

// RENAMENX: Renames a key unless a key with the new name exists.
inline Command<bool> RenameNx(Text key, Text new_key) { return {Words("RENAMENX", key, new_key)}; }

// RESTORE: Creates a key from a payload returned by DUMP.
inline Command<void> Restore(Text key, Text dump, const RestoreOptions& options = {}) {
  return {Words("RESTORE", key,
                options.expire_at ? options.expire_at->unix_milliseconds()
                                  : options.ttl.value_or(std::chrono::milliseconds(0)).count(),
                dump, options)};
}

// SCAN: Iterates over the keys of the database with a cursor.
// This is one step. holdfast/scan.h runs the whole iteration.
inline Command<Page<std::string>> Scan(uint64_t cursor, const ScanOptions& options = {}) {
  return {Words("SCAN", cursor, options)};
}

// SORT: Sorts the elements of a list, set or sorted set, and returns or stores them.
// A value is empty if a pattern in `options.get` names a missing key.
inline Command<std::vector<std::optional<std::string>>> Sort(Text key,
                                                             const SortOptions& options = {}) {
  return {Words("SORT", key, options)};
}

// SORT: Sorts the elements of a list, set or sorted set, and returns or stores them.
// Stores the result as a list and returns its length.
inline Command<int64_t> SortStore(Text key, Text destination, const SortOptions& options = {}) {
  return {Words("SORT", key, options, "STORE", destination)};
}

// SORT_RO: Sorts the elements of a list, set or sorted set, and returns them.
inline Command<std::vector<std::optional<std::string>>> SortRo(Text key,
                                                               const SortOptions& options = {}) {
  return {Words("SORT_RO", key, options)};
}

// TOUCH: Updates the access time of the given keys and returns how many of them exist.
inline Command<int64_t> Touch(const Texts& keys) { return {Words("TOUCH", keys)}; }

// TTL: Returns a key's remaining time to live in seconds.
// Returns seconds, kNoExpiry or kNoSuchKey.
inline Command<int64_t> Ttl(Text key) { return {Words("TTL", key)}; }

// TYPE: Returns the type of a key's value.
inline Command<std::string> Type(Text key) { return {Words("TYPE", key)}; }

// UNLINK: Deletes keys; big values are freed in the background.
inline Command<int64_t> Unlink(const Texts& keys) { return {Words("UNLINK", keys)}; }

// WAITAOF: Blocks until the client's writes are synced to the AOF, locally or on replicas.
// A timeout of zero waits indefinitely.
inline Command<SyncedCopies> WaitAof(int64_t local, int64_t replicas,
                                     std::chrono::milliseconds timeout) {
  return {Words("WAITAOF", local, replicas, timeout)};
}

}  // namespace holdfast::cmd
