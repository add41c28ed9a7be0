// Typed commands for sorted sets. Each function only builds a Command, which owns its arguments, so
// any thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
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
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// A member of a sorted set and its score.
struct ScoredMember {
  std::string member = {};
  double score = {};

  void AppendTo(Words& words) const {
    words.Add(score);
    words.Add(member);
  }

  bool operator==(const ScoredMember&) const = default;
};
template <>
struct Answer<ScoredMember> {
  static bool Read(Reply& reply, ScoredMember& value) {
    return ReadElements(reply, value.member, value.score);
  }
  static bool ReadPair(Reply& first, Reply& second, ScoredMember& value) {
    return ReadValue(first, value.member) && ReadValue(second, value.score);
  }
};

// Members and the sorted set that they were taken from.
struct PoppedMembers {
  std::string key = {};
  std::vector<ScoredMember> members = {};

  bool operator==(const PoppedMembers&) const = default;
};
template <>
struct Answer<PoppedMembers> {
  static bool Read(Reply& reply, PoppedMembers& value) {
    return ReadElements(reply, value.key, value.members);
  }
};

// An end of a sorted set.
enum class Extreme {
  kMin,
  kMax,
};
inline std::string_view Keyword(Extreme value) {
  constexpr std::string_view kKeywords[] = {"MIN", "MAX"};
  return kKeywords[static_cast<int>(value)];
}

// A member and the sorted set that it was taken from.
struct PoppedMember {
  std::string key = {};
  std::string member = {};
  double score = {};

  bool operator==(const PoppedMember&) const = default;
};
template <>
struct Answer<PoppedMember> {
  static bool Read(Reply& reply, PoppedMember& value) {
    return ReadElements(reply, value.key, value.member, value.score);
  }
};

// The condition for changing the score of a member that exists.
enum class ScoreWhen {
  kAlways,
  kGreater,
  kLess,
};
inline std::string_view Keyword(ScoreWhen value) {
  constexpr std::string_view kKeywords[] = {"", "GT", "LT"};
  return kKeywords[static_cast<int>(value)];
}

// The options of ZAdd.
struct ZAddOptions {
  When when = When::kAlways;
  ScoreWhen score_when = ScoreWhen::kAlways;
  bool count_changed = false;  // The result also counts the members whose score changed.

  void AppendTo(Words& words) const {
    words.Add(when);
    words.Add(score_when);
    words.Add(detail::Flag{"CH", count_changed});
  }
};

// How the scores of a member in several sets are combined.
enum class Aggregate {
  kSum,
  kMin,
  kMax,
  kCount,  // Add up the weights of the sets that have the member.
};
inline std::string_view Keyword(Aggregate value) {
  constexpr std::string_view kKeywords[] = {"SUM", "MIN", "MAX", "COUNT"};
  return kKeywords[static_cast<int>(value)];
}

// The options of a union or an intersection.
struct CombineOptions {
  std::vector<double> weights = {};  // Either no factors, or one for each key.
  Aggregate aggregate = Aggregate::kSum;

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"WEIGHTS", weights});
    words.Add("AGGREGATE");
    words.Add(aggregate);
  }
};

// The options of a range of ranks.
struct RankOptions {
  bool reverse = false;  // Rank 0 has the highest score.

  void AppendTo(Words& words) const { words.Add(detail::Flag{"REV", reverse}); }
};

// The options of a range of scores or members.
struct RangeOptions {
  bool reverse = false;  // The result descends. The bounds are still given as `min`, then `max`.
  std::optional<Limit> limit = {};

  void AppendTo(Words& words) const {
    words.Add(detail::Flag{"REV", reverse});
    words.Add(detail::Option{"LIMIT", limit});
  }
};

// The position of a member, counted from 0, and its score.
struct RankAndScore {
  int64_t rank = {};
  double score = {};

  bool operator==(const RankAndScore&) const = default;
};
template <>
struct Answer<RankAndScore> {
  static bool Read(Reply& reply, RankAndScore& value) {
    return ReadElements(reply, value.rank, value.score);
  }
};

// BZMPOP: Pops members from the first non-empty sorted set. Blocks while all of them are empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<PoppedMembers>> BZMPop(const Texts& keys, Extreme from,
                                                    std::chrono::milliseconds timeout,
                                                    int64_t count = 1) {
  return {Words("BZMPOP", detail::InSeconds{timeout}, detail::Counted{keys}, from, "COUNT", count)};
}

