#include "aof/check/history_scan.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <utility>

#include "aof/check/pinned_files.h"
#include "aof/read/log_history.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

// Returns the time in the field "ctime" of an RDB file's header, or 0 if there is none.
UnixMs CreationTimeOfRdb(std::string_view head) {
  constexpr size_t kDigits = 10;
  constexpr std::string_view kField = "\372\005ctime";  // The opcode and the length come first.
  constexpr char kInt32Encoding = '\xc2';
  const size_t at = head.find(kField);
  if (at == std::string::npos || at + kField.size() + kDigits >= head.size()) return 0;
  const std::string_view value = head.substr(at + kField.size());
  if (value[0] != kInt32Encoding) return ParseInteger(value.substr(1, kDigits)).value_or(0) * 1000;
  int64_t seconds = 0;
  for (size_t i = sizeof(int32_t); i > 0; --i)
    seconds = seconds * 256 + static_cast<uint8_t>(value[i]);
  return seconds * 1000;
}

// Returns 0 if the file has no time, or does not exist.
Result<UnixMs> TimeOfFirstSource(FileSystem& fs, const std::string& path) {
  constexpr size_t kHeaderBytes = 256;
  if (!HF_TRY(fs.Exists(path))) return UnixMs{0};
  std::string head(kHeaderBytes, '\0');
  const auto file = HF_TRY(fs.Open(path, {}));
  head.resize(HF_TRY(file->ReadAt(0, head)));
  if (BeginsPreamble(head)) return CreationTimeOfRdb(head);
  return TimeOfFirstFrame(fs, path);
}

// Returns the number in the end line of a base, which is that of the last frame that it includes.
Result<std::optional<uint64_t>> CutFrameOfBase(FileSystem& fs, const LogSource& base) {
  if (!base.id || !HF_TRY(fs.Exists(base.path))) return std::nullopt;
  const auto file = HF_TRY(fs.Open(base.path, {}));
  const uint64_t size = HF_TRY(file->Size());
  std::string tail(std::min<uint64_t>(size, kMaxAnnotationBytes), '\0');
  tail.resize(HF_TRY(file->ReadAt(size - tail.size(), tail)));
  const size_t at = tail.rfind(kAnnotationPrefix);
  if (at == std::string::npos) return std::nullopt;
  const auto line = ParseFrameHeader(std::string_view(tail).substr(at), *base.id);
  if (!line || line->header.bytes != 0) return std::nullopt;
  return line->header.number;
}

// Finds the start of a segment that has no checkpoint. If the end line of its base can be read,
// the rest of the base is not needed for that.
Status ReadStartOfSources(FileSystem& fs, HistorySegment& segment) {
  if (segment.sources.empty()) return {};
  const LogSource first = segment.sources.front();
  segment.start.unix_ms = HF_TRY(TimeOfFirstSource(fs, first.path));
  if (!first.base) return {};
  if (const std::optional<uint64_t> cut_frame = HF_TRY(CutFrameOfBase(fs, first))) {
    segment.start.frame = *cut_frame;
    segment.base = first;
    segment.sources.erase(segment.sources.begin());
  } else if (segment.period && !HF_TRY(fs.Exists(first.path))) {
    return MakeError(ErrorCode::kNotFound, first.path + " is missing");
  } else if (segment.period && first.id) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("damage in {}: the base file has no end line", first.path));
  }
  return {};
}

std::vector<LogSource> SourcesOfEntries(const std::string& directory,
                                        std::span<const LogFileEntry> files) {
  std::vector<LogSource> sources;
  for (const LogFileEntry& file : files)
    sources.push_back(
        {JoinPath(directory, file.name), file.type == LogFileType::kBase, true, file.id});
  return sources;
}

}  // namespace

bool HoldsKeys(const LogReader& reader, size_t source) {
  const LogSourceState& state = reader.states()[source];
  return reader.sources()[source].base || (!state.preamble.empty() && !state.plain_commands);
}

HistoryScan::HistoryScan(FileSystem& fs, CheckConsole& console, const CheckTools& tools,
                         const LogTarget& target)
    : fs_(fs),
      console_(console),
      tools_(tools),
      target_(target),
      checkpoints_(fs, tools.checkpoints, {}) {}

