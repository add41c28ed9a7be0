#include "aof/check/history_listing.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "aof/check/check_report.h"
#include "aof/check/history_lookup.h"
#include "aof/check/moving_log.h"
#include "aof/check/pinned_files.h"
#include "aof/check/time_text.h"
#include "aof/read/log_history.h"
#include "holdfast/check.h"

namespace holdfast::aof {

void PrintHistory(CheckConsole& console, const CheckOptions& options,
                  const std::optional<RestorablePeriod>& period, DeletionList deletions) {
  const auto [from_ms, to_ms] = period.value_or(RestorablePeriod{});
  HF_CHECK(from_ms <= to_ms);
  // The log of a node may begin before its oldest checkpoint.
  std::erase_if(deletions.events, [&period](const auto& event) {
    return !period || event.last_ms < period->from_ms;
  });
  if (options.json) {
    std::string events;
    for (const DeletionEvent& event : deletions.events)
      events += (events.empty() ? "" : ",") + event.Json();
    return console.Print(fmt::format(
        R"({{"path":{},"from_ms":{},"to_ms":{},"expired_keys":{},"omitted_events":{},"events":[{}]}})",
        JsonString(options.path), from_ms, to_ms, deletions.expired_keys, deletions.omitted_events,
        events));
  }
  if (!period) return console.Print("no write has a time, so no earlier time can be restored");
  console.Print("the history begins at " + ExactTimeText(from_ms));
  for (const std::string& line : deletions.Lines()) console.Print(line);
  console.Print("the history ends at " + ExactTimeText(to_ms));
}

void HistoryListing::ExtendPeriod(UnixMs unix_ms) {
  if (unix_ms <= 0) return;
  if (!period_) period_ = {unix_ms, unix_ms};
  period_->to_ms = std::max(period_->to_ms, unix_ms);
}

Status HistoryListing::GoToOldestStart() {
  LogLocation& location = target_.location;
  CheckpointCheck checkpoints(fs_, tools_.checkpoints, {});
  HF_TRY_STATUS(GoToStartOfHistory(fs_, checkpoints, location));
  if (!location.checkpoint) {
    if (!location.sources.empty())
      ExtendPeriod(HF_TRY(TimeOfFirstFrame(fs_, location.sources.front().path)));
    return {};
  }
  LogLocation older = location;
  Status opened;
  do {
    HF_CHECK(older.checkpoint.has_value());
    if (const auto source = checkpoints.OpenListed(older, *older.checkpoint)) {
      location = older;
      target_.first_frame = (*source)->cut_frame() + 1;
      period_ = {(*source)->cut_ms(), (*source)->cut_ms()};
    } else {
      opened = std::unexpected(source.error());
    }
  } while (HF_TRY(checkpoints.GoBack(older)));
  return period_ ? Status() : opened;
}

Status HistoryListing::Read() {
  target_ = HF_TRY(FindLog(fs_, options_.path));
  if (!target_.checkpoint.empty()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "a checkpoint has no history; give the path of the data directory instead");
  }
  HF_TRY_STATUS(GoToOldestStart());
  PinnedFiles files(fs_);
  HF_TRY_STATUS(files.PinLog(target_.location.sources));
  LogReader reader(files, target_.location.sources,
                   {.first_frame = target_.first_frame, .open_preamble = tools_.preambles});
  uint64_t all_bytes = 0;
  for (const LogSource& source : reader.sources()) {
    if (const auto file = files.Open(source.path, {})) all_bytes += HF_TRY((*file)->Size());
  }
  console_.BeginStep("Reading the log");
  LogBatch batch;
  while (HF_TRY(reader.Next(batch))) {
    console_.Progress(std::min(reader.bytes_read(), all_bytes), all_bytes);
    finder_.Add(batch);
    for (const LogFrame& frame : batch.frames) {
      if (frame.offset != LogFrame::kNotInFile) ExtendPeriod(frame.unix_ms);
    }
  }
  if (reader.verdict().kind == LogVerdict::Kind::kDamage) damage_ = reader.verdict().Text();
  return {};
}

Result<bool> HistoryListing::LogMovedOn() const { return LogMoved(fs_, target_.location, nullptr); }

Result<int> HistoryListing::Conclude() {
  PrintHistory(console_, options_, period_, finder_.Finish());
  if (damage_.empty()) return kCheckSound;
  console_.PrintError(
      fmt::format("the list ends early because of {}; the times after the next snapshot or "
                  "rewrite do not depend on that file",
                  Printable(damage_)));
  return kCheckDamaged;
}

}  // namespace holdfast::aof
