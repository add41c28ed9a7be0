#include "aof/check/node_history.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/check/cut_cost.h"
#include "aof/check/time_text.h"
#include "aof/read/group_parser.h"
#include "aof/read/settings_commands.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::aof {
namespace {

constexpr size_t kMostFlushesShown = 10;

}  // namespace

Status AppendEntryToBatch(const NodeEntry& entry, const std::string& file, LogBatch& batch) {
  HF_CHECK(batch.frames.empty() || batch.source == entry.segment);
  batch.source = entry.segment;
  batch.frames.push_back({entry.index, entry.term, entry.unix_ms, entry.offset});
  const size_t groups = batch.groups.size();
  uint32_t database = 0;
  const GroupScan scan = ScanGroups(entry.payload, entry.payload_offset, database, batch);
  if (scan.stop != GroupScan::Stop::kEnd || database != 0) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("damage in {} at offset {}: entry {} does not consist of whole "
                                 "commands",
                                 file, entry.offset, entry.index));
  }
  TakeSettingsCommands(batch, groups);
  if (batch.groups.size() == groups) batch.frames.pop_back();
  return {};
}

NodeHistory::NodeHistory(std::vector<Start> starts, std::optional<HistoryRequest> request)
    : starts_(std::move(starts)), has_request_(request.has_value()), timeline_(request) {
  HF_CHECK(!starts_.empty());
}

// A follower may take its snapshot much later, so a start gets the time of its newest write if the
// log still has that write.
void NodeHistory::PassStartsBefore(uint64_t index) {
  for (; passed_starts_ < starts_.size() && starts_[passed_starts_].index < index;
       ++passed_starts_) {
    const Start& start = starts_[passed_starts_];
    const UnixMs unix_ms = last_write_ms_ != 0 ? last_write_ms_ : start.cut_ms;
    if (passed_starts_ == 0) {
      timeline_.Begin(0, {unix_ms, start.index});
    } else {
      timeline_.PassStart(passed_starts_, unix_ms);
    }
  }
}

void NodeHistory::Add(const LogBatch& batch, DeletionFinder* finder) {
  for (const LogGroup& group : batch.groups) {
    HF_DCHECK(group.frame < batch.frames.size());
    const LogFrame& frame = batch.frames[group.frame];
    PassStartsBefore(frame.number);
    last_write_ms_ = frame.unix_ms;
    if (passed_starts_ == 0) continue;  // The log may begin before the oldest checkpoint.
    timeline_.Add(batch, group);
    if (finder != nullptr) finder->Add(batch, group, timeline_.previous());
    for (const LogCommand& command : batch.Commands(group)) {
      const std::string_view name = batch.Args(command).front();
      const bool all = EqualIgnoringCase(name, "FLUSHALL");
      if (!all && !EqualIgnoringCase(name, "FLUSHDB")) continue;
      flushes_.push_back(
          {all ? "FLUSHALL" : fmt::format("FLUSHDB of database {}", command.database), frame.number,
           frame.unix_ms, timeline_.previous()});
      if (flushes_.size() > kMostFlushesShown) flushes_.pop_front();
    }
  }
}

Status NodeHistory::Finish() {
  PassStartsBefore(UINT64_MAX);
  usable_starts_ = has_request_ ? 0 : starts_.size();
  if (!has_request_) return {};
  if (const std::optional<HistoryPoint> point = HF_TRY(timeline_.Resolve())) {
    usable_starts_ = point->start + 1;
    stop_ = point->next_write;
    HF_CHECK(!stop_ || starts_.at(point->start).index < stop_->frame);
  }
  return {};
}

std::vector<NodeHistory::Start> NodeHistory::UsableStarts() const {
  return {starts_.rend() - static_cast<std::ptrdiff_t>(usable_starts_), starts_.rend()};
}

std::string NodeHistory::RangeText() const {
  return fmt::format("this node can restore the times from {} to {}",
                     ExactTimeText(timeline_.earliest_ms()), ExactTimeText(timeline_.latest_ms()));
}

std::vector<std::string> NodeHistory::FlushLines() const {
  std::vector<std::string> lines;
  lines.reserve(flushes_.size());
  for (const Flush& flush : flushes_) {
    lines.push_back(
        fmt::format("{} in entry {} at {}; the last time before it is {}", flush.command,
                    flush.index, UtcText(flush.unix_ms),
                    timeline_.TextBefore(flush.before, flush.unix_ms, PresentUnixMs())));
  }
  return lines;
}

}  // namespace holdfast::aof
