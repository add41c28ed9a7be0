#include "aof/check/history_check.h"

#include <algorithm>
#include <span>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

Result<bool> HasAllFilesOf(FileSystem& fs, const HistorySegment& segment) {
  if (segment.base && !HF_TRY(fs.Exists(segment.base->path))) return false;
  for (const LogSource& source : segment.sources) {
    if (!HF_TRY(fs.Exists(source.path))) return false;
  }
  return true;
}

}  // namespace

void HistoryCheck::NoteDamage(size_t period, std::string text) {
  damaged_periods_ = std::max(damaged_periods_, period + 1);
  damage_.push_back(std::move(text));
}

Status HistoryCheck::Read(const LogTarget& target) {
  const LogLocation& location = target.location;
  HF_CHECK(damage_.empty() && !location.stored_manifest);
  if (location.manifest.retained.empty()) return {};
  HistoryScan scan(fs_, console_, tools_, target);
  // If no start can be used, the check of the data set reports that.
  if (Status opened = scan.Open(); !opened)
    return opened.error().code == ErrorCode::kCorruption ? Status() : opened;
  for (const auto& [period, error] : scan.damaged_starts()) {
    if (period) NoteDamage(*period, error.message);
  }
  console_.BeginStep("Verifying the history");
  std::string newer_path;
  for (size_t i = scan.segments().size(); i-- > 0;) {
    const HistorySegment& segment = scan.segments()[i];
    if (segment.last_period) {
      std::string damage = HF_TRY(scan.Verify(i));
      if (!damage.empty() && HF_TRY(HasAllFilesOf(fs_, segment)))
        NoteDamage(*segment.last_period, std::move(damage));
    }
    if (!segment.checkpoint) continue;
    if (segment.period) {
      std::string damage = HF_TRY(VerifyCheckpoint(location, *segment.checkpoint, newer_path));
      if (!damage.empty()) NoteDamage(*segment.period, std::move(damage));
    }
    newer_path = JoinPath(location.directory, segment.checkpoint->name);
  }
  return {};
}

// A server that removes a checkpoint begins with its metadata.
Result<std::string> HistoryCheck::VerifyCheckpoint(const LogLocation& location,
                                                   const CheckpointEntry& entry,
                                                   const std::string& newer_path) {
  const auto source = CheckpointCheck(fs_, tools_.checkpoints, {}).OpenListed(location, entry);
  const Status verified = source
                              ? (*source)->VerifyOwnTables(newer_path, console_.ProgressCallback())
                              : std::unexpected(source.error());
  const std::string path = JoinPath(location.directory, entry.name);
  if (verified || !HF_TRY(fs_.Exists(JoinPath(path, kCheckpointFile)))) return "";
  if (verified.error().code != ErrorCode::kCorruption) return std::unexpected(verified.error());
  return verified.error().message;
}

// The files go first, because a start deletes those that the manifest does not list.
Result<std::vector<std::string>> HistoryCheck::RemoveDamaged(LogLocation& location) {
  std::vector<HistoryPeriod>& periods = location.manifest.retained;
  HF_CHECK(damaged_periods_ > 0 && damaged_periods_ <= periods.size());
  std::vector<std::string> side_files;
  for (const LogFileEntry& file : FilesOfPeriods(std::span(periods).first(damaged_periods_))) {
    const std::string path = JoinPath(location.directory, file.name);
    if (file.type == LogFileType::kCheckpoint) {
      HF_TRY_STATUS(RemoveCheckpointDirectory(fs_, path));
    } else if (HF_TRY(fs_.Exists(path))) {
      side_files.push_back(HF_TRY(SetAsideAsUnlisted(fs_, path)));
    }
  }
  periods.erase(periods.begin(), periods.begin() + static_cast<std::ptrdiff_t>(damaged_periods_));
  HF_TRY_STATUS(WriteManifest(fs_, location.manifest_path, location.manifest));
  damage_.clear();
  damaged_periods_ = 0;
  return side_files;
}

}  // namespace holdfast::aof
