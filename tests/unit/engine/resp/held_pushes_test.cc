// The order of pushes around a reply that another thread produces.
#include "engine/resp/held_pushes.h"

#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast::server {
namespace {

class HeldPushesTest : public testing::Test {
 protected:
  using Kind = mail::Letter::Kind;
  static constexpr bool kPending = true;
  static constexpr bool kIdle = false;

  HeldPushesTest() { session_.SetProtocol(3); }

  static std::string KeyList(char key) { return std::string("*1\r\n$1\r\n") + key + "\r\n"; }
  static std::string Invalidation(char key) { return ">2\r\n$10\r\ninvalidate\r\n" + KeyList(key); }

  void Publish(std::string_view text, bool pending) {
    if (!pushes_.HoldMessage(text, pending)) queue_.Append(text);
  }
  void Invalidate(Kind kind, char key, bool pending) {
    pushes_.WriteInvalidation({.kind = kind, .text = BlockRef::CopyOf(KeyList(key))}, pending);
  }
  void WriteReply() {
    queue_.Append("+OK\r\n");
    pushes_.Flush();
  }
  std::string TakeOutput() {
    std::string bytes;
    std::array<std::string_view, 1> part;
    while (queue_.Unsent(queue_.end(), part) != 0) {
      bytes += part[0];
      queue_.MarkSent(part[0].size());
    }
    return bytes;
  }

  commands::Session session_;
  OutputQueue queue_;
  HeldPushes pushes_{queue_, session_};
};

TEST_F(HeldPushesTest, NothingIsHeldWithoutAPendingReply) {
  Publish("message", kIdle);
  Invalidate(Kind::kStale, 'a', kIdle);
  Invalidate(Kind::kStaleByItself, 'b', kIdle);
  WriteReply();
  EXPECT_EQ(TakeOutput(), "message" + Invalidation('a') + Invalidation('b') + "+OK\r\n");
}

TEST_F(HeldPushesTest, MessagesFollowThePendingReplyOnce) {
  Publish("first", kPending);
  Publish("second", kPending);
  WriteReply();
  WriteReply();
  EXPECT_EQ(TakeOutput(), "+OK\r\nfirstsecond+OK\r\n");
}

TEST_F(HeldPushesTest, AMessageThatIsNotHeldDoesNotOvertakeHeldOnes) {
  Publish("first", kPending);
  Publish("second", kIdle);
  WriteReply();
  EXPECT_EQ(TakeOutput(), "firstsecond+OK\r\n");
}

TEST_F(HeldPushesTest, MessagesAboveTheLimitPrecedeTheReplyInOrder) {
  const std::string large(HeldPushes::kMaxMessageBytes - 1, 'x');
  Publish(large, kPending);
  Publish("1", kPending);
  EXPECT_EQ(queue_.UnsentBytes(), 0U);
  Publish("2", kPending);
  Publish("3", kPending);
  WriteReply();
  EXPECT_TRUE(TakeOutput() == large + "12+OK\r\n3");
}

TEST_F(HeldPushesTest, AnInvalidationIsRepeatedOnceAfterThePendingReply) {
  Invalidate(Kind::kStale, 'a', kPending);
  WriteReply();
  WriteReply();
  EXPECT_EQ(TakeOutput(), Invalidation('a') + "+OK\r\n" + Invalidation('a') + "+OK\r\n");
}

TEST_F(HeldPushesTest, TheCommandsOwnChangesFollowItsReplyAndTheMessages) {
  Invalidate(Kind::kStaleByItself, 'a', kPending);
  Publish("message", kPending);
  WriteReply();
  EXPECT_EQ(TakeOutput(), "+OK\r\nmessage" + Invalidation('a'));
}

TEST_F(HeldPushesTest, RedirectedInvalidationsAndBrokenRedirectsAreNotHeld) {
  Invalidate(Kind::kStaleOfOther, 'a', kPending);
  pushes_.WriteInvalidation({.kind = Kind::kRedirectBroken, .topic = 7}, kPending);
  WriteReply();
  EXPECT_EQ(TakeOutput(),
            Invalidation('a') + ">2\r\n$21\r\ntracking-redir-broken\r\n:7\r\n+OK\r\n");
}

TEST_F(HeldPushesTest, TooManyInvalidationsBecomeOneForAllKeys) {
  for (size_t i = 0; i < HeldPushes::kMaxInvalidations; ++i)
    Invalidate(Kind::kStaleByItself, 'a', kPending);
  Invalidate(Kind::kStaleByItself, 'b', kPending);
  WriteReply();
  EXPECT_EQ(TakeOutput(), "+OK\r\n>2\r\n$10\r\ninvalidate\r\n_\r\n" + Invalidation('b'));
}

TEST_F(HeldPushesTest, HeldInvalidationsUseTheProtocolAtTheTimeOfTheReply) {
  Invalidate(Kind::kStaleByItself, 'a', kPending);
  session_.SetProtocol(2);
  WriteReply();
  EXPECT_EQ(TakeOutput(), "+OK\r\n");
}

}  // namespace
}  // namespace holdfast::server