// BZPOPMAX: Pops the member with the highest score from the first non-empty sorted set. Blocks
// while all of them are empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<PoppedMember>> BZPopMax(const Texts& keys,
                                                     std::chrono::milliseconds timeout) {
  return {Words("BZPOPMAX", keys, detail::InSeconds{timeout})};
}

// BZPOPMIN: Pops the member with the lowest score from the first non-empty sorted set. Blocks while
// all of them are empty.
// The result is empty after the timeout. A timeout of zero waits indefinitely.
inline Command<std::optional<PoppedMember>> BZPopMin(const Texts& keys,
                                                     std::chrono::milliseconds timeout) {
  return {Words("BZPOPMIN", keys, detail::InSeconds{timeout})};
}

// ZADD: Adds members to a sorted set, or updates their scores.
// Returns 1 if the member is new.
inline Command<int64_t> ZAdd(Text key, double score, Text member, const ZAddOptions& options = {}) {
  return {Words("ZADD", key, options, score, member)};
}

// ZADD: Adds members to a sorted set, or updates their scores.
// Returns the number of new members.
inline Command<int64_t> ZAdd(Text key, const Items<ScoredMember>& members,
                             const ZAddOptions& options = {}) {
  return {Words("ZADD", key, options, members)};
}

// ZADD: Adds members to a sorted set, or updates their scores.
// Adds to the score. The result is the new score, or empty if a condition failed.
inline Command<std::optional<double>> ZAddIncr(Text key, double increment, Text member,
                                               const ZAddOptions& options = {}) {
  return {Words("ZADD", key, options, "INCR", increment, member)};
}

// ZCARD: Returns the number of members in a sorted set.
inline Command<int64_t> ZCard(Text key) { return {Words("ZCARD", key)}; }

// ZCOUNT: Counts the members whose scores are in a range.
inline Command<int64_t> ZCount(Text key, ScoreBound min, ScoreBound max) {
  return {Words("ZCOUNT", key, min, max)};
}

// ZDIFF: Returns the difference between the first sorted set and the others.
inline Command<std::vector<std::string>> ZDiff(const Texts& keys) {
  return {Words("ZDIFF", detail::Counted{keys})};
}

// ZDIFF: Returns the difference between the first sorted set and the others.
// Returns the members with their scores.
inline Command<std::vector<ScoredMember>> ZDiffWithScores(const Texts& keys) {
  return {Words("ZDIFF", detail::Counted{keys}, "WITHSCORES")};
}

// ZDIFFSTORE: Stores the difference between the first sorted set and the others.
inline Command<int64_t> ZDiffStore(Text destination, const Texts& keys) {
  return {Words("ZDIFFSTORE", destination, detail::Counted{keys})};
}

// ZINCRBY: Increments the score of a member. A missing member counts as 0.
inline Command<double> ZIncrBy(Text key, double increment, Text member) {
  return {Words("ZINCRBY", key, increment, member)};
}

// ZINTER: Returns the intersection of sorted sets.
inline Command<std::vector<std::string>> ZInter(const Texts& keys,
                                                const CombineOptions& options = {}) {
  return {Words("ZINTER", detail::Counted{keys}, options)};
}

// ZINTER: Returns the intersection of sorted sets.
// Returns the members with their scores.
inline Command<std::vector<ScoredMember>> ZInterWithScores(const Texts& keys,
                                                           const CombineOptions& options = {}) {
  return {Words("ZINTER", detail::Counted{keys}, options, "WITHSCORES")};
}

// ZINTERCARD: Counts the members in the intersection of sorted sets.
// Counting stops at `limit`, unless that is 0.
inline Command<int64_t> ZInterCard(const Texts& keys, int64_t limit = 0) {
  return {Words("ZINTERCARD", detail::Counted{keys}, "LIMIT", limit)};
}

// ZINTERSTORE: Stores the intersection of sorted sets.
inline Command<int64_t> ZInterStore(Text destination, const Texts& keys,
                                    const CombineOptions& options = {}) {
  return {Words("ZINTERSTORE", destination, detail::Counted{keys}, options)};
}

