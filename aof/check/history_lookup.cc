#include "aof/check/history_lookup.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "aof/check/cut_cost.h"
#include "aof/check/history_scan.h"
#include "aof/read/log_history.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

// The writes of a time follow the last start before the first one that is later. The clock may also
// have shown that time earlier, before it was set back. A long history is not read for that, unless
// the beginning of one of its files has a later time.
size_t FirstSegmentToRead(FileSystem& fs, const std::vector<HistorySegment>& segments,
                          const HistoryRequest& request) {
  constexpr uint64_t kMostEarlierBytes = uint64_t{16} << 20;
  if (request.frame) return 0;
  std::vector<uint64_t> earlier_bytes;
  bool is_early = segments.front().start.unix_ms <= request.unix_ms;
  for (size_t i = 0; is_early && i + 1 < segments.size(); ++i) {
    is_early = segments[i + 1].start.unix_ms <= request.unix_ms;
    uint64_t bytes = 0;
    for (const LogSource& source : segments[i].sources) {
      const LogFileFacts facts = ReadLogFileFacts(fs, source.path).value_or(LogFileFacts());
      is_early = is_early && facts.first_frame_ms <= request.unix_ms;
      bytes += facts.bytes;
    }
    if (is_early) earlier_bytes.push_back(bytes);
  }
  size_t first = earlier_bytes.size();
  for (uint64_t bytes = 0; first > 0; --first) {
    bytes += earlier_bytes[first - 1];
    if (bytes > kMostEarlierBytes) break;
  }
  return first;
}

std::unexpected<Error> TooEarly(std::string_view what) {
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("the requested time is earlier than {}: nothing was changed", what));
}

// Returns an error unless the oldest start stands for earlier times too, as an empty store does.
Status RefuseEarlyTime(FileSystem& fs, const CheckTools& tools, const HistoryScan& scan,
                       const LogLocation& location, UnixMs until_ms, UnixMs start_ms) {
  const HistorySegment& oldest = scan.segments().front();
  if (start_ms == 0) return {};
  if (oldest.period) {
    return TooEarly(fmt::format("the history, which begins at {} (Unix time {})", UtcText(start_ms),
                                start_ms / 1000));
  }
  if (!oldest.checkpoint) {
    const LogSource& first = location.sources.front();
    const bool is_empty = !first.base && HF_TRY(TimeOfFirstFrame(fs, first.path)) != 0;
    return is_empty ? Status() : TooEarly("the base file");
  }
  CheckpointCheck checkpoints(fs, tools.checkpoints, {});
  std::string name;
  for (const CheckpointEntry& entry : std::views::reverse(location.manifest.checkpoints)) {
    if (entry.sequence > oldest.checkpoint->sequence) continue;
    name = entry.name;
    start_ms = HF_TRY(checkpoints.OpenListed(location, entry))->cut_ms();
    if (start_ms > until_ms) continue;
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("no log was kept after the checkpoint {}: use --import to load that checkpoint "
                    "into an empty data directory instead; nothing was changed",
                    name));
  }
  return TooEarly(fmt::format("the oldest checkpoint, {}, which was taken at unix time {}", name,
                              start_ms / 1000));
}

Status BeginAtPeriod(FileSystem& fs, size_t period, LogLocation& location) {
  HF_CHECK(location.has_manifest && !location.stored_manifest);
  Manifest manifest = location.manifest.BeginningAt(period);
  HF_CHECK(manifest.checkpoints.size() <= 1);
  location.sources =
      HF_TRY(SourcesOf(fs, manifest, location.directory, AppendFilenameIn(location.manifest_path)));
  location.checkpoint.reset();
  if (!manifest.checkpoints.empty()) location.checkpoint = manifest.checkpoints.front();
  location.stored_manifest = std::exchange(location.manifest, std::move(manifest));
  return {};
}

std::optional<LogPlace> PlaceAfter(const HistoryPoint& point,
                                   const std::vector<HistorySegment>& segments) {
  if (point.precedes_damage) return std::nullopt;
  if (const std::optional<LoggedWrite>& write = point.last_write)
    return LogPlace{segments[point.start].sources.at(write->source).path, write->offset + 1};
  for (const HistorySegment& segment : segments | std::views::drop(point.start)) {
    const auto log = std::ranges::find(segment.sources, false, &LogSource::base);
    if (log != segment.sources.end()) return LogPlace{log->path, 0};
  }
  return std::nullopt;
}

}  // namespace

Result<RestorePlan> PlanRestore(FileSystem& fs, CheckConsole& console, const CheckTools& tools,
                                const HistoryRequest& request, LogTarget& target) {
  HistoryScan scan(fs, console, tools, target);
  HF_TRY_STATUS(scan.Open());
  const std::vector<HistorySegment>& segments = scan.segments();
  Timeline timeline(request);
  HF_TRY_STATUS(scan.Read(FirstSegmentToRead(fs, segments, request), timeline));
  std::optional<HistoryPoint> point = HF_TRY(timeline.Resolve());
  if (!point) {
    point = timeline.first_point();
    HF_TRY_STATUS(RefuseEarlyTime(fs, tools, scan, target.location, request.unix_ms,
                                  point->position.unix_ms));
  }
  const HistorySegment& segment = segments.at(point->start);
  RestorePlan plan{*point, segment.checkpoint, PlaceAfter(*point, segments), std::nullopt};
  if (!request.frame && !timeline.clock_steps().empty())
    plan.clock_step = timeline.clock_steps().back();
  if (segment.period) HF_TRY_STATUS(BeginAtPeriod(fs, *segment.period, target.location));
  return plan;
}

Status CheckPlanIsMet(const RestorePlan& plan, const LogReader& reader) {
  if (reader.verdict().kind == LogVerdict::Kind::kDamage ||
      reader.next_frame() > plan.point.last_frame)
    return {};
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("the log ends with frame {}, but the requested time needs frame {}; "
                               "nothing was changed: choose an earlier time",
                               reader.next_frame() - 1, plan.point.last_frame));
}

}  // namespace holdfast::aof
