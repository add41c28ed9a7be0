// The parts of forwarding that need no cluster. tests/cluster/forward_test.py covers the rest.
#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/format/request_parser.h"
#include "server/net/forward/dial_queue.h"
#include "server/net/forward/leader_search.h"
#include "server/net/forward/reply_scanner.h"
#include "server/net/forward/twin_protocol.h"

namespace holdfast::server {
namespace {

using ScannedFrames = std::vector<std::pair<ReplyScanner::Found, std::string>>;

ScannedFrames ScanInPieces(std::string_view bytes, size_t piece) {
  ReplyScanner scanner;
  ScannedFrames frames;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    scanner.Append(bytes.substr(at, piece));
    std::string_view frame;
    for (auto found = scanner.Next(frame); found != ReplyScanner::Found::kNothing;
         found = scanner.Next(frame)) {
      if (found == ReplyScanner::Found::kMalformed) return {{found, ""}};
      frames.emplace_back(found, frame);
    }
  }
  return frames;
}

TEST(ReplyScanner, FindsTheSameFramesHoweverTheBytesArrive) {
  using enum ReplyScanner::Found;
  const ScannedFrames frames = {
      {kReply, "+OK\r\n"},
      {kReply, "-ERR a\rb\r\n"},
      {kReply, "$-1\r\n"},
      {kReply, "*-1\r\n"},
      {kReply, "*0\r\n"},
      {kReply, "$0\r\n\r\n"},
      {kReply, "$8\r\n@1\r\n>1\r\n\r\n"},
      {kPush, ">2\r\n$1\r\na\r\n*1\r\n_\r\n"},
      {kReply, "%2\r\n:1\r\n~2\r\n#t\r\n,1.5\r\n(12\r\n=5\r\ntxt:a\r\n"},
      {kReply, "*2\r\n|1\r\n+key\r\n+value\r\n:1\r\n>1\r\n!1\r\ne\r\n"},
      {kReply, "*3\r\n:1\r\n"},  // A notice ends a reply that lacks elements.
      {kNotice, "@2\r\n$1\r\n2\r\n$0\r\n\r\n"},
      {kReply, ":-7\r\n"}};
  std::string bytes;
  for (const auto& [kind, frame] : frames) bytes += frame;
  for (size_t piece = 1; piece <= bytes.size(); ++piece)
    ASSERT_EQ(ScanInPieces(bytes, piece), frames) << piece;
}

TEST(ReplyScanner, HoldsBackAnIncompleteFrame) {
  ReplyScanner scanner;
  std::string_view frame;
  scanner.Append(":1\r\n*2\r\n:1\r\n$9999999999\r\nab");
  EXPECT_EQ(scanner.Next(frame), ReplyScanner::Found::kReply);
  EXPECT_EQ(scanner.Next(frame), ReplyScanner::Found::kNothing);
  EXPECT_EQ(scanner.pending_bytes(), 23U);
}

TEST(ReplyScanner, HandsOutRepliesInPartsButNoOtherFrames) {
  using enum ReplyScanner::Found;
  const ScannedFrames frames = {{kReply, "*3\r\n$6\r\n@1\r\n>1\r\n>1\r\n:1\r\n$0\r\n\r\n"},
                                {kPush, ">1\r\n$3\r\nabc\r\n"},
                                {kReply, "*3\r\n:1\r\n"},
                                {kNotice, "@1\r\n$2\r\nab\r\n"}};
  std::string bytes;
  for (const auto& [kind, frame] : frames) bytes += frame;
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    ReplyScanner scanner;
    ScannedFrames scanned;
    std::string parts;
    for (size_t at = 0; at < bytes.size(); at += piece) {
      scanner.Append(std::string_view(bytes).substr(at, piece));
      std::string_view rest;
      for (auto found = scanner.Next(rest); found != kNothing; found = scanner.Next(rest)) {
        ASSERT_TRUE(found == kReply || (found != kMalformed && parts.empty())) << piece;
        scanned.emplace_back(found, std::exchange(parts, {}).append(rest));
      }
      parts += scanner.TakePartOfReply();
    }
    ASSERT_EQ(scanned, frames) << piece;
  }
}

TEST(ReplyScanner, RejectsWhatIsNotResp) {
  const ScannedFrames malformed = {{ReplyScanner::Found::kMalformed, ""}};
  for (const std::string_view bytes : {"\r\n", "?1\r\n", "$\r\n", "$-2\r\n", "*1x\r\n", "$1\r\nabc",
                                       "%9223372036854775807\r\n", "*1\r\nOK\r\n"})
    EXPECT_EQ(ScanInPieces(bytes, 1), malformed) << bytes;
}

