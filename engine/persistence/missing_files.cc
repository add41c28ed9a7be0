#include "engine/persistence/missing_files.h"

#include <chrono>
#include <set>
#include <span>
#include <utility>

#include "aof/format/manifest.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/save/save_scheduler.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast {

void MissingFiles::Tick() {
  constexpr int64_t kPauseMs = 2000;
  {
    const MutexLock lock(mutex_);
    const int64_t now_ms = core_.clock().MonotonicMs();
    if (!checked_ms_) checked_ms_ = now_ms;
    if (now_ms - *checked_ms_ < kPauseMs) return;
    checked_ms_ = now_ms;
  }
  if (NeedsSave()) scheduler_.NoteLostFiles(/*saves_now=*/true);
}

void MissingFiles::CheckBeforeStop() {
  {
    const MutexLock lock(mutex_);
    is_complete_ = false;
  }
  if (NeedsSave()) scheduler_.NoteLostFiles(/*saves_now=*/false);
}

// A store without a cold tier opens its log at run time, so its catalog is stable only after that.
bool MissingFiles::NeedsSave() {
  const bool logs = core_.log().active() != nullptr;
  if (!enabled_.load() || core_.loading() || core_.role() != nullptr ||
      (!logs && !directory_.has_tier()))
    return false;
  const MutexLock lock(mutex_);
  LogCatalog& catalog = *directory_.catalog();
  if (catalog.withheld()) return false;
  const aof::Manifest manifest = catalog.manifest();
  if (!logs && manifest.checkpoints.empty()) return false;
  const std::string of_log = MissingOfLog(manifest);
  const std::string replaced = logs && of_log.empty() ? catalog.FindReplacedLog() : "";
  std::string missing = replaced.empty() ? of_log : "The original of " + replaced;
  if (missing.empty() && !manifest.checkpoints.empty())
    missing = MissingOfCheckpoint(manifest.checkpoints.back());
  const Status owned = missing.empty() ? Status() : directory_.CheckOwnership();
  const bool saves = !missing.empty() && owned;
  // A save removes files only after it has changed the manifest.
  if (catalog.withheld() || catalog.manifest() != manifest) return false;
  if (!std::exchange(reported_, !missing.empty()) && !missing.empty()) {
    core_.Report(LogLevel::kWarning,
                 missing + (saves ? " is missing, so the data set is saved again"
                                  : " is missing, because " + owned.error().message));
  }
  // A replaced file may lack its last writes. A restore notices that, so the history can stay, but
  // a repair from an older checkpoint would not.
  const bool misleads_repair = !replaced.empty() && core_.config().Integer("snapshot-keep") > 1;
  if (saves && (!of_log.empty() || misleads_repair)) catalog.NoteUnloggedChange();
  return saves;
}

std::string MissingFiles::MissingOfLog(const aof::Manifest& manifest) const {
  std::vector<std::string> names = {aof::ManifestFileName(core_.config().Text("appendfilename"))};
  if (manifest.base) names.push_back(manifest.base->name);
  const size_t first =
      manifest.checkpoints.empty() ? 0 : manifest.FirstLogOf(manifest.checkpoints.back());
  HF_CHECK(first <= manifest.incremental.size());
  for (const aof::LogFileEntry& file : std::span(manifest.incremental).subspan(first))
    names.push_back(file.name);
  return FirstMissing(directory_.LogDirectory(), names).value_or("");
}

// The metadata is read only once, because an idle server reads nothing.
std::string MissingFiles::MissingOfCheckpoint(const aof::CheckpointEntry& checkpoint) {
  const std::string path = aof::JoinPath(directory_.LogDirectory(), checkpoint.name);
  if (checkpoint_id_ != checkpoint.id) {
    auto metadata =
        snapshot::ReadCheckpoint(core_.file_system(), path, snapshot::TableChecks::kNone);
    if (!metadata)
      return metadata.error().code == ErrorCode::kCorruption ? "A part of " + path : "";
    checkpoint_id_ = checkpoint.id;
    version_.reset();
    checkpoint_files_ = {std::string(aof::kCheckpointFile)};
    for (snapshot::CheckpointFileEntry& file : metadata->files)
      checkpoint_files_.push_back(std::move(file.name));
  }
  const int64_t now_ms = core_.clock().MonotonicMs();
  if (const auto version = DirectoryVersion::Of(path); !version || version != version_) {
    version_ = version;
    version_since_ms_ = now_ms;
    is_complete_ = false;
  }
  if (is_complete_) return {};
  const std::optional<std::string> missing = FirstMissing(path, checkpoint_files_);
  is_complete_ = missing == "" && std::chrono::milliseconds(now_ms - version_since_ms_) >=
                                      DirectoryVersion::kLongestTick;
  return missing.value_or("");
}

std::optional<std::string> MissingFiles::FirstMissing(const std::string& directory,
                                                      const std::vector<std::string>& names) const {
  const Result<std::vector<std::string>> listed = core_.file_system().List(directory);
  if (!listed && listed.error().code == ErrorCode::kNotFound) return directory;
  if (!listed) return std::nullopt;
  const std::set<std::string_view> present(listed->begin(), listed->end());
  for (const std::string& name : names) {
    // A listing can miss a file that is being replaced by a rename.
    std::string path = present.contains(name) ? "" : aof::JoinPath(directory, name);
    if (!path.empty() && !core_.file_system().Exists(path).value_or(true)) return path;
  }
  return "";
}

}  // namespace holdfast
