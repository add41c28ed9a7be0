#include "engine/persistence/directory/log_catalog.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/read/log_recovery.h"
#include "engine/support/in_parallel.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// What was to be removed already, and may have been.
void TakeHistory(aof::Manifest& manifest, std::vector<std::string>& superseded) {
  for (const aof::LogFileEntry& old : manifest.history) superseded.push_back(old.name);
  manifest.history.clear();
}

void AddSuperseded(const aof::LogFileEntry& entry, Superseded& superseded) {
  const bool is_checkpoint = entry.type == aof::LogFileType::kCheckpoint;
  (is_checkpoint ? superseded.checkpoints : superseded.files).push_back(entry.name);
}

int64_t FirstLogOfPeriod(const aof::HistoryPeriod& period) { return period.logs.front().sequence; }

aof::Manifest WithoutRetainedFiles(aof::Manifest manifest) {
  manifest.retained.clear();
  return manifest;
}

}  // namespace

void RemoveSuperseded(FileSystem& file_system, const std::string& directory, const Superseded& old,
                      size_t threads) {
  const auto remove_files = [&] {
    for (const std::string& file : old.files)
      static_cast<void>(file_system.Unlink(aof::JoinPath(directory, file)));
  };
  const auto remove_checkpoints = [&] {
    for (const std::string& name : old.checkpoints) {
      static_cast<void>(
          aof::RemoveCheckpointDirectory(file_system, aof::JoinPath(directory, name), threads));
    }
  };
  static_cast<void>(ForEachInParallel(2, threads, [&](size_t part) {
    part == 0 ? remove_files() : remove_checkpoints();
    return Status();
  }));
}

LogCatalog::LogCatalog(FileSystem& file_system, std::string manifest_path,
                       std::string append_filename, aof::Manifest manifest, bool written)
    : file_system_(file_system),
      manifest_path_(std::move(manifest_path)),
      append_filename_(std::move(append_filename)),
      manifest_(std::move(manifest)),
      written_(written) {
  directory_.Hold(aof::DirectoryOf(manifest_path_));
  if (!manifest_.incremental.empty()) NoteNewestLog(manifest_.incremental.back().name);
  if (written_) maybe_stored_ = {WithoutRetainedFiles(manifest_)};
  // A new base must not get the name of a retained one.
  for (const aof::LogFileEntry& file : aof::FilesOfPeriods(manifest_.retained)) {
    if (file.type == aof::LogFileType::kBase) newest_base_sequence_ = file.sequence;
  }
}

int64_t LogCatalog::FollowingSequence() const {
  int64_t sequence = manifest_.incremental.empty() ? 1 : manifest_.incremental.back().sequence + 1;
  // A cut of the log may have taken away the file that a checkpoint is followed by.
  for (const aof::CheckpointEntry& checkpoint : manifest_.checkpoints)
    sequence = std::max(sequence, checkpoint.log_sequence.value_or(1));
  // No name stands in a manifest twice.
  for (const aof::LogFileEntry& old : manifest_.history)
    sequence = std::max(sequence, old.sequence + 1);
  return sequence;
}

int64_t LogCatalog::NextSequence() const { return std::max(FollowingSequence(), least_sequence_); }

std::string LogCatalog::NextName() {
  const std::lock_guard lock(mutex_);
  return aof::IncrementalFileName(append_filename_, NextSequence());
}

Result<bool> LogCatalog::CheckStoredManifest() {
  const std::scoped_lock lock(mutex_);
  return CheckStoredManifestLocked();
}

// A manifest that cannot be read counts as a damaged one of this store, which a save repairs.
Result<bool> LogCatalog::CheckStoredManifestLocked() const {
  const Result<aof::Manifest> found = aof::ReadManifest(file_system_, manifest_path_);
  if (!found && found.error().code == ErrorCode::kNotFound) return false;
  const std::string directory = aof::DirectoryOf(manifest_path_);
  const bool is_known =
      found ? maybe_stored_.empty() ||
                  std::ranges::count(maybe_stored_, WithoutRetainedFiles(*found)) > 0
            : found.error().code != ErrorCode::kUnsupported;
  if (is_known && directory_.IsAt(directory).value_or(true)) return true;
  return MakeError(
      ErrorCode::kIoError,
      fmt::format("{} has been replaced with other data, which this store does not overwrite: move "
                  "its own files back, or run SHUTDOWN NOSAVE and start again to load that data",
                  directory));
}