Status HistoryScan::Open() {
  HF_CHECK(segments_.empty() && target_.checkpoint.empty() && !target_.location.stored_manifest);
  const Manifest& manifest = target_.location.manifest;
  for (size_t period = manifest.FirstConnectedPeriod(); period < manifest.retained.size(); ++period)
    HF_TRY_STATUS(AddPeriod(period));
  HF_TRY_STATUS(target_.location.checkpoint ? AddListedCheckpoints() : AddFilesWithoutCheckpoint());
  if (!segments_.empty()) return {};
  HF_CHECK(!damaged_starts_.empty());
  return std::unexpected(damaged_starts_.front().error);
}

Status HistoryScan::AddPeriod(size_t period) {
  const LogLocation& location = target_.location;
  HF_CHECK(location.has_manifest && period < location.manifest.retained.size());
  const HistoryPeriod& retained = location.manifest.retained[period];
  HistorySegment segment{.start = {}, .period = period, .last_period = period};
  segment.sources = SourcesOfEntries(location.directory, retained.logs);
  for (const LogSource& log : segment.sources) {
    if (HF_TRY(fs_.Exists(log.path))) continue;
    segments_.clear();
    damaged_starts_.clear();
    return {};
  }
  if (retained.HasCheckpoint()) {
    segment.checkpoint = location.manifest.BeginningAt(period).checkpoints.front();
  } else if (retained.start) {
    segment.sources.insert(segment.sources.begin(),
                           SourcesOfEntries(location.directory, {&*retained.start, 1}).front());
  }
  const Status start =
      segment.checkpoint ? ReadStartOfCheckpoint(segment) : ReadStartOfSources(fs_, segment);
  return AddSegment(std::move(segment), start);
}

// An older checkpoint without a log is not a part of the history.
Status HistoryScan::AddListedCheckpoints() {
  const LogLocation& location = target_.location;
  const Manifest& manifest = location.manifest;
  for (size_t i = 0; i < manifest.checkpoints.size(); ++i) {
    const CheckpointEntry& entry = manifest.checkpoints[i];
    HistorySegment segment{.start = {}, .checkpoint = entry, .sources = location.sources};
    if (i + 1 < manifest.checkpoints.size()) {
      if (!entry.log_sequence) continue;
      const size_t first = manifest.FirstLogOf(entry);
      const size_t end = manifest.FirstLogOf(manifest.checkpoints[i + 1]);
      HF_CHECK(first <= end && end <= manifest.incremental.size());
      segment.sources = SourcesOfEntries(
          location.directory, std::span(manifest.incremental).subspan(first, end - first));
    }
    const Status start = ReadStartOfCheckpoint(segment);
    HF_TRY_STATUS(AddSegment(std::move(segment), start));
  }
  return {};
}

Status HistoryScan::AddFilesWithoutCheckpoint() {
  HistorySegment segment{.start = {.frame = target_.first_frame - 1},
                         .sources = target_.location.sources};
  HF_TRY_STATUS(ReadStartOfSources(fs_, segment));
  segments_.push_back(std::move(segment));
  return {};
}

Status HistoryScan::ReadStartOfCheckpoint(HistorySegment& segment) {
  const LogLocation& location = target_.location;
  HF_CHECK(segment.checkpoint && location.has_manifest);
  const auto source = checkpoints_.OpenListed(location, *segment.checkpoint);
  if (source) {
    segment.start = {(*source)->cut_ms(), (*source)->cut_frame()};
    return {};
  }
  const std::string path = JoinPath(location.directory, segment.checkpoint->name);
  if (segment.period && !HF_TRY(fs_.Exists(JoinPath(path, kCheckpointFile))))
    return MakeError(ErrorCode::kNotFound, path + " is missing");
  return std::unexpected(source.error());
}

// If the start cannot be used, its log continues the previous segment.
Status HistoryScan::AddSegment(HistorySegment segment, const Status& start) {
  if (start) {
    segments_.push_back(std::move(segment));
    return {};
  }
  const ErrorCode code = start.error().code;
  if (code != ErrorCode::kNotFound && code != ErrorCode::kCorruption) return start;
  if (code == ErrorCode::kCorruption || !segment.period)
    damaged_starts_.push_back({segment.period, start.error()});
  if (segments_.empty()) return {};
  HistorySegment& previous = segments_.back();
  for (LogSource& source : segment.sources) {
    if (!source.base) previous.sources.push_back(std::move(source));
  }
  previous.last_period = segment.last_period;
  return {};
}

