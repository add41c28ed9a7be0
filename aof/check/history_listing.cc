#include "aof/check/history_listing.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "aof/check/check_report.h"
#include "aof/check/history_scan.h"
#include "aof/check/moving_log.h"
#include "aof/check/time_text.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

// Prints the events with what --at needs to undo each.
class EventPrinter {
 public:
  explicit EventPrinter(const Timeline& timeline) : timeline_(timeline) {}

  void Print(CheckConsole& console, const DeletionEvent& event) const {
    console.Print(Line(event.first, event.Text()));
    for (const DeletionEvent::Burst& burst : event.bursts) {
      console.Print("  " + Line(burst.first, fmt::format("a burst began among them, with {} keys "
                                                         "in one second",
                                                         burst.keys)));
    }
  }

  std::string Json(const DeletionEvent& event) const {
    constexpr std::array kNames = {"flushall", "flushdb", "deleted", "unknown"};
    std::string out =
        fmt::format(R"({{"kind":"{}",{},"last_ms":{})", kNames.at(std::to_underlying(event.kind)),
                    Fields(event.first), event.last_ms);
    if (event.kind != DeletionEvent::Kind::kFlushAll)
      out += fmt::format(R"(,"database":{})", event.database);
    if (event.keys == 0) return out + "}";
    std::vector<std::string> bursts;
    bursts.reserve(event.bursts.size());
    for (const DeletionEvent::Burst& burst : event.bursts)
      bursts.push_back(fmt::format(R"({{{},"keys":{}}})", Fields(burst.first), burst.keys));
    return out +
           fmt::format(R"(,"keys":{},"prefix":{},"peak_ms":{},"peak_keys":{},"bursts":[{}]}})",
                       event.keys, JsonString(event.prefix), event.peak_ms, event.peak_keys,
                       fmt::join(bursts, ","));
  }

 private:
  std::string Before(const LoggedDeletion& first) const {
    return timeline_.TextBefore(first.before, first.unix_ms, now_ms_);
  }

  std::string Line(const LoggedDeletion& first, const std::string& what) const {
    const std::string before = Before(first);
    const std::string position = first.before.Text();
    const bool omits_writes = before != position && first.before.unix_ms == first.unix_ms;
    return fmt::format(
        "{}: {}{}; the last time before it is {}", UtcText(first.unix_ms), what,
        omits_writes ? fmt::format("; {} keeps the earlier writes of that millisecond", position)
                     : "",
        before);
  }

  std::string Fields(const LoggedDeletion& first) const {
    return fmt::format(R"("first_ms":{},"before":"{}","position":"{}")", first.unix_ms,
                       Before(first), first.before.Text());
  }

  const Timeline& timeline_;
  const UnixMs now_ms_ = PresentUnixMs();
};

std::string HistoryJson(const std::string& path, const Timeline& timeline,
                        const DeletionList& deletions) {
  const EventPrinter printer(timeline);
  std::vector<std::string> events;
  events.reserve(deletions.events.size());
  for (const DeletionEvent& event : deletions.events) events.push_back(printer.Json(event));
  std::vector<std::string> steps;
  for (const Timeline::ClockStep& step : timeline.clock_steps())
    steps.push_back(fmt::format(R"({{"from_ms":{},"to_ms":{}}})", step.from_ms, step.to_ms));
  std::vector<std::string> stretches;
  for (const Timeline::Stretch& stretch : timeline.stretches()) {
    stretches.push_back(fmt::format(R"({{"first":"{}","last":"{}","damage":{}}})",
                                    stretch.first.Text(), stretch.last.Text(),
                                    JsonString(stretch.damage)));
  }
  return fmt::format(
      R"({{"path":{},"from_ms":{},"to_ms":{},"expired_keys":{},"omitted_events":{},"events":[{}],)"
      R"("clock_steps":[{}],"stretches":[{}]}})",
      JsonString(path), timeline.earliest_ms(), timeline.latest_ms(), deletions.expired_keys,
      deletions.omitted_events, fmt::join(events, ","), fmt::join(steps, ","),
      fmt::join(stretches, ","));
}

}  // namespace

void PrintHistory(CheckConsole& console, const CheckOptions& options, const Timeline& timeline,
                  const DeletionList& deletions) {
  HF_CHECK(timeline.earliest_ms() <= timeline.latest_ms());
  if (options.json) return console.Print(HistoryJson(options.path, timeline, deletions));
  if (timeline.latest_ms() == 0)
    return console.Print("no write has a time, so no earlier time can be restored");
  console.Print("the history begins at " + ExactTimeText(timeline.earliest_ms()));
  for (const Timeline::ClockStep& step : timeline.clock_steps()) console.Print(step.Text());
  if (deletions.omitted_events > 0)
    console.Print(fmt::format("{} older events are not listed", deletions.omitted_events));
  const EventPrinter printer(timeline);
  for (const DeletionEvent& event : deletions.events) printer.Print(console, event);
  if (deletions.events.empty()) console.Print("the log has no flush and no mass deletion");
  if (deletions.expired_keys > 0) {
    console.Print(fmt::format("keys that expired, and are not listed: {}", deletions.expired_keys));
  }
  console.Print("the history ends at " + ExactTimeText(timeline.latest_ms()));
}

Status HistoryListing::Read() {
  target_ = HF_TRY(FindLog(fs_, options_.path));
  if (!target_.checkpoint.empty()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "a checkpoint has no history; give the path of the data directory instead");
  }
  HistoryScan scan(fs_, console_, tools_, target_);
  HF_TRY_STATUS(scan.Open());
  HF_TRY_STATUS(scan.Read(0, timeline_, [this](const LogBatch& batch, const LogGroup& group) {
    finder_.Add(batch, group, timeline_.previous());
  }));
  // The time of an RDB file says nothing about the writes of Redis that follow it.
  const Timeline::Stretch& stretch = timeline_.stretches().front();
  has_times_ = target_.location.manifest.hash_key || stretch.last != stretch.first;
  return {};
}

std::string HistoryListing::Wrong(const Status& read) const {
  std::string text = read ? "" : read.error().message;
  for (const Timeline::Stretch& stretch : timeline_.stretches()) text += stretch.damage;
  return text;
}

Result<bool> HistoryListing::LogMovedOn() const { return LogMoved(fs_, target_.location, nullptr); }

Result<int> HistoryListing::Conclude() {
  PrintHistory(console_, options_, has_times_ ? timeline_ : Timeline(), finder_.Finish());
  const std::vector<Timeline::Stretch>& stretches = timeline_.stretches();
  for (size_t i = 0; i < stretches.size(); ++i) {
    if (stretches[i].damage.empty()) continue;
    console_.PrintError(fmt::format(
        "the list {} because of {}; the last state before that is {}{}",
        i + 1 < stretches.size() ? "has a gap" : "ends early", Printable(stretches[i].damage),
        stretches[i].last.Text(),
        i + 1 < stretches.size() ? ", and the first after it is " + stretches[i + 1].first.Text()
                                 : ""));
  }
  return Wrong({}).empty() ? kCheckSound : kCheckDamaged;
}

}  // namespace holdfast::aof