TEST(TwinProtocol, DecodesWhatItEncodesAndRejectsDamage) {
  const SessionSettings settings{.user = "a\r\nb",
                                 .name = "",
                                 .database = 9,
                                 .protocol = 3,
                                 .no_touch = true,
                                 .no_evict = true};
  const auto notice = DecodeTwinNotice(EncodeTwinNotice(
      {.kind = TwinNotice::Kind::kEnded, .ran = 7, .watching = true, .settings = settings}));
  EXPECT_TRUE(notice && notice->kind == TwinNotice::Kind::kEnded && notice->ran == 7 &&
              notice->watching && !notice->tracking && notice->settings == settings);
  EXPECT_FALSE(DecodeTwinNotice("@1\r\n$1\r\n2\r\n"));

  std::string bytes;
  AppendTwinPreamble(bytes, {.settings = settings, .unanswered = 4, .keeps_watches = true});
  aof::Request request;
  ASSERT_EQ(aof::RequestParser().Parse(bytes, request), aof::RequestParser::Outcome::kComplete);
  const auto preamble = DecodeTwinPreamble(request.args);
  EXPECT_TRUE(preamble && preamble->settings == settings && preamble->unanswered == 4 &&
              preamble->keeps_watches && !preamble->transaction);
  constexpr size_t kProtocol = 4;
  for (const std::string_view wrong : {"1", "4", "-3", "", "3x"}) {
    request.args[kProtocol] = wrong;
    EXPECT_FALSE(DecodeTwinPreamble(request.args)) << wrong;
  }
}

TEST(LeaderSearch, RetriesUntilItsDeadlineAndThenSparesTheRestOfThePipeline) {
  using enum LeaderSearch::Step;
  constexpr int64_t kRetry = LeaderSearch::kRetryNs;
  constexpr int64_t kWaitNs = 10 * kRetry;
  const commands::LeaderView none;
  const commands::LeaderView dead{.id = 1, .term = 1, .address = {}};
  const commands::LeaderView next{.id = 2, .term = 2, .address = {}};
  LeaderSearch search;
  EXPECT_EQ(search.Next(dead, 1, 0, kWaitNs), kTry);
  search.NoteFailure(0);
  EXPECT_EQ(search.Next(dead, 1, 1, kWaitNs), kWait);
  EXPECT_EQ(search.wake_ns(), kRetry);
  EXPECT_EQ(search.Next(dead, 1, kRetry, kWaitNs), kTry);
  search.NoteFailure(kWaitNs);
  EXPECT_EQ(search.Next(dead, 1, kWaitNs, kWaitNs), kGiveUp);
  EXPECT_EQ(search.Next(dead, 1, kWaitNs, kWaitNs), kGiveUp);
  EXPECT_EQ(search.Next(none, 1, kWaitNs, kWaitNs), kGiveUp);
  // A new leader is tried at once, and again when its twin has opened.
  EXPECT_EQ(search.Next(next, 1, kWaitNs, kWaitNs), kTry);
  EXPECT_EQ(search.Next(next, 1, kWaitNs, kWaitNs), kTry);
  EXPECT_EQ(search.Next(none, 1, 2 * kWaitNs, kWaitNs), kGiveUp);
  EXPECT_EQ(search.Next(none, 2, 2 * kWaitNs, kWaitNs), kWait);
  EXPECT_EQ(search.wake_ns(), 3 * kWaitNs);
}

TEST(DialQueue, AdmitsInOrderAndExtendsThePatienceOnlyWhileTwinsOpen) {
  constexpr size_t kMost = DialQueue::kMostAtOnce;
  DialQueue queue;
  std::vector<size_t> dialled;
  std::deque<std::optional<DialQueue::Ticket>> tickets(kMost + 3);
  for (size_t i = 0; i < tickets.size(); ++i)
    tickets[i].emplace(queue, 10, [&dialled, i] { dialled.push_back(i); });
  EXPECT_EQ(dialled.size(), kMost);
  tickets[kMost].reset();  // This client leaves while it waits.
  EXPECT_EQ(dialled.size(), kMost);
  tickets[0].reset();  // This dial fails.
  EXPECT_EQ(dialled.back(), kMost + 1);
  EXPECT_EQ(tickets[kMost + 2].value().since_ns(), 10);
  queue.NoteOpened(20);
  EXPECT_EQ(tickets[kMost + 2].value().since_ns(), 20);
  tickets[1].reset();
  EXPECT_EQ(dialled.back(), kMost + 2);
  queue.NoteOpened(30);
  EXPECT_EQ(tickets[kMost + 2].value().since_ns(), 20);
  EXPECT_EQ(tickets[2].value().since_ns(), 10);
  EXPECT_EQ(dialled.size(), kMost + 2);
}

}  // namespace
}  // namespace holdfast::server
