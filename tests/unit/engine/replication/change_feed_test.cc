// The replication stream that a store sends: its form, its backlog and its limits.
#include "engine/core/change_feed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "aof/read/log_batch.h"
#include "engine/execution/state/group_buffer.h"
#include "engine/support/request_text.h"
#include "engine/system_clock.h"

namespace holdfast {
namespace {

using CommandWords = std::vector<std::string_view>;

std::string Encoded(std::initializer_list<CommandWords> commands) {
  std::string bytes;
  for (const CommandWords& command : commands) AppendRequest(bytes, command);
  return bytes;
}

class ChangeFeedTest : public testing::Test {
 protected:
  static constexpr uint64_t kReader = 1;
  static constexpr uint64_t kOther = 2;

  void Configure(std::string_view name, std::string_view value) {
    const config::Setting setting[] = {{name, value}};
    ASSERT_TRUE(config_.Set(setting));
  }
  GroupBuffer& Group() {
    group_.set_for_replicas();
    return group_;
  }
  void Commit(uint64_t log_position = 0) {
    group_.AppendTo(feed_, log_position);
    group_.Clear();
  }
  void Write(const CommandWords& command, int database = 0) {
    Group().Record(database, command);
    Commit();
  }
  // Returns all that the reader has not read, or why it was cut off.
  std::string ReadAll(uint64_t reader = kReader) {
    const auto piece = feed_.Read(reader, SIZE_MAX);
    if (!piece) return piece.error().message;
    return piece->bytes ? std::string(piece->bytes->view()) : "";
  }
  bool Resume(const std::string& id, uint64_t offset, uint8_t features = 0) {
    return !feed_.Resume(kOther, features, {id, static_cast<int64_t>(offset) + 1}).empty();
  }