Status LogCatalog::Store(const aof::Manifest& manifest) {
  const bool exists = HF_TRY(CheckStoredManifestLocked());
  if (!exists) directory_.Hold(aof::DirectoryOf(manifest_path_));
  Status written = aof::WriteManifest(file_system_, manifest_path_, manifest);
  if (written) {
    maybe_stored_ = {WithoutRetainedFiles(manifest)};
  } else if (!maybe_stored_.empty()) {
    const Result<aof::Manifest> found = aof::ReadManifest(file_system_, manifest_path_);
    if (found) maybe_stored_ = {WithoutRetainedFiles(*found)};
    if (maybe_stored_.back() != WithoutRetainedFiles(manifest))
      maybe_stored_.push_back(WithoutRetainedFiles(manifest));
  }
  return written;
}

Status LogCatalog::Switch(const aof::Manifest& manifest, const Superseded& added) {
  written_ = false;  // after an error either may be there
  Status status = Store(manifest);
  // The added files would take the room of the next attempt. A rename that lacks space changes
  // nothing, so if the stored manifest is not the new one, none can name them after a crash.
  if (!status && status.error().code == ErrorCode::kNoSpace) {
    const Result<aof::Manifest> stored = aof::ReadManifest(file_system_, manifest_path_);
    if (stored && *stored != manifest)
      RemoveSuperseded(file_system_, aof::DirectoryOf(manifest_path_), added);
  }
  if (!status) return status;
  manifest_ = manifest;
  written_ = true;
  return {};
}

Status LogCatalog::Write() {
  const std::lock_guard lock(mutex_);
  HF_CHECK(!withheld_);
  // Whoever renamed it may have been killed before the name was synced.
  if (written_) return file_system_.SyncDirectory(aof::DirectoryOf(manifest_path_));
  return Switch(manifest_);
}

Status LogCatalog::BeginLog() {
  const std::lock_guard lock(mutex_);
  HF_CHECK(!withheld_);
  if (manifest_.checkpoints.empty() || manifest_.checkpoints.back().log_sequence) return {};
  aof::Manifest changed = manifest_;
  changed.checkpoints.back().log_sequence = NextSequence();
  return Switch(changed);
}

void LogCatalog::Withhold(int64_t newest_there) {
  const std::lock_guard lock(mutex_);
  HF_CHECK(newest_there >= 0);
  withheld_ = true;
  least_sequence_ = std::max(FollowingSequence(), newest_there + 1) + 1;
}

void LogCatalog::NoteUnloggedChange() {
  const std::lock_guard lock(mutex_);
  has_unlogged_change_ = true;
}

aof::Manifest LogCatalog::manifest() {
  const std::lock_guard lock(mutex_);
  return manifest_;
}

Status LogCatalog::List(const std::string& name, uint64_t file_id) {
  const std::lock_guard lock(mutex_);
  const int64_t sequence = NextSequence();
  HF_CHECK(name == aof::IncrementalFileName(append_filename_, sequence));
  aof::Manifest changed = manifest_;
  changed.incremental.push_back(
      {.name = name, .sequence = sequence, .type = aof::LogFileType::kIncremental, .id = file_id});
  if (withheld_) {
    written_ = false;
    manifest_ = std::move(changed);
  } else {
    HF_TRY_STATUS(Switch(changed));
  }
  NoteNewestLog(name);
  return {};
}

void LogCatalog::NoteNewestLog(const std::string& name) {
  newest_log_path_ = aof::JoinPath(aof::DirectoryOf(manifest_path_), name);
  newest_log_.Hold(newest_log_path_);
}

std::string LogCatalog::FindReplacedLog() {
  const std::scoped_lock lock(mutex_);
  return newest_log_.IsAt(newest_log_path_).value_or(true) ? "" : newest_log_path_;
}

