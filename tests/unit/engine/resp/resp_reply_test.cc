// Replies as bytes.
#include "engine/resp/resp_reply.h"

#include <gtest/gtest.h>

#include <array>
#include <cmath>
#include <string>

#include "tests/unit/engine/commands/comma_locale.h"

namespace holdfast::server {
namespace {

std::string DoubleText(double value, int protocol) {
  OutputQueue queue;
  commands::Session session;
  session.SetProtocol(protocol);
  RespReply(queue, session).Double(value);
  return queue.text();
}

TEST(RespReplyTest, DoublesAreTheSameInAnyLocale) {
  const CommaLocale locale;
  ASSERT_TRUE(locale.chosen());
  EXPECT_EQ(DoubleText(0.5, 3), ",0.5\r\n");
  EXPECT_EQ(DoubleText(0.1, 2), "$3\r\n0.1\r\n");
  EXPECT_EQ(DoubleText(-1e300, 3), ",-1e+300\r\n");
  EXPECT_EQ(DoubleText(3, 3), ",3\r\n");
  EXPECT_EQ(DoubleText(-INFINITY, 3), ",-inf\r\n");
}

TEST(RespReplyTest, DoublesAreWrittenAsRedis72Does) {
  const std::pair<double, std::string_view> texts[] = {
      {-0.0, "-0"},
      {1e17, "100000000000000000"},
      {-0x1p62, "-4611686018427387904"},
      {5e18, "5e+18"},
      {1.2345678901234567e19, "12345678901234567000"},
      {1e21, "1e+21"},
      {0.00001, "0.00001"},
      {1.5e-7, "1.5e-7"},
      {1.234e-6, "1.234e-6"},
      {0.00123456789, "0.00123456789"},
      {-123.456789012345, "-123.456789012345"},
      {123456.7890123, "1.234567890123e+5"},
      {1.7976931348623157e308, "1.7976931348623157e+308"},
      {5e-324, "5e-324"},
  };
  for (const auto& [value, text] : texts)
    EXPECT_EQ(DoubleText(value, 3), "," + std::string(text) + "\r\n");
}

// What another thread has made is the same bytes, and the same errors.
TEST(RespReplyTest, ARecordedReplyIsTakenOverAsItIs) {
  const auto make = [](ReplySink& reply) {
    reply.Array(20'002);
    reply.Error("WRONGTYPE no");
    for (int i = 0; i < 20'000; ++i) reply.BulkString("some text");
    reply.Null();
  };
  OutputQueue direct;
  commands::Session session;
  session.SetProtocol(3);
  RespReply wanted(direct, session);
  make(wanted);
  OutputQueue queue;
  RespReply reply(queue, session);
  reply.Integer(1);
  const auto recording = reply.NewRecording();
  make(recording->sink());
  recording->ReplayTo(reply);
  reply.Integer(2);
  const auto text = [](const OutputQueue& of) {
    std::array<std::string_view, 64> parts;
    std::string bytes;
    for (size_t i = 0, count = of.Unsent(of.end(), parts); i < count; ++i) bytes += parts[i];
    return bytes;
  };
  EXPECT_EQ(text(queue), ":1\r\n" + text(direct) + ":2\r\n");
  EXPECT_EQ(reply.errors(), 1U);
  EXPECT_EQ(reply.error_code(), "WRONGTYPE");
}

TEST(RespReplyTest, DecimalsAreWrittenAsTheCommandHasThem) {
  OutputQueue queue;
  commands::Session session;
  RespReply(queue, session).Decimal(0.1, "0.10000000000000001");
  session.SetProtocol(3);
  RespReply(queue, session).Decimal(0.1, "0.10000000000000001");
  EXPECT_EQ(queue.text(), "$19\r\n0.10000000000000001\r\n,0.10000000000000001\r\n");
}

}  // namespace
}  // namespace holdfast::server
