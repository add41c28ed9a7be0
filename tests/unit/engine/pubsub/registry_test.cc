// Who hears what: channels, patterns, shard channels, and what was published around a subscription.
#include "engine/pubsub/registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/engine/pubsub/hearing_thread.h"

namespace holdfast::pubsub {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class PubSubRegistryTest : public testing::Test {
 protected:
  size_t Publish(const std::string& channel, const std::string& payload, uint64_t position = 0,
                 Kind kind = Kind::kChannel) {
    const size_t promised = registry_.CountReceivers(kind, channel);
    mail::Wakeups wakeups;
    const size_t told = registry_.Publish(kind, channel, payload, position, wakeups);
    EXPECT_EQ(told, promised);
    return told;
  }

  Registry registry_;
  HearingThread thread_{registry_};
  HearingThread other_thread_{registry_};
  Listener a_{thread_};
  Listener b_{thread_};
  Listener c_{other_thread_};
};

TEST_F(PubSubRegistryTest, AMessageIsALetterToEachThread) {
  EXPECT_TRUE(registry_.NobodyListens());
  EXPECT_EQ(Publish("news", "nobody"), 0u);
  for (Listener* listener : {&a_, &b_, &c_}) listener->Subscribe(Kind::kChannel, "news");
  a_.Subscribe(Kind::kChannel, "news");  // twice is once
  EXPECT_EQ(a_.count(Kind::kChannel), 1u);
  EXPECT_EQ(Publish("news", "one", 7), 3u);
  EXPECT_EQ(thread_.mailbox().wakeups, 1);
  thread_.WorkOff();
  EXPECT_THAT(a_.Heard(), ElementsAre("message,news,one"));
  EXPECT_THAT(b_.Heard(), ElementsAre("message,news,one"));
  EXPECT_EQ(b_.log_position, 7u);
  EXPECT_THAT(c_.Heard(), IsEmpty()) << "its thread has not looked";
  other_thread_.WorkOff();
  EXPECT_THAT(c_.Heard(), ElementsAre("message,news,one"));
}

TEST_F(PubSubRegistryTest, PatternsHearEachMatchAndShardChannelsHaveNone) {
  a_.Subscribe(Kind::kChannel, "news.art");
  a_.Subscribe(Kind::kPattern, "news.*");
  a_.Subscribe(Kind::kPattern, "*.art");
  b_.Subscribe(Kind::kShardChannel, "news.art");
  EXPECT_EQ(Publish("news.art", "x"), 3u);
  EXPECT_EQ(Publish("news.art", "y", 0, Kind::kShardChannel), 1u);
  EXPECT_EQ(Publish("weather", "z"), 0u);
  thread_.WorkOff();
  const std::vector<std::string> heard = a_.Heard();
  ASSERT_EQ(heard.size(), 3u);
  EXPECT_EQ(heard[0], "message,news.art,x") << "before the patterns";
  EXPECT_THAT(heard,
              testing::UnorderedElementsAre("message,news.art,x", "pmessage,news.*,news.art,x",
                                            "pmessage,*.art,news.art,x"));
  EXPECT_THAT(b_.Heard(), ElementsAre("smessage,news.art,y"));
}

TEST_F(PubSubRegistryTest, WhoComesHearsNothingOld) {
  a_.Subscribe(Kind::kChannel, "news");
  EXPECT_EQ(Publish("news", "old"), 1u);
  b_.Subscribe(Kind::kChannel, "news");
  EXPECT_EQ(Publish("news", "new"), 2u);
  thread_.WorkOff();
  EXPECT_THAT(a_.Heard(), ElementsAre("message,news,old", "message,news,new"));
  EXPECT_THAT(b_.Heard(), ElementsAre("message,news,new"));
}

TEST_F(PubSubRegistryTest, WhoLeavesHasHeardAllThatWasPromised) {
  a_.Subscribe(Kind::kChannel, "news");
  a_.Subscribe(Kind::kChannel, "sport");
  b_.Subscribe(Kind::kChannel, "news");
  EXPECT_EQ(Publish("sport", "first"), 1u);
  EXPECT_EQ(Publish("news", "second"), 2u);
  a_.Unsubscribe(Kind::kChannel, "news");
  EXPECT_THAT(a_.Heard(), ElementsAre("message,sport,first", "message,news,second"));
  EXPECT_EQ(Publish("news", "third"), 1u);
  EXPECT_EQ(Publish("sport", "fourth"), 1u);
  thread_.WorkOff();
  EXPECT_THAT(a_.Heard(), ElementsAre("message,sport,fourth")) << "nothing twice";
  EXPECT_THAT(b_.Heard(), ElementsAre("message,news,second", "message,news,third"));
  a_.Unsubscribe(Kind::kChannel, "never");
  EXPECT_EQ(a_.total(), 1u);
}

// Thousands of names, and as many messages: to look at these for each name would take seconds.
TEST_F(PubSubRegistryTest, WhoLeavesManyHearsOfThemAtOnce) {
  const std::vector<std::string_view> names = {"news", "sport", "art"};
  for (const std::string_view name : names) a_.Subscribe(Kind::kChannel, name);
  EXPECT_EQ(Publish("sport", "first"), 1u);
  a_.PrepareToLeave(Kind::kChannel, names);
  EXPECT_EQ(Publish("sport", "second"), 0u);
  for (const std::string_view name : names) a_.Unsubscribe(Kind::kChannel, name);
  EXPECT_EQ(thread_.looks, 1);
  EXPECT_EQ(a_.total(), 0u);
  EXPECT_THAT(a_.Heard(), ElementsAre("message,sport,first"));
}

TEST_F(PubSubRegistryTest, WhoEndsIsForgotten) {
  {
    Listener guest(thread_);
    guest.Subscribe(Kind::kChannel, "news");
    guest.Subscribe(Kind::kPattern, "n*");
    a_.Subscribe(Kind::kChannel, "news");
    EXPECT_EQ(Publish("news", "x"), 3u);
  }
  EXPECT_EQ(registry_.Count(Kind::kPattern), 0u);
  EXPECT_EQ(registry_.CountSubscribers(Kind::kChannel, "news"), 1u);
  thread_.WorkOff();
  EXPECT_THAT(a_.Heard(), ElementsAre("message,news,x"));
  EXPECT_THAT(registry_.Names(Kind::kChannel, "n*"), ElementsAre("news"));
  EXPECT_THAT(registry_.Names(Kind::kChannel, "x*"), IsEmpty());
}

// CLIENT KILL, from another thread: its own has not closed it yet.
TEST_F(PubSubRegistryTest, WhoIsDisconnectedIsNotCounted) {
  for (Listener* listener : {&a_, &b_}) listener->Subscribe(Kind::kChannel, "news");
  a_.Subscribe(Kind::kPattern, "n*");
  a_.Uncount();
  EXPECT_EQ(Publish("news", "x"), 1u);
  EXPECT_EQ(registry_.CountSubscribers(Kind::kChannel, "news"), 1u);
  EXPECT_EQ(registry_.Count(Kind::kPattern), 0u);
  a_.Unsubscribe(Kind::kPattern, "n*");
  a_.Subscribe(Kind::kChannel, "last");
  a_.Leave();
  b_.Uncount();
  b_.Leave();
  EXPECT_TRUE(registry_.NobodyListens());
}

TEST_F(PubSubRegistryTest, PublishersWaitForAThreadThatIsBehind) {
  const std::string payload(1 << 20, 'x');
  a_.Subscribe(Kind::kChannel, "news");
  c_.Subscribe(Kind::kPattern, "w*");
  while (!registry_.MustWait(Kind::kChannel, "news")) {
    ASSERT_LT(thread_.mailbox().waiting_bytes(), 2 * Registry::kMostWaitingBytes);
    EXPECT_EQ(Publish("news", payload), 1u);
  }
  EXPECT_FALSE(registry_.MustWait(Kind::kChannel, "weather")) << "its thread is not";
  EXPECT_GT(registry_.TakeGrowth(), int64_t{32} << 20) << "long messages are counted, once";
  thread_.WorkOff();
  EXPECT_FALSE(registry_.MustWait(Kind::kChannel, "news"));
  EXPECT_GE(a_.Heard().size(), 32u);
  EXPECT_LT(registry_.TakeGrowth(), -(int64_t{32} << 20));
  EXPECT_EQ(registry_.TakeGrowth(), 0);
}

TEST(PubSubMessageTextTest, BytesOfAnyKindComeBack) {
  const std::string odd("\r\n$3\r\n\0*", 9);
  const BlockRef text = MessageText(Kind::kPattern, "", odd, std::string(100'000, 'x'));
  EXPECT_THAT(PartsOf(text->view()), ElementsAre("pmessage", "", odd, std::string(100'000, 'x')));
  EXPECT_EQ(MessageText(Kind::kChannel, "", "c", "hi")->view(),
            "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$2\r\nhi\r\n");
}

}  // namespace
}  // namespace holdfast::pubsub