int64_t LogCatalog::NextBaseSequence() const {
  const int64_t listed = manifest_.base ? manifest_.base->sequence : 0;
  return std::max(listed, newest_base_sequence_) + 1;
}

std::string LogCatalog::NextBaseName() {
  const std::lock_guard lock(mutex_);
  return aof::BaseFileName(append_filename_, NextBaseSequence());
}

Status LogCatalog::SetFirstBase(const std::string& name, uint64_t file_id) {
  const std::lock_guard lock(mutex_);
  HF_CHECK(!manifest_.base && manifest_.incremental.empty());
  HF_CHECK(name == aof::BaseFileName(append_filename_, 1));
  aof::Manifest changed = manifest_;
  changed.base = aof::LogFileEntry{
      .name = name, .sequence = 1, .type = aof::LogFileType::kBase, .id = file_id};
  return Switch(changed);
}

Result<Superseded> LogCatalog::ReplaceBase(const std::string& name, uint64_t file_id,
                                           const std::string& first_incremental) {
  const std::lock_guard lock(mutex_);
  aof::Manifest changed = manifest_;
  HF_CHECK(changed.checkpoints.empty() || withheld_);  // a base would have to hold what they hold
  const int64_t sequence = NextBaseSequence();
  HF_CHECK(name == aof::BaseFileName(append_filename_, sequence));
  Superseded superseded{.files = void_bases_, .checkpoints = {}};
  TakeHistory(changed, superseded.files);
  for (const aof::CheckpointEntry& checkpoint : std::exchange(changed.checkpoints, {}))
    superseded.checkpoints.push_back(checkpoint.name);
  if (changed.base) superseded.files.push_back(changed.base->name);
  changed.base = aof::LogFileEntry{
      .name = name, .sequence = sequence, .type = aof::LogFileType::kBase, .id = file_id};
  const auto first =
      std::find_if(changed.incremental.begin(), changed.incremental.end(),
                   [&](const aof::LogFileEntry& entry) { return entry.name == first_incremental; });
  HF_CHECK(first != changed.incremental.end());
  for (auto old = changed.incremental.begin(); old != first; ++old)
    superseded.files.push_back(old->name);
  changed.incremental.erase(changed.incremental.begin(), first);
  UpdateHistory(changed, superseded);
  newest_base_sequence_ = sequence;
  if (Status switched = Switch(changed, {.files = {name}, .checkpoints = {}}); !switched) {
    void_bases_.push_back(name);
    return std::unexpected(std::move(switched).error());
  }
  void_bases_.clear();
  withheld_ = false;
  has_unlogged_change_ = false;
  least_sequence_ = 0;
  return superseded;
}

int64_t LogCatalog::NextCheckpointSequence() const {
  const int64_t listed = manifest_.checkpoints.empty() ? 0 : manifest_.checkpoints.back().sequence;
  return std::max(listed, newest_checkpoint_sequence_) + 1;
}

std::string LogCatalog::NextCheckpointName() {
  const std::lock_guard lock(mutex_);
  return aof::CheckpointName(append_filename_, NextCheckpointSequence());
}

std::optional<aof::CheckpointEntry> LogCatalog::PinNewestCheckpoint() {
  const std::lock_guard lock(mutex_);
  if (unlisted_ && (manifest_.checkpoints.empty() ||
                    manifest_.checkpoints.back().sequence < unlisted_->sequence)) {
    pins_.push_back(unlisted_->name);
    return unlisted_;
  }
  if (manifest_.checkpoints.empty()) return std::nullopt;
  pins_.push_back(manifest_.checkpoints.back().name);
  return manifest_.checkpoints.back();
}

Superseded LogCatalog::KeepUnlisted(const std::string& name, uint64_t id) {
  const std::lock_guard lock(mutex_);
  newest_checkpoint_sequence_ = NextCheckpointSequence();
  HF_CHECK(name == aof::CheckpointName(append_filename_, newest_checkpoint_sequence_));
  unlisted_ = aof::CheckpointEntry{.name = name, .sequence = newest_checkpoint_sequence_, .id = id};
  // After a failed switch, the manifest on disk may name one of the void checkpoints.
  if (!written_ && !withheld_) static_cast<void>(Switch(manifest_));
  Superseded superseded;
  for (std::string& old : std::exchange(void_checkpoints_, {name})) {
    const bool stays = !written_ || std::ranges::count(pins_, old) > 0;
    (stays ? void_checkpoints_ : superseded.checkpoints).push_back(std::move(old));
  }
  return superseded;
}