  config::Config config_;
  LogHandle log_;
  SystemRandom random_;
  ChangeFeed feed_{config_, log_, random_};
  GroupBuffer group_;
};

TEST_F(ChangeFeedTest, GroupsHaveTheFormThatRedisSends) {
  Write({"SET", "before", "1"});
  EXPECT_FALSE(log_.feeds_replicas());
  feed_.Attach(kReader, 0);
  EXPECT_TRUE(log_.feeds_replicas());
  Write({"SET", "a", "1"}, 9);
  Write({"SET", "b", "2"}, 9);
  EXPECT_EQ(ReadAll(), Encoded({{"SELECT", "9"}, {"SET", "a", "1"}, {"SET", "b", "2"}}));

  Group().RecordBefore(9, CommandWords{"DEL", "expired"});
  Group().RecordForReplicas(CommandWords{"publish", "c", "m"});
  Group().Record(0, CommandWords{"INCR", "n"});
  Group().Record(3, CommandWords{"INCR", "m"});
  Commit();
  Write({"DEL", "m"}, 3);
  EXPECT_EQ(ReadAll(), Encoded({{"MULTI"},
                                {"DEL", "expired"},
                                {"SELECT", "0"},
                                {"INCR", "n"},
                                {"SELECT", "3"},
                                {"INCR", "m"},
                                {"publish", "c", "m"},
                                {"EXEC"},
                                {"DEL", "m"}}));
}

TEST_F(ChangeFeedTest, BytesWaitForTheLogAndAcknowledgementsAreRequestedOnce) {
  feed_.Attach(kReader, 0);
  Group().Record(0, CommandWords{"DEL", "k"});
  Commit(77);
  const uint64_t changes_end = feed_.Figures().offset;
  EXPECT_EQ(feed_.Read(kReader, SIZE_MAX)->log_position, 77U);
  feed_.AppendAckRequest(/*wants_sync=*/false);
  feed_.AppendAckRequest(/*wants_sync=*/false);
  EXPECT_EQ(ReadAll(), Encoded({{"REPLCONF", "GETACK", "*"}}));
  EXPECT_EQ(feed_.ChangesEnd(), changes_end);
}

TEST_F(ChangeFeedTest, WhatAReplicaHasNotReadIsFreedWhenItLeaves) {
  Configure("repl-backlog-size", "100000");
  const PrimaryPosition start = feed_.Attach(kReader, 0);
  Write({"SET", "k", std::string(1'000'000, 'v')});
  EXPECT_GE(feed_.Figures().memory_bytes, 1'000'000U);
  feed_.Detach(kReader);
  EXPECT_LT(feed_.Figures().memory_bytes, 200'000U);
  EXPECT_FALSE(Resume(start.id, start.offset));
  ASSERT_TRUE(Resume(start.id, feed_.Figures().offset));
  Write({"DEL", "k"});
  EXPECT_EQ(ReadAll(kOther), Encoded({{"DEL", "k"}}));
}

TEST_F(ChangeFeedTest, AReplicaResumesInsideTheBacklogOnly) {
  Configure("repl-backlog-size", "100000");
  const PrimaryPosition start = feed_.Attach(kReader, 0);
  const std::string value(1000, 'v');
  std::string all;
  for (int i = 0; i < 300; ++i) {
    Write({"SET", std::to_string(i), value});
    all += ReadAll();
  }
  const uint64_t end = start.offset + all.size();
  EXPECT_EQ(feed_.Figures().offset, end);
  EXPECT_LT(feed_.Figures().memory_bytes, 140'000U);
  EXPECT_FALSE(Resume(start.id, start.offset));
  EXPECT_FALSE(Resume(start.id, end + 1));
  EXPECT_FALSE(Resume(std::string(40, '0'), end));
  ASSERT_TRUE(Resume(start.id, end - 100'000));
  EXPECT_EQ(ReadAll(kOther), all.substr(all.size() - 100'000));

  feed_.Reset("the end");
  EXPECT_EQ(ReadAll(), "the end");
  EXPECT_NE(feed_.Attach(kReader, 0).id, start.id);
  EXPECT_FALSE(Resume(start.id, end));
}

TEST_F(ChangeFeedTest, OnlyTheReaderThatFallsBehindIsCutOff) {
  Configure("repl-backlog-size", "16384");
  Configure("client-output-buffer-limit", "replica 200000 0 0");
  feed_.Attach(kReader, 0);
  feed_.Attach(kOther, 0);
  const std::string value(10'000, 'v');
  for (int i = 0; i < 30; ++i) {
    Write({"SET", "k", value});
    ASSERT_THAT(ReadAll(), testing::EndsWith(value + "\r\n"));
  }
  EXPECT_THAT(ReadAll(kOther), testing::HasSubstr("hard limit"));
  EXPECT_LT(feed_.Figures().memory_bytes, 70'000U);
}

TEST_F(ChangeFeedTest, AReplicaNeverGetsACommandThatItMayLack) {
  const PrimaryPosition start = feed_.Attach(kReader, 0);
  Write({"HPEXPIREAT", "h", "5", "FIELDS", "1", "f"});
  EXPECT_THAT(ReadAll(), testing::HasSubstr("repl-field-expiry"));
  EXPECT_FALSE(Resume(start.id, start.offset));
  ASSERT_TRUE(Resume(start.id, start.offset, kFieldExpiry));
  EXPECT_THAT(ReadAll(kOther), testing::HasSubstr("HPEXPIREAT"));
  Write({"HPEXPIREAT", "h", "70368744177664", "FIELDS", "1", "f"});
  EXPECT_THAT(ReadAll(kOther), testing::HasSubstr("later than Redis allows"));
}

TEST_F(ChangeFeedTest, AReplicaKeepsOnlyItsPrimarysBytes) {
  const PrimaryPosition position{.id = std::string(40, 'a'), .offset = 100, .database = 3};
  const std::string bytes = Encoded({{"INCR", "n"}});
  feed_.Follow(position);
  EXPECT_EQ(feed_.Attach(kReader, 0, position), position);
  Write({"SET", "own", "1"});
  feed_.AppendPing();
  feed_.Relay(bytes, {}, 0);
  EXPECT_EQ(ReadAll(), bytes);
  EXPECT_EQ(feed_.OwnPosition(), PrimaryPosition{});

  // The data may be ahead of the backlog for a moment.
  feed_.Attach(kOther, 0, {.id = position.id, .offset = position.offset + 2 * bytes.size()});
  EXPECT_EQ(ReadAll(kOther), "");
  feed_.Relay(bytes + bytes, {}, 0);
  EXPECT_EQ(ReadAll(kOther), bytes);
  feed_.Attach(kOther, 0, {});
  EXPECT_THAT(ReadAll(kOther), testing::HasSubstr("changing its primary"));
}

TEST_F(ChangeFeedTest, APromotionAcceptsThePreviousIdOnlyUpToItsEnd) {
  const std::string previous(40, 'a');
  const std::string bytes = Encoded({{"INCR", "n"}});
  feed_.Follow({.id = previous, .offset = 100, .database = 3});
  feed_.Relay(bytes, {}, 0);
  ASSERT_TRUE(Resume(previous, 100));
  feed_.Promote();
  EXPECT_THAT(ReadAll(kOther), testing::HasSubstr("new ID"));
  Write({"DEL", "n"}, 3);
  const uint64_t end = 100 + bytes.size();
  EXPECT_FALSE(Resume(previous, end + 1));
  EXPECT_FALSE(Resume("", end));
  ASSERT_TRUE(Resume(previous, end));
  ASSERT_TRUE(Resume(previous, 100));
  EXPECT_EQ(ReadAll(kOther), bytes + Encoded({{"SELECT", "3"}, {"DEL", "n"}}));

  const PrimaryPosition own = feed_.Demote();
  EXPECT_NE(own.id, previous);
  EXPECT_EQ(own.offset, feed_.Figures().offset);
  EXPECT_EQ(own.database, 3U);
  feed_.Follow({.id = std::string(40, 'b'), .offset = 5});
  EXPECT_FALSE(Resume(own.id, own.offset));
  EXPECT_FALSE(Resume(previous, 5));
}

TEST_F(ChangeFeedTest, ARenamedCommandHasTheNameThatTheReplicasKnow) {
  feed_.AddName("del", "drop");
  const PrimaryPosition start = feed_.Attach(kReader, kOriginalNames);
  Write({"DEL", "k"});
  EXPECT_EQ(ReadAll(), Encoded({{"SELECT", "0"}, {"DEL", "k"}}));
  EXPECT_FALSE(Resume(start.id, start.offset));
  ASSERT_TRUE(Resume(start.id, feed_.Figures().offset));

  const std::string lookalike = Encoded({{"DEL", "k"}});
  const BlockRef blocks[] = {BlockRef::CopyOf(lookalike)};
  Group().set_blocks(blocks);
  Group().Record(0, CommandWords{"SET", "del", blocks[0]->view(), "GET"});
  Group().Record(0, CommandWords{"DEL", "del"});
  Commit();
  EXPECT_EQ(ReadAll(kOther),
            Encoded({{"MULTI"}, {"SET", "del", lookalike, "GET"}, {"drop", "del"}, {"EXEC"}}));
}

}  // namespace
}  // namespace holdfast
