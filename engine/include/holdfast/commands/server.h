// Typed commands for the whole store. Each function only builds a Command, which owns its
// arguments, so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// The time of the store's clock.
struct ServerTime {
  int64_t unix_seconds = {};
  int64_t microseconds = {};  // The part of the current second that has passed.

  bool operator==(const ServerTime&) const = default;
};
template <>
struct Answer<ServerTime> {
  static bool Read(Reply& reply, ServerTime& value) {
    return ReadElements(reply, value.unix_seconds, value.microseconds);
  }
};

// CONFIG GET: Returns the values of parameters.
inline Command<std::map<std::string, std::string>> ConfigGet(const Texts& patterns) {
  return {Words("CONFIG", "GET", patterns)};
}

// CONFIG SET: Changes parameters at run time.
inline Command<void> ConfigSet(const TextPairs& names_and_values) {
  return {Words("CONFIG", "SET", names_and_values)};
}

// DBSIZE: Returns the number of keys in the database.
inline Command<int64_t> DbSize() { return {Words("DBSIZE")}; }

// FLUSHALL: Removes all keys from all databases.
inline Command<void> FlushAll(FlushMode mode = FlushMode::kDefault) {
  return {Words("FLUSHALL", mode)};
}

// FLUSHDB: Removes all keys from the selected database.
inline Command<void> FlushDb(FlushMode mode = FlushMode::kDefault) {
  return {Words("FLUSHDB", mode)};
}

// INFO: Returns information and statistics about the server, in sections.
inline Command<std::string> Info(const Texts& sections = {}) { return {Words("INFO", sections)}; }

// MEMORY USAGE: Returns the number of bytes used by a key and its value.
inline Command<std::optional<int64_t>> MemoryUsage(Text key, std::optional<int64_t> samples = {}) {
  return {Words("MEMORY", "USAGE", key, detail::Option{"SAMPLES", samples})};
}

// SWAPDB: Swaps two databases.
inline Command<void> SwapDb(int64_t db1, int64_t db2) { return {Words("SWAPDB", db1, db2)}; }

// TIME: Returns the time of the server.
inline Command<ServerTime> Time() { return {Words("TIME")}; }

}  // namespace holdfast::cmd
