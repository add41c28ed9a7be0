#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "server/monitor/history.h"
#include "server/monitor/http_message.h"
#include "server/monitor/metric_name.h"
#include "server/monitor/metrics_text.h"

namespace holdfast::monitor {
namespace {

using testing::HasSubstr;
using testing::Not;

std::shared_ptr<Reading> ReadingAt(int64_t seconds, uint64_t commands, uint64_t hits = 0) {
  auto reading = std::make_shared<Reading>();
  reading->monotonic_ms = seconds * 1000;
  reading->sections.push_back({"Stats",
                               {{"total_commands_processed", commands::kEventCounter, commands},
                                {"hot_hits", commands::kEventCounter, hits}}});
  return reading;
}

double Newest(const History& history, std::string_view series) {
  const auto names = History::SeriesNames();
  return history.samples().back().values.at(
      static_cast<size_t>(std::ranges::find(names, series) - names.begin()));
}

TEST(HistoryTest, CountersBecomeRates) {
  History history;
  history.Add(ReadingAt(10, 100));
  EXPECT_TRUE(std::isnan(Newest(history, "total_commands_processed")));
  history.Add(ReadingAt(15, 600));
  EXPECT_EQ(Newest(history, "total_commands_processed"), 100);
  EXPECT_TRUE(std::isnan(Newest(history, "used_memory")));
}

TEST(HistoryTest, ResetLeavesOneGapInEveryRate) {
  History history;
  history.Add(ReadingAt(0, 1000, 1));
  history.Add(ReadingAt(5, 10, 6));
  EXPECT_TRUE(std::isnan(Newest(history, "total_commands_processed")));
  EXPECT_TRUE(std::isnan(Newest(history, "hot_hits")));
  history.Add(ReadingAt(10, 20, 11));
  EXPECT_EQ(Newest(history, "hot_hits"), 1);
}

TEST(HistoryTest, KeepsOneHour) {
  History history;
  for (int64_t second = 0; second < 5000; ++second) history.Add(ReadingAt(second, 0));
  EXPECT_EQ(history.samples().size(), 720U);
  history.Add(ReadingAt(4999 + 3600, 0));
  EXPECT_EQ(history.samples().size(), 2U);
}

TEST(HistoryTest, PercentilesDescribeTheLastInterval) {
  History history;
  const auto before = ReadingAt(0, 0);
  before->log_syncs.buckets[20] = 1000;
  history.Add(before);
  const auto now = ReadingAt(5, 0);
  now->log_syncs.buckets[20] = 1000;
  now->log_syncs.buckets[10] = 10;
  history.Add(now);
  EXPECT_DOUBLE_EQ(Newest(history, "sync_p50_seconds"), 0.75 * Histogram::BoundSeconds(10));
  EXPECT_TRUE(std::isnan(Newest(history, "command_p50_seconds")));
}

TEST(MetricNameTest, EndsWithTheBaseUnit) {
  EXPECT_EQ(MetricName("total_net_input_bytes", commands::kBytesCounter),
            "holdfast_net_input_bytes_total");
  EXPECT_EQ(MetricName("uptime_in_seconds", commands::kSecondsGauge), "holdfast_uptime_seconds");
  EXPECT_EQ(MetricName("server_time_usec", commands::kUnixMicrosecondsGauge),
            "holdfast_server_timestamp_seconds");
  EXPECT_EQ(MetricName("ops_per_sec", commands::kPerSecondGauge), "holdfast_ops_per_second");
  EXPECT_EQ(MetricName("keys_total", commands::kCountGauge), "holdfast_keys_total_value");
  EXPECT_EQ(MetricName("Odd-Name.ms", commands::kMillisecondsGauge), "holdfast_odd_name_seconds");
}

TEST(MetricsTextTest, RecordsHaveLabels) {
  Reading reading;
  reading.sections.push_back({"Advice",
                              {},
                              {{"advice_",
                                "0",
                                {{"policy", commands::kPlainText, "allkeys-lru"},
                                 {"memory_factor", commands::kRatioGauge, 0.5},
                                 {"hit_ratio", commands::kRatioGauge, 0.25}}},
                               {"new_", "a\"\n", {{"size", commands::kBytesGauge, 7}}}}});
  const std::string text = MetricsText(reading);
  EXPECT_THAT(text, HasSubstr(R"(holdfast_advice_hit_ratio{policy="allkeys-lru",)"
                              R"(memory_factor="0.5"} 0.25)"));
  EXPECT_THAT(text, Not(HasSubstr("holdfast_advice_memory_factor")));
  EXPECT_THAT(text, HasSubstr(R"(holdfast_new_size_bytes{id="a\"\\x0a"} 7)"));
}

TEST(HttpMessageTest, RequestMayBeSplitAtAnyByte) {
  const std::string first = "GET /metrics?a=b HTTP/1.1\r\nHost: localhost\r\nA: b\r\n\r\n";
  for (size_t size = 1; size < first.size(); ++size) {
    EXPECT_TRUE(std::holds_alternative<IncompleteRequest>(ParseRequest(first.substr(0, size))))
        << size;
  }
  const Request request = std::get<Request>(ParseRequest(first + "GET /"));
  EXPECT_EQ(request.path, "/metrics");
  EXPECT_EQ(request.size_bytes, first.size());
}

TEST(HttpMessageTest, SizeLimitIsExact) {
  const auto of_size = [](size_t size) {
    std::string request = "GET / HTTP/1.1\r\nA: ";
    request.resize(size - 4, 'a');
    return ParseRequest(request + "\r\n\r\n");
  };
  EXPECT_TRUE(std::holds_alternative<Request>(of_size(kMostRequestBytes)));
  EXPECT_EQ(std::get<Response>(of_size(kMostRequestBytes + 1)).status, HttpStatus::kHeaderTooLarge);
}

// Boost.Beast unfolds a header field into a buffer of 4 KB.
TEST(HttpMessageTest, LongFoldedFieldIsRefused) {
  const std::string request = "GET / HTTP/1.1\r\nA: b\r\n " + std::string(8000, 'c') + "\r\n\r\n";
  EXPECT_EQ(std::get<Response>(ParseRequest(request)).status, HttpStatus::kBadRequest);
}

}  // namespace
}  // namespace holdfast::monitor