// ZLEXCOUNT: Counts the members in a lexicographic range. All members must have the same score.
inline Command<int64_t> ZLexCount(Text key, const LexBound& min, const LexBound& max) {
  return {Words("ZLEXCOUNT", key, min, max)};
}

// ZMPOP: Removes and returns the members with the lowest or highest scores from the first non-empty
// sorted set.
inline Command<std::optional<PoppedMembers>> ZMPop(const Texts& keys, Extreme from,
                                                   int64_t count = 1) {
  return {Words("ZMPOP", detail::Counted{keys}, from, "COUNT", count)};
}

// ZMSCORE: Returns the scores of several members.
inline Command<std::vector<std::optional<double>>> ZMScore(Text key, const Texts& members) {
  return {Words("ZMSCORE", key, members)};
}

// ZPOPMAX: Removes the members with the highest scores, and returns them.
inline Command<std::vector<ScoredMember>> ZPopMax(Text key, int64_t count = 1) {
  return {Words("ZPOPMAX", key, count)};
}

// ZPOPMIN: Removes the members with the lowest scores, and returns them.
inline Command<std::vector<ScoredMember>> ZPopMin(Text key, int64_t count = 1) {
  return {Words("ZPOPMIN", key, count)};
}

// ZRANDMEMBER: Returns random members of a sorted set.
inline Command<std::optional<std::string>> ZRandMember(Text key) {
  return {Words("ZRANDMEMBER", key)};
}

// ZRANDMEMBER: Returns random members of a sorted set.
// A negative count allows repetitions.
inline Command<std::vector<std::string>> ZRandMember(Text key, int64_t count) {
  return {Words("ZRANDMEMBER", key, count)};
}

// ZRANDMEMBER: Returns random members of a sorted set.
// Returns the members with their scores.
inline Command<std::vector<ScoredMember>> ZRandMemberWithScores(Text key, int64_t count) {
  return {Words("ZRANDMEMBER", key, count, "WITHSCORES")};
}

// ZRANGE: Returns the members in a range of ranks or scores, or in a lexicographic range.
// Selects by rank.
inline Command<std::vector<std::string>> ZRange(Text key, int64_t start, int64_t stop,
                                                const RankOptions& options = {}) {
  return {Words("ZRANGE", key, start, stop, options)};
}

// ZRANGE: Returns the members in a range of ranks or scores, or in a lexicographic range.
// Selects by rank, and returns the members with their scores.
inline Command<std::vector<ScoredMember>> ZRangeWithScores(Text key, int64_t start, int64_t stop,
                                                           const RankOptions& options = {}) {
  return {Words("ZRANGE", key, start, stop, options, "WITHSCORES")};
}

// ZRANGE: Returns the members in a range of ranks or scores, or in a lexicographic range.
// Selects by score.
inline Command<std::vector<std::string>> ZRangeByScore(Text key, ScoreBound min, ScoreBound max,
                                                       const RangeOptions& options = {}) {
  return {Words("ZRANGE", key, detail::Bounds{min, max, options.reverse}, "BYSCORE", options)};
}

// ZRANGE: Returns the members in a range of ranks or scores, or in a lexicographic range.
// Selects by score, and returns the members with their scores.
inline Command<std::vector<ScoredMember>> ZRangeByScoreWithScores(
    Text key, ScoreBound min, ScoreBound max, const RangeOptions& options = {}) {
  return {Words("ZRANGE", key, detail::Bounds{min, max, options.reverse}, "BYSCORE", options,
                "WITHSCORES")};
}

// ZRANGE: Returns the members in a range of ranks or scores, or in a lexicographic range.
// Selects by member. All members must have the same score.
inline Command<std::vector<std::string>> ZRangeByLex(Text key, const LexBound& min,
                                                     const LexBound& max,
                                                     const RangeOptions& options = {}) {
  return {Words("ZRANGE", key, detail::Bounds{min, max, options.reverse}, "BYLEX", options)};
}

// ZRANGESTORE: Stores the members in a range of ranks or scores, or in a lexicographic range.
// Selects by rank.
inline Command<int64_t> ZRangeStore(Text destination, Text source, int64_t start, int64_t stop,
                                    const RankOptions& options = {}) {
  return {Words("ZRANGESTORE", destination, source, start, stop, options)};
}