Status HistoryScan::Read(size_t first, Timeline& timeline, const TakeGroup& take) {
  HF_CHECK(first < segments_.size());
  done_bytes_ = all_bytes_ = 0;
  for (const HistorySegment& segment : std::span(segments_).subspan(first)) {
    for (const LogSource& source : segment.sources) {
      if (const auto file = fs_.Open(source.path, {})) all_bytes_ += HF_TRY((*file)->Size());
    }
  }
  console_.BeginStep("Reading the history");
  for (size_t i = first; i < segments_.size(); ++i) {
    if (std::optional<Gap> gap = HF_TRY(ReadSegment(i, timeline, take)))
      timeline.AddGap(std::move(gap->damage), gap->next_ms);
  }
  return {};
}

Result<std::string> HistoryScan::Verify(size_t segment) {
  LogBatch batch;
  if (const std::optional<LogSource>& base = segments_.at(segment).base) {
    LogReader reader(fs_, {*base});
    while (HF_TRY(reader.Next(batch))) HF_CHECK(!batch.groups.empty());
    if (reader.verdict().kind != LogVerdict::Kind::kSound) return reader.verdict().Text();
  }
  Timeline unused;
  return HF_TRY(ReadSegment(segment, unused, {})).value_or(Gap()).damage;
}

Result<std::optional<HistoryScan::Gap>> HistoryScan::ReadSegment(size_t segment, Timeline& timeline,
                                                                 const TakeGroup& take) {
  HF_CHECK(segment < segments_.size());
  const HistorySegment& files = segments_[segment];
  PinnedFiles pinned(fs_);
  if (segment + 1 == segments_.size()) HF_TRY_STATUS(pinned.PinLog(files.sources));
  LogReader reader(pinned, files.sources,
                   {.first_frame = files.start.frame + 1, .open_preamble = tools_.preambles});
  // The base of Redis can be an old log, whose state is that of its latest time.
  HistoryPosition start = files.start;
  LogBatch batch;
  bool has_batch = false;
  while ((has_batch = HF_TRY(reader.Next(batch))) && HoldsKeys(reader, batch.source)) {
    for (const LogFrame& frame : batch.frames) {
      if (frame.number == 0 && frame.offset != LogFrame::kNotInFile)
        start.unix_ms = std::max(start.unix_ms, frame.unix_ms);
    }
  }
  if (timeline.is_in_stretch()) {
    timeline.PassStart(segment, start.unix_ms);
  } else {
    timeline.Begin(segment, start);
  }
  for (; has_batch; has_batch = HF_TRY(reader.Next(batch))) {
    if (all_bytes_ > 0)
      console_.Progress(std::min(done_bytes_ + reader.bytes_read(), all_bytes_), all_bytes_);
    for (const LogGroup& group : batch.groups) {
      timeline.Add(batch, group);
      if (take) take(batch, group);
    }
  }
  done_bytes_ += reader.bytes_read();
  return GapAfter(segment, reader);
}

// A file that has lost its end looks intact, so only the next start shows such a gap.
std::optional<HistoryScan::Gap> HistoryScan::GapAfter(size_t segment,
                                                      const LogReader& reader) const {
  LogVerdict verdict = reader.verdict();
  const bool is_last = segment + 1 == segments_.size();
  if (verdict.kind == LogVerdict::Kind::kTorn && is_last) return Gap{"", verdict.unix_ms};
  if (verdict.kind != LogVerdict::Kind::kSound) {
    verdict.kind = LogVerdict::Kind::kDamage;
    return Gap{verdict.Text(), verdict.unix_ms};
  }
  if (is_last || reader.next_frame() == segments_[segment + 1].start.frame + 1) return std::nullopt;
  const std::vector<LogSource>& sources = reader.sources();
  return Gap{fmt::format("damage in {}: the log ends with frame {}, but should end with frame {}",
                         sources.empty() ? target_.location.directory : sources.back().path,
                         reader.next_frame() - 1, segments_[segment + 1].start.frame)};
}

}  // namespace holdfast::aof
