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
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

// Returns whether the frames of a file have times that rise from `last_ms` to at most `until_ms`,
// and advances `last_ms`. It reads only the headers, and returns false in any doubt.
bool HasOnlyEarlierFrames(FileSystem& fs, const LogSource& source, UnixMs until_ms,
                          UnixMs& last_ms) {
  constexpr size_t kPageBytes = 4096;
  constexpr size_t kMostReadBytes = size_t{256} << 10;
  const auto file = fs.Open(source.path, {});
  if (!file || !source.id || source.base) return false;
  const uint64_t size = (*file)->Size().value_or(0);
  std::string piece;
  uint64_t piece_begin = 0;
  uint64_t frame_bytes = kPageBytes;
  for (uint64_t offset = kFileHeaderBytes; offset < size; offset += frame_bytes) {
    if (std::min(offset + kMaxAnnotationBytes, size) > piece_begin + piece.size()) {
      piece.resize(frame_bytes < kPageBytes ? kMostReadBytes : kMaxAnnotationBytes);
      piece.resize((*file)->ReadAt(offset, piece).value_or(0));
      piece_begin = offset;
    }
    const auto frame =
        ParseFrameHeader(std::string_view(piece).substr(offset - piece_begin), *source.id);
    if (!frame || frame->header.bytes > size || frame->header.unix_ms > until_ms ||
        frame->header.unix_ms < std::exchange(last_ms, frame->header.unix_ms))
      return false;
    frame_bytes = frame->line_bytes + frame->header.bytes;
  }
  return true;
}

// A segment cannot have the requested time if it ends before that, and its clock never went back.
size_t FirstSegmentToRead(FileSystem& fs, const std::vector<HistorySegment>& segments,
                          const HistoryRequest& request) {
  if (request.frame) return 0;
  UnixMs last_ms = 0;
  const auto is_earlier = [&](const LogSource& source) {
    return HasOnlyEarlierFrames(fs, source, request.unix_ms, last_ms);
  };
  size_t first = 0;
  for (; first + 1 < segments.size(); ++first) {
    const UnixMs end_ms = segments[first + 1].start.unix_ms;
    if (std::max(segments[first].start.unix_ms, end_ms) > request.unix_ms ||
        !std::ranges::all_of(segments[first].sources, is_earlier) || end_ms < last_ms)
      break;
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
  HF_CHECK(!scan.segments().empty());
  const HistorySegment& oldest = scan.segments().front();
  if (start_ms == 0) return {};
  if (oldest.period) {
    return TooEarly(fmt::format("the history, which begins at {} (Unix time {})", UtcText(start_ms),
                                start_ms / 1000));
  }
  if (!oldest.checkpoint) {
    HF_CHECK(!location.sources.empty());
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
  HF_CHECK(plan.stop || !point->next_write);
  if (segment.period) HF_TRY_STATUS(BeginAtPeriod(fs, *segment.period, target.location));
  return plan;
}

// The name of a side file is that of the log, followed by its kind and the offset of the cut.
Result<std::string> FindCutAtStop(FileSystem& fs, const LogPlace& stop, const LogVerdict& verdict) {
  const std::string directory = DirectoryOf(stop.path);
  const std::string log = stop.path.substr(stop.path.rfind('/') + 1);
  const uint64_t end = verdict.file == stop.path ? verdict.offset : UINT64_MAX;
  for (const std::string& name : HF_TRY(fs.List(directory))) {
    if (!name.starts_with(log + ".torn-") && !name.starts_with(log + ".cut-")) continue;
    const size_t first = name.find('-', log.size()) + 1;
    const int64_t offset =
        ParseInteger(name.substr(first, name.find('-', first) - first)).value_or(-1);
    if (std::cmp_greater_equal(offset, stop.offset) && std::cmp_less_equal(offset, end))
      return JoinPath(directory, name);
  }
  return "";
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