void LogCatalog::Unpin(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto pin = std::ranges::find(pins_, name);
  HF_CHECK(pin != pins_.end());
  pins_.erase(pin);
}

std::vector<std::string> LogCatalog::CheckpointsKeptByPins() {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> names = pins_;
  std::erase_if(names, [this](const std::string& name) {
    return std::ranges::count(void_checkpoints_, name) == 0;
  });
  return names;
}

Result<Superseded> LogCatalog::SwitchToCheckpoint(const std::string& name, uint64_t id,
                                                  const std::string& first_incremental,
                                                  size_t keep) {
  const std::lock_guard lock(mutex_);
  HF_CHECK(keep >= 1);
  aof::Manifest changed = manifest_;
  aof::CheckpointEntry checkpoint{.name = name, .sequence = NextCheckpointSequence(), .id = id};
  HF_CHECK(name == aof::CheckpointName(append_filename_, checkpoint.sequence));
  const auto first =
      std::ranges::find(changed.incremental, first_incremental, &aof::LogFileEntry::name);
  HF_CHECK((first != changed.incremental.end()) == !first_incremental.empty());
  if (!first_incremental.empty()) checkpoint.log_sequence = first->sequence;
  // A log that has come to its end leads from no older checkpoint to this one, and neither does one
  // that was turned on since: what changed in between is in none.
  if (!checkpoint.log_sequence || withheld_ || has_unlogged_change_) {
    for (aof::CheckpointEntry& older : changed.checkpoints) older.log_sequence.reset();
  }
  changed.checkpoints.push_back(checkpoint);
  Superseded superseded{.files = void_bases_, .checkpoints = void_checkpoints_};
  const bool keeps_all = changed.cluster && keeps_history_ && !has_unlogged_change_;
  while (!keeps_all && changed.checkpoints.size() > keep) {
    superseded.checkpoints.push_back(changed.checkpoints.front().name);
    changed.checkpoints.erase(changed.checkpoints.begin());
  }
  if (changed.base) superseded.files.push_back(changed.base->name);
  changed.base.reset();
  TakeHistory(changed, superseded.files);
  for (aof::LogFileEntry& file : changed.TakeSupersededLog()) {
    superseded.files.push_back(file.name);
    file.type = aof::LogFileType::kHistory;
    changed.history.push_back(std::move(file));
  }
  // A crash may leave them. The number of a file that is listed tells that they are older.
  if (!changed.incremental.empty()) changed.history.clear();
  UpdateHistory(changed, superseded);
  newest_checkpoint_sequence_ = checkpoint.sequence;
  if (Status switched = Switch(changed, {.files = {}, .checkpoints = {name}}); !switched) {
    void_checkpoints_.push_back(name);
    return std::unexpected(std::move(switched).error());
  }
  void_bases_.clear();
  void_checkpoints_.clear();
  KeepPinned(superseded);
  withheld_ = false;
  has_unlogged_change_ = false;
  least_sequence_ = 0;
  return superseded;
}

// A pinned checkpoint is removed after the next switch, or at the next start.
void LogCatalog::KeepPinned(Superseded& superseded) {
  for (const std::string& pinned : pins_) {
    if (std::erase(superseded.checkpoints, pinned) > 0) void_checkpoints_.push_back(pinned);
  }
}