// ZRANGESTORE: Stores the members in a range of ranks or scores, or in a lexicographic range.
// Selects by score.
inline Command<int64_t> ZRangeStoreByScore(Text destination, Text source, ScoreBound min,
                                           ScoreBound max, const RangeOptions& options = {}) {
  return {Words("ZRANGESTORE", destination, source, detail::Bounds{min, max, options.reverse},
                "BYSCORE", options)};
}

// ZRANGESTORE: Stores the members in a range of ranks or scores, or in a lexicographic range.
// Selects by member. All members must have the same score.
inline Command<int64_t> ZRangeStoreByLex(Text destination, Text source, const LexBound& min,
                                         const LexBound& max, const RangeOptions& options = {}) {
  return {Words("ZRANGESTORE", destination, source, detail::Bounds{min, max, options.reverse},
                "BYLEX", options)};
}

// ZRANK: Returns the rank of a member, counted from the lowest score.
inline Command<std::optional<int64_t>> ZRank(Text key, Text member) {
  return {Words("ZRANK", key, member)};
}

// ZRANK: Returns the rank of a member, counted from the lowest score.
// Also returns the score.
inline Command<std::optional<RankAndScore>> ZRankWithScore(Text key, Text member) {
  return {Words("ZRANK", key, member, "WITHSCORE")};
}

// ZREM: Removes members from a sorted set. Removing the last member deletes the key.
inline Command<int64_t> ZRem(Text key, const Texts& members) {
  return {Words("ZREM", key, members)};
}

// ZREMRANGEBYLEX: Removes the members in a lexicographic range. All members must have the same
// score.
inline Command<int64_t> ZRemRangeByLex(Text key, const LexBound& min, const LexBound& max) {
  return {Words("ZREMRANGEBYLEX", key, min, max)};
}

// ZREMRANGEBYRANK: Removes the members in a range of ranks.
inline Command<int64_t> ZRemRangeByRank(Text key, int64_t start, int64_t stop) {
  return {Words("ZREMRANGEBYRANK", key, start, stop)};
}

// ZREMRANGEBYSCORE: Removes the members whose scores are in a range.
inline Command<int64_t> ZRemRangeByScore(Text key, ScoreBound min, ScoreBound max) {
  return {Words("ZREMRANGEBYSCORE", key, min, max)};
}

// ZREVRANK: Returns the rank of a member, counted from the highest score.
inline Command<std::optional<int64_t>> ZRevRank(Text key, Text member) {
  return {Words("ZREVRANK", key, member)};
}

// ZREVRANK: Returns the rank of a member, counted from the highest score.
// Also returns the score.
inline Command<std::optional<RankAndScore>> ZRevRankWithScore(Text key, Text member) {
  return {Words("ZREVRANK", key, member, "WITHSCORE")};
}

// ZSCAN: Iterates over the members of a sorted set with a cursor.
// This is one step. holdfast/scan.h runs the whole iteration.
inline Command<Page<ScoredMember>> ZScan(Text key, uint64_t cursor,
                                         const MatchOptions& options = {}) {
  return {Words("ZSCAN", key, cursor, options)};
}

// ZSCAN: Iterates over the members of a sorted set with a cursor.
// Returns only the members.
inline Command<Page<std::string>> ZScanNoScores(Text key, uint64_t cursor,
                                                const MatchOptions& options = {}) {
  return {Words("ZSCAN", key, cursor, options, "NOSCORES")};
}

// ZSCORE: Returns the score of a member.
inline Command<std::optional<double>> ZScore(Text key, Text member) {
  return {Words("ZSCORE", key, member)};
}

// ZUNION: Returns the union of sorted sets.
inline Command<std::vector<std::string>> ZUnion(const Texts& keys,
                                                const CombineOptions& options = {}) {
  return {Words("ZUNION", detail::Counted{keys}, options)};
}

// ZUNION: Returns the union of sorted sets.
// Returns the members with their scores.
inline Command<std::vector<ScoredMember>> ZUnionWithScores(const Texts& keys,
                                                           const CombineOptions& options = {}) {
  return {Words("ZUNION", detail::Counted{keys}, options, "WITHSCORES")};
}

// ZUNIONSTORE: Stores the union of sorted sets.
inline Command<int64_t> ZUnionStore(Text destination, const Texts& keys,
                                    const CombineOptions& options = {}) {
  return {Words("ZUNIONSTORE", destination, detail::Counted{keys}, options)};
}

}  // namespace holdfast::cmd
