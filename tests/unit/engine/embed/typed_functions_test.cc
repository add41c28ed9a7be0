// Runs every generated function against a store, in RESP2 and in RESP3.
// tests/compat/typed_commands_test.py fails if a function, an option or a keyword is missing here.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "holdfast/commands.h"
#include "tests/unit/engine/embed/typed_fixture.h"

namespace holdfast::cmd::test {

#define HF_SHOW(Struct, ...)                            \
  template <>                                           \
  void ShowStruct(const Struct& v, std::string& text) { \
    ShowFields(text, __VA_ARGS__);                      \
  }
HF_SHOW(LcsMatch, v.in_first, v.in_second, v.length)
HF_SHOW(LcsMatches, v.matches, v.len)
HF_SHOW(BfChunk, v.iterator, v.data)
HF_SHOW(SyncedCopies, v.local, v.replicas)
HF_SHOW(PoppedElement, v.key, v.element)
HF_SHOW(PoppedElements, v.key, v.elements)
HF_SHOW(ScoredMember, v.member, v.score)
HF_SHOW(RankAndScore, v.rank, v.score)
HF_SHOW(PoppedMember, v.key, v.member, v.score)
HF_SHOW(PoppedMembers, v.key, v.members)
HF_SHOW(GeoPosition, v.longitude, v.latitude)
HF_SHOW(GeoMatch, v.member, v.distance, v.hash, v.position)
HF_SHOW(StreamEntry, v.id, v.fields)
HF_SHOW(StreamEntries, v.key, v.entries)
HF_SHOW(ClaimedEntries, v.next_start, v.entries, v.deleted_ids)
HF_SHOW(ClaimedIds, v.next_start, v.ids, v.deleted_ids)
HF_SHOW(PendingSummary, v.count, v.lowest_id, v.highest_id, v.consumers)
HF_SHOW(DeliveredEntry, v.id, v.fields, v.idle_ms, v.earlier_deliveries)
HF_SHOW(DeliveredEntries, v.key, v.entries)
HF_SHOW(PendingEntry, v.id, v.consumer, v.idle_ms, v.deliveries)
HF_SHOW(StreamInfo, v.length, v.last_generated_id, v.max_deleted_entry_id, v.entries_added,
        v.recorded_first_entry_id, v.groups, v.first_entry, v.last_entry)
HF_SHOW(GroupInfo, v.name, v.consumers, v.pending, v.last_delivered_id, v.entries_read, v.lag)
HF_SHOW(ConsumerInfo, v.name, v.pending, v.idle, v.inactive)
HF_SHOW(FunctionInfo, v.name, v.description, v.flags)
HF_SHOW(LibraryInfo, v.library_name, v.engine, v.functions, v.library_code)
HF_SHOW(ServerTime, v.unix_seconds, v.microseconds)
#undef HF_SHOW

namespace {

using namespace std::chrono_literals;

constexpr std::chrono::sys_seconds kClockStart{1'700'000'000s};

class TypedFunctionsTest : public TypedFixture {};
INSTANTIATE_TEST_SUITE_P(Resp, TypedFunctionsTest, testing::Values(2, 3));

TEST_P(TypedFunctionsTest, Strings) {
  Expect(Get("k"), "nil");
  Expect(Set("k", "hello"), "true");
  Expect(Append("k", "!"), "6");
  Expect(SetRange("k", 1, "a"), "6");
  Expect(GetRange("k", 1, -2), "allo");
  Expect(StrLen("k"), "6");
  Expect(GetDel("k"), "hallo!");
  Expect(Incr("n"), "1");
  Expect(IncrBy("n", 10), "11");
  Expect(Decr("n"), "10");
  Expect(DecrBy("n", 3), "7");
  Expect(IncrByFloat("n", 0.1), "7.1");
  Expect(MSet({{"a", "ohmytext"}, {"b", "mynewtext"}}), "done");
  Expect(MSetNx({{"a", "1"}, {"c", "2"}}), "false");
  Expect(MSetNx({{"c", "2"}}), "true");
  Expect(MGet({"c", "k", "a"}), "[2 nil ohmytext]");
  Expect(Lcs("a", "b"), "mytext");
  Expect(LcsLen("a", "b"), "6");
  Expect(LcsIdx("a", "b"), "([(4=7 5=8 4) (2=3 0=1 2)] 6)");
  Expect(LcsIdx("a", "b", 3), "([(4=7 5=8 4)] 6)");
}

TEST_P(TypedFunctionsTest, OptionsOfSetAndGetEx) {
  Expect(Set("k", "1", {.when = When::kPresent}), "false");
  Expect(Set("k", "2", {.ttl = 60s, .when = When::kAbsent}), "true");
  Expect(Set("k", "3", {.when = When::kAbsent}), "false");
  Expect(SetGet("k", "4", {.when = When::kAlways, .keep_ttl = true}), "2");
  Expect(PTtl("k"), "60000");
  Expect(Set("k", "5", {.expire_at = kClockStart + 1'500'900us}), "true");
  Expect(PTtl("k"), "1500");
  Expect(GetEx("k", {.ttl = 7ms}), "GETEX k PX 7", "5");
  Expect(GetEx("k", {.expire_at = kClockStart + 1h}), "GETEX k PXAT 1700003600000", "5");
  Expect(GetEx("k", {.persist = true}), "5");
  EXPECT_TRUE(session_->Run(Ttl("k")) == kNoExpiry);
  EXPECT_TRUE(session_->Run(Ttl("missing")) == kNoSuchKey);
  Expect(SetGet("new", "1"), "nil");
  Expect(Set("k", "6", {.ttl = 1s, .keep_ttl = true}), "ERR syntax error");
  Expect(Set("k", "6", {.ttl = 0s}), "ERR invalid expire time in 'set' command");
}

TEST_P(TypedFunctionsTest, ConditionsOnValues) {
  Expect(MSetEx({{"a", "1"}, {"b", "2"}}, {.ttl = 5s}), "MSETEX 2 a 1 b 2 PX 5000", "true");
  Expect(Digest("a"), "65cd25028f98f158");
  Expect(SetIf("a", "3", ValueCondition::DigestNotEqual("65cd25028f98f158")), "false");
  Expect(SetIf("a", "3", ValueCondition::DigestEqual("65cd25028f98f158")), "true");
  Expect(DelEx("a", ValueCondition::NotEqual("3")), "false");
  Expect(DelEx("a", ValueCondition::Equal("3")), "true");
  Expect(DelIfEq("b", "2"), "true");
}

TEST_P(TypedFunctionsTest, BoundedCounters) {
  Expect(IncrEx("n", 9, {.lower_bound = 0, .upper_bound = 5, .saturate = true}), "5=5");
  Expect(IncrEx("n", 1, {.ttl = 2s, .only_without_expiry = true}), "6=1");
  Expect(PTtl("n"), "2000");
  Expect(IncrExByFloat("n", 2, {.upper_bound = 6.5, .saturate = true, .persist = true}), "6.5=0.5");
  Expect(PTtl("n"), "-1");
}

TEST_P(TypedFunctionsTest, BitmapsAndHyperLogLog) {
  Expect(SetBit("b", 9, true), "false");
  Expect(SetBit("b", 17, true), "false");
  Expect(GetBit("b", 9), "true");
  Expect(BitCount("b"), "2");
  Expect(BitCount("b", 2, 9, BitUnit::kByte), "1");
  Expect(BitCount("b", 0, 8, BitUnit::kBit), "0");
  Expect(BitPos("b", true), "9");
  Expect(BitPos("b", true, 2), "17");
  Expect(BitPos("b", true, 10, 20, BitUnit::kBit), "17");
  Expect(BitOp(BitOperation::kNot, "c", "b"), "BITOP NOT c b", "3");
  Expect(BitOp(BitOperation::kAnd, "d", {"b", "c"}), "BITOP AND d b c", "3");
  Expect(BitOp(BitOperation::kOr, "d", {"b", "c"}), "BITOP OR d b c", "3");
  Expect(BitOp(BitOperation::kXor, "d", {"b", "c"}), "BITOP XOR d b c", "3");
  Expect(BitOp(BitOperation::kDiff, "d", {"b", "c"}), "BITOP DIFF d b c", "3");
  Expect(BitOp(BitOperation::kDiff1, "d", {"b", "c"}), "BITOP DIFF1 d b c", "3");
  Expect(BitOp(BitOperation::kAndOr, "d", {"b", "c"}), "BITOP ANDOR d b c", "3");
  Expect(BitOp(BitOperation::kOne, "d", {"b", "c"}), "BITOP ONE d b c", "3");
  Expect(BitField("f", {BitFieldStep::Set("u8", 8, 250),
                        BitFieldStep::IncrBy("u8", 8, 10, Overflow::kFail),
                        BitFieldStep::IncrBy("u8", 8, 10, Overflow::kSaturate),
                        BitFieldStep::IncrBy("u8", 8, 10, Overflow::kWrap)}),
         "[0 nil 255 9]");
  Expect(BitFieldRo("f", BitFieldStep::Get("u8", 8)), "[9]");
  Expect(PfAdd("p", {"a", "b"}), "true");
  Expect(PfAdd("p", "a"), "false");
  Expect(PfAdd("q", "c"), "true");
  Expect(PfMerge("r", {"p", "q"}), "done");
  Expect(PfCount("r"), "3");
}

TEST_P(TypedFunctionsTest, BloomFilters) {
  Expect(BfReserve("f", 0.25, 9, {.expansion = 3, .paged = true}),
         "BF.RESERVE f 0.25 9 EXPANSION 3 PAGED", "done");
  Expect(BfReserve("g", 0.25, 9, {.non_scaling = true}), "done");
  Expect(BfInfo("g"),
         "[Capacity=9 Expansion rate=nil Number of filters=1 Number of items inserted=0 Size=104]");
  Expect(BfInsert("h", "a", {.no_create = true}), "ERR not found");
  Expect(BfInsert("h", {"a", "a"}, {.capacity = 50, .error_rate = 0.125, .expansion = 4}),
         "BF.INSERT h CAPACITY 50 ERROR 0.125 EXPANSION 4 ITEMS a a", "[true false]");
  Expect(BfInsert("i", "a", {.non_scaling = true, .paged = true}),
         "BF.INSERT i NONSCALING PAGED ITEMS a", "[true]");
  Expect(BfAdd("h", "b"), "true");
  Expect(BfMAdd("h", {"b", "c"}), "[false true]");
  Expect(BfExists("h", "a"), "true");
  Expect(BfMExists("h", {"c", "d"}), "[true false]");
  Expect(BfCard("h"), "3");
  Expect(BfLoadChunk("g", 9, "abcdefgh"), "done");
  Expect(BfScanDump("g", 1), "(9 abcdefgh)");
}

TEST_P(TypedFunctionsTest, Keys) {
  Expect(RandomKey(), "nil");
  Do("SET a 1x");
  Expect(RandomKey(), "a");
  Expect(Type("a"), "string");
  Expect(Copy("a", "b"), "true");
  Expect(Copy("a", "b"), "false");
  Expect(Copy("a", "b", {.db = 2, .replace = true}), "COPY a b DB 2 REPLACE", "true");
  Expect(Exists({"a", "b", "c"}), "2");
  Expect(Touch({"a", "c"}), "1");
  Expect(RenameNx("a", "b"), "false");
  Expect(Rename("b", "c"), "done");
  Expect(Keys("c*"), "[c]");
  Expect(Scan(0, {.match = "c*", .count = 100'000, .type = "string"}),
         "SCAN 0 MATCH c* COUNT 100000 TYPE string", "0:[c]");
  Expect(Move("c", 1), "true");
  Expect(ObjectEncoding("a"), "embstr");
  Expect(ObjectEncoding("c"), "nil");
  Expect(ObjectRefCount("a"), "1");
  Expect(ObjectIdleTime("a"), "0");
  Do("CONFIG SET maxmemory-policy allkeys-lfu");
  Expect(ObjectFreq("a"), Do("OBJECT FREQ a"));
  Expect(Dump("c"), "nil");
  const std::string dump = session_->Run(Dump("a")).value().value();
  Expect(Restore("r", dump), "done");
  Expect(Ttl("r"), "-1");
  Expect(Restore("r", dump, {.ttl = 5s, .replace = true, .frequency = 9}),
         "RESTORE r 5000 " + dump + " REPLACE FREQ 9", "done");
  Expect(Restore("s", dump, {.expire_at = kClockStart + 8s, .idle_time = 3s}),
         "RESTORE s 1700000008000 " + dump + " ABSTTL IDLETIME 3", "done");
  Expect(Del({"r", "missing"}), "1");
  Expect(Unlink("s"), "1");
  Expect(WaitAof(0, 0, 1ms), "WAITAOF 0 0 1", "(0 0)");
}

TEST_P(TypedFunctionsTest, Expiry) {
  Do("SET k v");
  Expect(Expire("k", 1min, ExpireWhen::kPresent), "false");
  Expect(Expire("k", 1min, ExpireWhen::kAbsent), "true");
  Expect(Ttl("k"), "60");
  Expect(PExpire("k", 1500ms, ExpireWhen::kLater), "false");
  Expect(PExpire("k", 1500ms, ExpireWhen::kEarlier), "true");
  Expect(PExpireTime("k"), "1700000001500");
  Expect(ExpireAt("k", kClockStart + 9900ms, ExpireWhen::kAlways), "true");
  Expect(ExpireTime("k"), "1700000009");
  Expect(PExpireAt("k", kClockStart + 9900ms), "true");
  Expect(PTtl("k"), "9900");
  Expect(Persist("k"), "true");
  Expect(Persist("k"), "false");
}

TEST_P(TypedFunctionsTest, Sorting) {
  Do("RPUSH l 2 10 1");
  Do("MSET w1 3 w2 1 w10 2 v2 two");
  Expect(Sort("l"), "[1 2 10]");
  Expect(Sort("l", {.order = Order::kDescending, .alpha = true}), "[2 10 1]");
  Expect(SortRo("l", {.by = "w*", .get = {"#", "v*"}, .order = Order::kDefault}),
         "[2 two 10 nil 1 nil]");
  Expect(SortStore("l", "to", {.limit = Limit{.offset = 1, .count = 5}}), "2");
  Expect(LRange("to", 0, -1), "[2 10]");
}

TEST_P(TypedFunctionsTest, Hashes) {
  Expect(HGetAll("h"), "[]");
  Expect(HSet("h", "a", "1"), "1");
  Expect(HRandField("h"), "a");
  Expect(HRandField("h", -2), "[a a]");
  Expect(HRandFieldWithValues("h", -2), "[a=1 a=1]");
  Expect(HSet("h", {{"a", "2"}, {"b", "xyz"}}), "1");
  Expect(HSetNx("h", "a", "3"), "false");
  Expect(HGet("h", "a"), "2");
  Expect(HMGet("h", {"b", "c"}), "[xyz nil]");
  Expect(HGetAll("h"), "[a=2 b=xyz]");
  Expect(HKeys("h"), "[a b]");
  Expect(HVals("h"), "[2 xyz]");
  Expect(HLen("h"), "2");
  Expect(HStrLen("h", "b"), "3");
  Expect(HExists("h", "b"), "true");
  Expect(HScan("h", 0, {.match = "b", .count = 5}), "HSCAN h 0 MATCH b COUNT 5", "0:[b=xyz]");
  Expect(HScanNoValues("h", 0, {.match = "b"}), "0:[b]");
  Expect(HIncrBy("h", "a", 5), "7");
  Expect(HIncrByFloat("h", "a", 0.5), "7.5");
  Expect(HGetDel("h", {"a", "c"}), "[7.5 nil]");
  Expect(HDel("h", {"a", "b"}), "1");
}

TEST_P(TypedFunctionsTest, ExpiryOfFields) {
  Expect(HSetEx("h", {{"a", "1"}}, {.when = When::kPresent}), "false");
  Expect(HSetEx("h", {{"a", "1"}, {"b", "2"}}, {.ttl = 9s, .fields_when = FieldsWhen::kNoneExist}),
         "true");
  Expect(HSetEx("h", {{"c", "3"}}, {.fields_when = FieldsWhen::kAllExist}), "false");
  Expect(HSetEx("h", {{"a", "4"}}, {.fields_when = FieldsWhen::kAlways, .keep_ttl = true}), "true");
  Expect(HSetEx("h", {{"b", "5"}}, {.expire_at = kClockStart + 4s}), "true");
  Expect(HTtl("h", {"a", "b", "c"}), "[9 4 -2]");
  Expect(HExpire("h", 5s, {"a", "b"}, ExpireWhen::kLater), "[0 1]");
  Expect(HPExpire("h", 1500ms, "a"), "[1]");
  Expect(HPTtl("h", {"a", "b"}), "[1500 5000]");
  Expect(HExpireAt("h", kClockStart + 20s, "a"), "[1]");
  Expect(HPExpireAt("h", kClockStart + 30ms, "b"), "[1]");
  Expect(HExpireTime("h", "a"), "[1700000020]");
  Expect(HPExpireTime("h", "b"), "[1700000000030]");
  Expect(HGetEx("h", {"a", "c"}, {.persist = true}), "[4 nil]");
  Expect(HPersist("h", {"a", "b"}), "[-1 1]");
}

TEST_P(TypedFunctionsTest, Lists) {
  Expect(LPushX("l", "a"), "0");
  Expect(RPushX("l", "a"), "0");
  Expect(LPop("l", 2), "[]");
  Expect(LMPop("l", Side::kLeft), "nil");
  Expect(RPush("l", {"c", "d", "c"}), "3");
  Expect(LPush("l", {"b", "a"}), "5");
  Expect(LInsert("l", Where::kBefore, "d", "x"), "6");
  Expect(LInsert("l", Where::kAfter, "d", "y"), "7");
  Expect(LSet("l", 0, "A"), "done");
  Expect(LRange("l", 0, -1), "[A b c x d y c]");
  Expect(LLen("l"), "7");
  Expect(LIndex("l", -2), "y");
  Expect(LPos("l", "c", {.rank = -1}), "6");
  Expect(LPos("l", "c", {.max_length = 2}), "nil");
  Expect(LPosCount("l", "c", 0), "[2 6]");
  Expect(LRem("l", -1, "c"), "1");
  Expect(LTrim("l", 1, -1), "done");
  Expect(LPop("l"), "b");
  Expect(RPop("l"), "y");
  Expect(LMove("l", "m", Side::kLeft, Side::kRight), "c");
  Expect(RPop("l", 5), "[d x]");
  Do("RPUSH m 1 2 3 4 5 6 7 8 9");
  Expect(LPop("m", 2), "[c 1]");
  Expect(LMPop({"l", "m"}, Side::kRight, 2), "(m [9 8])");
  Expect(BLPop({"l", "m"}, 1500ms), "BLPOP l m 1.5", "(m 2)");
  Expect(BRPop("m", 0s), "BRPOP m 0", "(m 7)");
  Expect(BLMPop({"l", "m"}, Side::kLeft, 1s, 2), "BLMPOP 1 2 l m LEFT COUNT 2", "(m [3 4])");
  Expect(BLMove("m", "l", Side::kRight, Side::kLeft, 1ms), "BLMOVE m l RIGHT LEFT 0.001", "6");
}

TEST_P(TypedFunctionsTest, Sets) {
  Expect(SAdd("s", {"1", "2", "3"}), "3");
  Expect(SAdd("t", {"2", "3"}), "2");
  Expect(SCard("s"), "3");
  Expect(SMembers("s"), "[1 2 3]");
  Expect(SScan("s", 0), "0:[1 2 3]");
  Expect(SIsMember("t", "1"), "false");
  Expect(SMIsMember("t", {"1", "2"}), "[false true]");
  Expect(SDiff({"s", "t"}), "[1]");
  Expect(SInter({"s", "t"}), "[2 3]");
  Expect(SUnion({"s", "t"}), "[1 2 3]");
  Expect(SInterCard({"s", "t"}), "2");
  Expect(SInterCard({"s", "t"}, 1), "1");
  Expect(SUnionStore("u", {"s", "t"}), "3");
  Expect(SInterStore("u", {"s", "t"}), "2");
  Expect(SDiffStore("u", {"s", "t"}), "1");
  Expect(SRandMember("u"), "1");
  Expect(SRandMember("u", -2), "[1 1]");
  Expect(SPop("u"), "1");
  Expect(SMove("t", "u", "2"), "true");
  Expect(SPop("u", 5), "[2]");
  Expect(SRem("s", {"1", "9"}), "1");
}

TEST_P(TypedFunctionsTest, SortedSets) {
  Expect(ZAdd("z", 1.5, "a"), "1");
  Expect(ZRandMember("z"), "a");
  Expect(ZRandMember("z", -2), "[a a]");
  Expect(ZRandMemberWithScores("z", -2), "[(a 1.5) (a 1.5)]");
  Expect(ZAdd("z", {{"b", 2}, {"c", kInfinity}}), "2");
  Expect(ZAdd("z", {{"a", 1}, {"b", 3}}, {.score_when = ScoreWhen::kLess, .count_changed = true}),
         "1");
  Expect(ZAddIncr("z", -1, "b", {.score_when = ScoreWhen::kGreater}), "nil");
  Expect(ZAddIncr("z", 1, "b", {.when = When::kPresent, .score_when = ScoreWhen::kAlways}), "3");
  Expect(ZIncrBy("z", -0.5, "b"), "2.5");
  Expect(ZCard("z"), "3");
  Expect(ZScore("z", "c"), "inf");
  Expect(ZMScore("z", {"a", "x"}), "[1 nil]");
  Expect(ZRank("z", "a"), "0");
  Expect(ZRevRank("z", "a"), "2");
  Expect(ZRankWithScore("z", "b"), "(1 2.5)");
  Expect(ZRevRankWithScore("z", "a"), "(2 1)");
  Expect(ZRankWithScore("z", "x"), "nil");
  Expect(ZScan("z", 0), "0:[(a 1) (b 2.5) (c inf)]");
  Expect(ZScanNoScores("z", 0), "0:[a b c]");
  Expect(ZRem("z", {"c", "x"}), "1");
  Do("ZADD z 3 c 4 d 5 e 6 f 7 g 8 h");
  Expect(ZPopMin("z"), "[(a 1)]");
  Expect(ZPopMax("z", 2), "[(h 8) (g 7)]");
  Expect(ZMPop({"y", "z"}, Extreme::kMin, 2), "(z [(b 2.5) (c 3)])");
  Expect(BZMPop("z", Extreme::kMax, 1s), "(z [(f 6)])");
  Expect(BZPopMax({"y", "z"}, 1s), "(z e 5)");
  Expect(BZPopMin("z", 1s), "(z d 4)");
  Expect(ZMPop("z", Extreme::kMin), "nil");
}

TEST_P(TypedFunctionsTest, RangesOfSortedSets) {
  Do("ZADD z 1 a 2 b 3 c 4 d");
  Expect(ZRange("z", 0, 1), "[a b]");
  Expect(ZRangeWithScores("z", 0, 1, {.reverse = true}), "[(d 4) (c 3)]");
  Expect(ZRangeByScore("z", ScoreBound::Excluding(1), 3), "[b c]");
  Expect(ZRangeByScoreWithScores("z", -kInfinity, 3, {.reverse = true, .limit = Limit{1, 1}}),
         "[(b 2)]");
  Expect(ZCount("z", 2, ScoreBound::Excluding(kInfinity)), "3");
  Expect(ZRangeStore("to", "z", 1, -1), "3");
  Expect(ZRangeStoreByScore("to", "z", 1, 2, {.reverse = true}), "2");
  Expect(ZRemRangeByScore("z", 1, ScoreBound::Excluding(2)), "1");
  Expect(ZRemRangeByRank("z", 0, 1), "2");
  Do("ZADD x 0 a 0 b 0 c 0 d");
  Expect(ZRangeByLex("x", "b", LexBound::Highest()), "[b c d]");
  Expect(ZRangeByLex("x", LexBound::Lowest(), LexBound::Excluding("c"), {.reverse = true}),
         "[b a]");
  Expect(ZLexCount("x", "b", "c"), "2");
  Expect(ZRangeStoreByLex("to", "x", "a", "c", {.limit = Limit{.offset = 1}}), "2");
  Expect(ZRemRangeByLex("x", "a", "c"), "3");
}

TEST_P(TypedFunctionsTest, CombinationsOfSortedSets) {
  Do("ZADD x 1 a 2 b");
  Do("ZADD y 5 b 9 c");
  Expect(ZDiff({"x", "y"}), "[a]");
  Expect(ZDiffWithScores({"y", "x"}), "[(c 9)]");
  Expect(ZDiffStore("to", {"x", "y"}), "1");
  Expect(ZInter({"x", "y"}), "[b]");
  Expect(ZInterWithScores({"x", "y"}, {.aggregate = Aggregate::kMin}), "[(b 2)]");
  Expect(ZInterWithScores({"x", "y"}, {.aggregate = Aggregate::kMax}), "[(b 5)]");
  Expect(ZInterWithScores({"x", "y"}, {.aggregate = Aggregate::kCount}),
         "ZINTER 2 x y AGGREGATE COUNT WITHSCORES", "[(b 2)]");
  Expect(ZInterCard({"x", "x"}, 1), "1");
  Expect(ZInterStore("to", {"x", "y"}), "1");
  Expect(ZUnion({"x", "y"}), "[a b c]");
  Expect(ZUnionWithScores({"x", "y"}, {.weights = {10, 0.5}, .aggregate = Aggregate::kSum}),
         "[(c 4.5) (a 10) (b 22.5)]");
  Expect(ZUnionStore("to", {"x", "y"}), "3");
}

// The places and the figures are those of the examples in the documentation of Redis.
TEST_P(TypedFunctionsTest, Geo) {
  Expect(GeoAdd("g", {{"Palermo", {13.361389, 38.115556}}, {"Catania", {15.087269, 37.502669}}}),
         "2");
  Expect(GeoAdd("g", {{"Rome", {12.5, 42}}}, {.when = When::kPresent, .count_changed = true}),
         "GEOADD g XX CH 12.5 42 Rome", "0");
  Expect(GeoDist("g", "Palermo", "Catania", GeoUnit::kMeters), "166274.1516");
  Expect(GeoDist("g", "Palermo", "Catania", GeoUnit::kMiles), "103.3182");
  Expect(GeoDist("g", "Palermo", "Rome", GeoUnit::kFeet), "GEODIST g Palermo Rome FT", "nil");
  Expect(GeoHash("g", {"Palermo", "Rome"}), "[sqc8b49rny0 nil]");
  Expect(GeoPos("g", {"Palermo", "Rome"}), "[(13.361389338970184 38.1155563954963) nil]");
  const GeoOrigin origin = GeoOrigin::Position({15, 37});
  const GeoArea circle = GeoArea::Radius(200, GeoUnit::kKilometers);
  Expect(GeoSearch("g", origin, circle, {.order = Order::kAscending}), "[Catania Palermo]");
  Expect(GeoSearchWithDetails("g", origin, circle, {.order = Order::kDescending, .count = 1}),
         "[(Palermo 190.4424 3479099956230698 (13.361389338970184 38.1155563954963))]");
  Expect(GeoSearchStore("to", "g", GeoOrigin::Member("Palermo"),
                        GeoArea::Box(5, 6, GeoUnit::kKilometers), {.count = 3, .any = true}),
         "GEOSEARCHSTORE to g FROMMEMBER Palermo BYBOX 5 6 KM COUNT 3 ANY", "1");
  Expect(GeoSearchStoreDist("to", "g", origin, circle), "2");
  Expect(ZRangeByScore("to", 56, 57), "[Catania]");
}

TEST_P(TypedFunctionsTest, Streams) {
  Expect(XAddIfExists("s", {{"a", "1"}}), "nil");
  Expect(XAdd("s", {{"b", "1"}, {"a", "2"}}, {.id = "1-1"}), "1-1");
  Expect(XAddIfExists("s", {{"c", "3"}}, {.id = "2-*"}), "2-0");
  Expect(XAdd("s", {{"d", "4"}}), "1700000000000-0");
  Expect(XLen("s"), "3");
  Expect(XRange("s", "-", "2"), "[(1-1 [b=1 a=2]) (2-0 [c=3])]");
  Expect(XRange("s", "2", "+", 1), "[(2-0 [c=3])]");
  Expect(XRevRange("s", "2", "-", 1), "[(2-0 [c=3])]");
  Expect(XAdd("t", {{"e", "5"}}, {.id = "5-0"}), "5-0");
  Expect(XRead({{"s", "1-1"}, {"t", "0"}}, {.count = 1, .block = 5ms}),
         "XREAD COUNT 1 BLOCK 5 STREAMS s t 1-1 0", "[(s [(2-0 [c=3])]) (t [(5-0 [e=5])])]");
  Expect(XRead({{"s", "$"}}), "[]");
  Expect(XTrim("s", Trim::ApproximateMaxLen(1, 500)), "XTRIM s MAXLEN ~ 1 LIMIT 500", "0");
  Expect(XTrim("s", Trim::ApproximateMinId("2")), "XTRIM s MINID ~ 2", "0");
  Expect(XTrim("s", Trim::MinId("2")), "1");
  Expect(XAdd("s", {{"f", "6"}}, {.trim = Trim::MaxLen(2)}), "1700000000000-1");
  Expect(XDel("s", {"2-0", "1700000000000-0"}), "1");
  Expect(XSetId("t", "9-0", {.entries_added = 7, .max_deleted_id = "3-0"}), "done");
  Expect(XInfoStream("t"), "(1 9-0 3-0 7 5-0 0 (5-0 [e=5]) (5-0 [e=5]))");
}

TEST_P(TypedFunctionsTest, ConsumerGroups) {
  Expect(XGroupCreate("s", "g", "$", {.make_stream = true, .entries_read = 0}),
         "XGROUP CREATE s g $ MKSTREAM ENTRIESREAD 0", "done");
  Expect(XInfoStream("s"), "(0 0-0 0-0 0 0-0 1 nil nil)");
  Expect(XPending("s", "g"), "(0 nil nil [])");
  for (const char* id : {"1-0", "2-0", "3-0", "4-0"}) Do(std::string("XADD s ") + id + " f v");
  Expect(XReadGroup("g", "ann", {{"s", ">"}}, {.count = 3}),
         "[(s [(1-0 [f=v]) (2-0 [f=v]) (3-0 [f=v])])]");
  Expect(XInfoGroups("s"), "[(g 1 3 3-0 3 1)]");
  Expect(XReadGroup("g", "ann", {{"s", ">"}}, {.block = 1s, .no_ack = true}),
         "XREADGROUP GROUP g ann BLOCK 1000 NOACK STREAMS s >", "[(s [(4-0 [f=v])])]");
  Expect(XPending("s", "g"), "(3 1-0 3-0 [ann=3])");
  clock_.SetMs(clock_.NowMs() + 50);
  Expect(XInfoConsumers("s", "g"), "[(ann 3 50 50)]");
  Expect(XClaim("s", "g", "bob", 50ms, "1-0", {.idle = 20ms, .retry_count = 7}), "[(1-0 [f=v])]");
  Expect(XPending("s", "g", "-", "+", 9, {.min_idle = 20ms, .consumer = "bob"}),
         "[(1-0 bob 20 7)]");
  Expect(XClaimJustId("s", "g", "bob", 0s, "4-0",
                      {.time = kClockStart, .force = true, .last_id = "4"}),
         "XCLAIM s g bob 0 4-0 TIME 1700000000000 FORCE LASTID 4 JUSTID", "[4-0]");
  Do("XDEL s 2-0");
  Expect(XReadGroup("g", "ann", {{"s", "0"}}, {.count = 1}), "[(s [(2-0 [])])]");
  Expect(XAutoClaim("s", "g", "cy", 30ms, "0", 2), "(4-0 [(3-0 [f=v])] [2-0])");
  Expect(XAutoClaimJustId("s", "g", "cy", 30ms), "(0-0 [4-0] [])");
  Expect(XAck("s", "g", {"1-0", "2-0"}), "1");
  Expect(XGroupCreateConsumer("s", "g", "dee"), "true");
  Expect(XGroupDelConsumer("s", "g", "cy"), "2");
  Expect(XGroupSetId("s", "g", "1-0", 1), "XGROUP SETID s g 1-0 ENTRIESREAD 1", "done");
  Expect(XGroupDestroy("s", "g"), "true");
}

TEST_P(TypedFunctionsTest, ReleasesAndDeletionsInGroups) {
  for (const char* id : {"1-0", "2-0", "3-0", "4-0"}) Do(std::string("XADD s ") + id + " f v");
  Do("XGROUP CREATE s g 0");
  Do("XREADGROUP GROUP g ann COUNT 3 STREAMS s >");
  Expect(XNack("s", "g", NackMode::kFail, {"2-0", "9-0"}, {.retry_count = 5, .force = true}),
         "XNACK s g FAIL IDS 2 2-0 9-0 RETRYCOUNT 5 FORCE", "1");
  Expect(XReadGroupClaim("g", "bob", 1s, {{"s", ">"}}),
         "XREADGROUP GROUP g bob CLAIM 1000 STREAMS s >",
         "[(s [(2-0 [f=v] 1700000000000 5) (4-0 [f=v] 0 0)])]");
  Expect(XDelEx("s", {"1-0", "2-0"}, References::kAcknowledged), "XDELEX s ACKED IDS 2 1-0 2-0",
         "[2 2]");
  Expect(XAckDel("s", "g", {"1-0", "9-0"}), "XACKDEL s g IDS 2 1-0 9-0", "[1 -1]");
  Expect(XTrim("s", Trim::MaxLen(1), References::kDelete), "XTRIM s MAXLEN 1 DELREF", "2");
  Expect(XPending("s", "g"), "(1 4-0 4-0 [bob=1])");
  Expect(XNack("s", "g", NackMode::kSilent, {"4-0"}), "XNACK s g SILENT IDS 1 4-0", "1");
  Expect(XNack("s", "g", NackMode::kFatal, {"4-0"}), "XNACK s g FATAL IDS 1 4-0", "1");
  Expect(XAdd("s", {{"f", "v"}},
              {.id = "5-0", .trim = Trim::MaxLen(0), .references = References::kAcknowledged}),
         "XADD s ACKED MAXLEN 0 5-0 f v", "5-0");
  Expect(XDelEx("s", {"4-0"}, References::kKeep), "XDELEX s IDS 1 4-0", "[1]");
}

TEST_P(TypedFunctionsTest, Scripts) {
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  Expect(Eval("return {KEYS[2], ARGV[1], #KEYS}", {"a", "b"}, "c"), "reply:b,c,2");
  Expect(EvalRo<int64_t>("return #ARGV", {}, {"a", "b"}), "EVAL_RO return #ARGV 0 a b", "2");
  Expect(ScriptLoad("return 1"), sha);
  Expect(EvalSha<bool>(sha, "k"), "EVALSHA " + sha + " 1 k", "true");
  Expect(EvalShaRo<int64_t>(sha), "EVALSHA_RO " + sha + " 0", "1");
  Expect(ScriptShow(sha), "return 1");
  Expect(ScriptExists({sha, "0"}), "[true false]");
  Expect(ScriptFlush(FlushMode::kSync), "SCRIPT FLUSH SYNC", "done");
  Expect(ScriptKill(), "SCRIPT KILL", Do("SCRIPT KILL"));
  Expect(FunctionKill(), "FUNCTION KILL", Do("FUNCTION KILL"));
  const std::string code =
      "#!lua name=lib\nredis.register_function{function_name='f', flags={'no-writes'}, "
      "description='joins', callback=function(keys, args) return keys[1] .. args[1] end}";
  Expect(FunctionLoad(code), "lib");
  Expect(FunctionLoad(code, {.replace = true}), "lib");
  Expect(FCall<std::string>("f", "a", "b"), "FCALL f 1 a b", "ab");
  Expect(FCallRo<std::string>("f", "c", "d"), "FCALL_RO f 1 c d", "cd");
  Expect(FunctionList(), "[(lib LUA [(f joins [no-writes])] nil)]");
  Expect(FunctionList({.with_code = true}), "[(lib LUA [(f joins [no-writes])] " + code + ")]");
  Expect(FunctionList({.library_name = "other*"}), "[]");
  const std::string dump = session_->Run(FunctionDump()).value();
  Expect(FunctionRestore(dump, RestorePolicy::kAppend), "ERR Library lib already exists");
  Expect(FunctionRestore(dump, RestorePolicy::kReplace), "FUNCTION RESTORE " + dump + " REPLACE",
         "done");
  Expect(FunctionRestore(dump, RestorePolicy::kFlush), "FUNCTION RESTORE " + dump + " FLUSH",
         "done");
  Expect(FunctionDelete("lib"), "done");
  Expect(FunctionFlush(FlushMode::kAsync), "FUNCTION FLUSH ASYNC", "done");
}

TEST_P(TypedFunctionsTest, JsonValues) {
  const bool resp3 = GetParam() == 3;
  Expect(JsonSet("d", "$", R"({"n":2,"s":"a","t":true})"), "true");
  Expect(JsonSet("d", "$.n", "3", {.when = When::kAbsent}), "false");
  Expect(JsonNumIncrBy("d", "$.n", "1"), resp3 ? "reply:3" : "reply:[3]");
  Expect(JsonNumMultBy("d", "$.n", "2"), resp3 ? "reply:6" : "reply:[6]");
  Expect(JsonNumPowBy("d", "$.n", "2"), resp3 ? "reply:36" : "reply:[36]");
  Expect(JsonStrAppend("d", "$.*", R"("b")"), "[nil 2 nil]");
  Expect(JsonStrLen("d", "$.s"), "[2]");
  Expect(JsonToggle("d", "$.*"), "[nil nil false]");
  Expect(JsonType("d", "$.n"), "reply:integer");
  Expect(JsonResp("d", "$.s"), "reply:ab");
  Expect(JsonObjKeys("d", "$"), "[[n s t]]");
  Expect(JsonMerge("d", "$", R"({"s":null})"), "true");
  Expect(JsonDel("d", "$.t"), "1");
  Expect(JsonObjLen("d", "$"), "[1]");
  Expect(JsonGet("d", ".", {.indent = ">", .newline = "/", .space = "_"}), R"({/>"n":_36/})");
  Expect(JsonClear("d", "$.n"), "1");
  Expect(JsonMSet({{"a", "$", "1"}, {"b", "$", "2"}}), "done");
  Expect(JsonMGet({"a", "none", "b"}, "$"), "[[1] nil [2]]");
}

TEST_P(TypedFunctionsTest, JsonArrays) {
  for (const auto& [precision, element] : {std::pair{JsonPrecision::kBf16, "0.10009765625"},
                                           {JsonPrecision::kFp16, "0.0999755859375"},
                                           {JsonPrecision::kFp32, "0.10000000149011612"},
                                           {JsonPrecision::kFp64, "0.1"}}) {
    Expect(JsonSet("d", "$", "[0.1]", {.precision = precision}), "true");
    Expect(JsonGet("d", "[0]"), element);
  }
  Expect(JsonArrAppend("d", "$", {"1", "2"}), "[3]");
  Expect(JsonArrInsert("d", "$", 1, "null"), "[4]");
  Expect(JsonArrIndex("d", "$", "1"), "[2]");
  Expect(JsonArrPop("d", "$"), "[2]");
  Expect(JsonArrTrim("d", "$", 1, -1), "[2]");
  Expect(JsonArrLen("d", "$"), "[2]");
}

TEST_P(TypedFunctionsTest, PubSub) {
  const auto listener = db_->NewSession();
  listener->Execute({"SUBSCRIBE", "news"});
  listener->Execute({"PSUBSCRIBE", "n*"});
  listener->Execute({"SSUBSCRIBE", "shard"});
  Expect(Publish("news", "hello"), "2");
  Expect(SPublish("shard", "hello"), "1");
  Expect(PubSubChannels(), "[news]");
  Expect(PubSubShardChannels("s*"), "[shard]");
  Expect(PubSubNumPat(), "1");
  Expect(PubSubNumSub({"news", "other"}), "[news=1 other=0]");
  Expect(PubSubShardNumSub("shard"), "[shard=1]");
}

TEST_P(TypedFunctionsTest, SessionAndStore) {
  Expect(Ping(), "PONG");
  Expect(Echo("QUEUED"), "QUEUED");
  Expect(Time(), "(1700000000 0)");
  Expect(Watch({"a", "b"}), "WATCH a b", "done");
  Expect(Unwatch(), "UNWATCH", "done");
  Do("SET k v");
  Expect(MemoryUsage("k", 3), "MEMORY USAGE k SAMPLES 3", Do("MEMORY USAGE k"));
  Expect(Info("keyspace"), Do("INFO keyspace"));
  Expect(SwapDb(0, 1), "done");
  Expect(DbSize(), "0");
  Expect(FlushDb(FlushMode::kDefault), "FLUSHDB", "done");
  Expect(Select(1), "done");
  Expect(DbSize(), "1");
  Expect(FlushAll(), "done");
  Expect(DbSize(), "0");
  Expect(ConfigSet({{"hash-max-listpack-entries", "7"}}), "done");
  Expect(ConfigGet("hash-max-listpack-entries"), "[hash-max-listpack-entries=7]");
  Do("ACL SETUSER ann on >secret +acl");
  Expect(Auth("ann", "secret"), "done");
  EXPECT_EQ(Do("ACL WHOAMI"), "ann");
}

}  // namespace
}  // namespace holdfast::cmd::test