void LogCatalog::UpdateHistory(aof::Manifest& changed, Superseded& superseded) const {
  if (!keeps_history_ || withheld_ || has_unlogged_change_ || changed.incremental.empty()) {
    for (aof::LogFileEntry& file : aof::FilesOfPeriods(std::exchange(changed.retained, {}))) {
      AddSuperseded(file, superseded);
      // Without a newer log file, a start after a crash could not tell that this one is obsolete.
      if (!changed.incremental.empty() || file.type != aof::LogFileType::kIncremental) continue;
      file.type = aof::LogFileType::kHistory;
      changed.history.push_back(std::move(file));
    }
    return;
  }
  std::vector<aof::HistoryPeriod> periods;
  for (const aof::LogFileEntry& log : manifest_.incremental) {
    if (log.sequence >= changed.incremental.front().sequence) break;
    const auto start = std::ranges::find(manifest_.checkpoints, std::optional(log.sequence),
                                         &aof::CheckpointEntry::log_sequence);
    if (start != manifest_.checkpoints.end()) {
      periods.push_back({.start = aof::LogFileEntry{.name = start->name,
                                                    .sequence = start->sequence,
                                                    .type = aof::LogFileType::kCheckpoint,
                                                    .id = start->id}});
    } else if (periods.empty() && manifest_.checkpoints.empty()) {
      periods.push_back({.start = manifest_.base});
    }
    if (!periods.empty()) periods.back().logs.push_back(log);
  }
  for (const aof::LogFileEntry& file : aof::FilesOfPeriods(periods)) {
    const size_t found =
        std::erase(superseded.files, file.name) + std::erase(superseded.checkpoints, file.name);
    HF_CHECK(found > 0);
  }
  changed.retained.insert(changed.retained.end(), periods.begin(), periods.end());
}

void LogCatalog::SetKeepsHistory(bool keeps) {
  const std::scoped_lock lock(mutex_);
  keeps_history_ = keeps;
}

Superseded LogCatalog::ReleaseHistory(int64_t first_log) {
  const std::scoped_lock lock(mutex_);
  std::vector<aof::HistoryPeriod>& periods = manifest_.retained;
  const auto last = std::ranges::find(periods, first_log, FirstLogOfPeriod);
  if (last == periods.end()) return {};
  Superseded superseded;
  for (const aof::LogFileEntry& file : aof::FilesOfPeriods({periods.begin(), last + 1}))
    AddSuperseded(file, superseded);
  periods.erase(periods.begin(), last + 1);
  KeepPinned(superseded);
  return superseded;
}

Superseded LogCatalog::MergeHistory(int64_t first_log) {
  const std::scoped_lock lock(mutex_);
  std::vector<aof::HistoryPeriod>& periods = manifest_.retained;
  const auto merged = std::ranges::find(periods, first_log, FirstLogOfPeriod);
  if (merged == periods.end() || merged == periods.begin()) return {};
  Superseded superseded;
  if (const std::optional<aof::LogFileEntry>& start = merged->start)
    AddSuperseded(*start, superseded);
  std::vector<aof::LogFileEntry>& logs = (merged - 1)->logs;
  HF_CHECK(logs.back().sequence + 1 == first_log);
  logs.insert(logs.end(), merged->logs.begin(), merged->logs.end());
  periods.erase(merged);
  KeepPinned(superseded);
  return superseded;
}

// After a failed switch, the manifest on disk may name a newer checkpoint, and the node may have
// deleted the log before that. So only the next snapshot may replace it.
Superseded LogCatalog::ReleaseCheckpoints(int64_t first, int64_t last) {
  const std::scoped_lock lock(mutex_);
  HF_CHECK(manifest_.cluster && !manifest_.checkpoints.empty());
  HF_CHECK(first <= last && last < manifest_.checkpoints.back().sequence);
  const auto is_released = [&](const aof::CheckpointEntry& entry) {
    return entry.sequence >= first && entry.sequence <= last;
  };
  Superseded superseded;
  for (const aof::CheckpointEntry& entry : manifest_.checkpoints) {
    if (is_released(entry)) superseded.checkpoints.push_back(entry.name);
  }
  std::erase_if(manifest_.checkpoints, is_released);
  KeepPinned(superseded);
  if (!written_ || Store(manifest_)) return superseded;
  // The manifest may need the space of these files.
  RemoveSuperseded(file_system_, aof::DirectoryOf(manifest_path_), superseded);
  static_cast<void>(Store(manifest_));
  return {};
}

Status LogCatalog::WriteHistory() {
  const std::scoped_lock lock(mutex_);
  return withheld_ ? Status() : Store(manifest_);
}

}  // namespace holdfast
