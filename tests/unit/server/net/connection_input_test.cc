// The growth of a connection's input buffer.
#include "server/net/connection_input.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <span>
#include <string>

namespace holdfast::server {
namespace {

TEST(ConnectionInputTest, TheOptionsAfterALongValueDoNotDoubleTheBuffer) {
  for (const size_t bytes : {100'000U, 3'000'000U}) {
    const std::string sent = fmt::format("*4\r\n$3\r\nSET\r\n$1\r\nk\r\n${}\r\n{}\r\n$2\r\nNX\r\n",
                                         bytes, std::string(bytes, 'v'));
    ConnectionInput input;
    aof::Request request;
    for (size_t at = 0; input.Next(request) == ConnectionInput::Outcome::kIncomplete;) {
      ASSERT_LT(at, sent.size());
      const std::span<char> room = input.MakeRoom();
      const size_t count = sent.copy(room.data(), std::min<size_t>(room.size(), 30'000), at);
      input.Commit(count);
      at += count;
    }
    EXPECT_EQ(input.offset(), sent.size());
    EXPECT_LT(input.capacity(), bytes + 20'000);
  }
}

}  // namespace
}  // namespace holdfast::server
