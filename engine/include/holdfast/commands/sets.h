// Typed commands for sets. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// SADD: Adds members to a set and returns the number of new members.
// Returns the number of new members.
inline Command<int64_t> SAdd(Text key, const Texts& members) {
  return {Words("SADD", key, members)};
}

// SCARD: Returns the number of members in a set.
inline Command<int64_t> SCard(Text key) { return {Words("SCARD", key)}; }

// SDIFF: Returns the difference between the first set and the other sets.
inline Command<std::vector<std::string>> SDiff(const Texts& keys) { return {Words("SDIFF", keys)}; }

// SDIFFSTORE: Stores the difference between the first set and the other sets.
inline Command<int64_t> SDiffStore(Text destination, const Texts& keys) {
  return {Words("SDIFFSTORE", destination, keys)};
}

// SINTER: Returns the intersection of sets.
inline Command<std::vector<std::string>> SInter(const Texts& keys) {
  return {Words("SINTER", keys)};
}

// SINTERCARD: Returns the number of members in the intersection of sets.
// Counting stops at `limit`, unless that is 0.
inline Command<int64_t> SInterCard(const Texts& keys, int64_t limit = 0) {
  return {Words("SINTERCARD", detail::Counted{keys}, "LIMIT", limit)};
}

// SINTERSTORE: Stores the intersection of sets.
inline Command<int64_t> SInterStore(Text destination, const Texts& keys) {
  return {Words("SINTERSTORE", destination, keys)};
}

// SISMEMBER: Returns whether a set has a member.
inline Command<bool> SIsMember(Text key, Text member) { return {Words("SISMEMBER", key, member)}; }

// SMEMBERS: Returns all members of a set.
inline Command<std::vector<std::string>> SMembers(Text key) { return {Words("SMEMBERS", key)}; }

// SMISMEMBER: Returns whether each of the given members is in a set.
inline Command<std::vector<bool>> SMIsMember(Text key, const Texts& members) {
  return {Words("SMISMEMBER", key, members)};
}

// SMOVE: Moves a member from one set to another.
inline Command<bool> SMove(Text source, Text destination, Text member) {
  return {Words("SMOVE", source, destination, member)};
}

// SPOP: Removes and returns random members of a set. Removing the last member deletes the key.
inline Command<std::optional<std::string>> SPop(Text key) { return {Words("SPOP", key)}; }

// SPOP: Removes and returns random members of a set. Removing the last member deletes the key.
// Takes up to `count` members.
inline Command<std::vector<std::string>> SPop(Text key, int64_t count) {
  return {Words("SPOP", key, count)};
}

// SRANDMEMBER: Returns random members of a set.
inline Command<std::optional<std::string>> SRandMember(Text key) {
  return {Words("SRANDMEMBER", key)};
}

// SRANDMEMBER: Returns random members of a set.
// A negative count allows repetitions.
inline Command<std::vector<std::string>> SRandMember(Text key, int64_t count) {
  return {Words("SRANDMEMBER", key, count)};
}

// SREM: Removes members from a set. Removing the last member deletes the key.
inline Command<int64_t> SRem(Text key, const Texts& members) {
  return {Words("SREM", key, members)};
}

// SSCAN: Iterates over the members of a set with a cursor.
// This is one step. holdfast/scan.h runs the whole iteration.
inline Command<Page<std::string>> SScan(Text key, uint64_t cursor,
                                        const MatchOptions& options = {}) {
  return {Words("SSCAN", key, cursor, options)};
}

// SUNION: Returns the union of sets.
inline Command<std::vector<std::string>> SUnion(const Texts& keys) {
  return {Words("SUNION", keys)};
}

// SUNIONSTORE: Stores the union of sets.
inline Command<int64_t> SUnionStore(Text destination, const Texts& keys) {
  return {Words("SUNIONSTORE", destination, keys)};
}

}  // namespace holdfast::cmd
