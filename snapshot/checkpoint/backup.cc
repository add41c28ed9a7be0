#include "snapshot/checkpoint/backup.h"

#include <fmt/core.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/read/log_recovery.h"
#include "aof/read/salvage_files.h"
#include "aof/volume_quirks.h"
#include "engine/support/file_modes.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/damage_file.h"
#include "snapshot/checkpoint/dictionary_copies.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/env/copy_file.h"
#include "snapshot/format/dictionary_file.h"

namespace holdfast::snapshot {
namespace {

using aof::JoinPath;

// Whatever stands in the way of a link (another file system, one that has none), a copy will do.
bool Link(const std::string& from, const std::string& to) {
  return rocksdb::Env::Default()->LinkFile(from, to).ok();
}

bool ListsSameFile(const CheckpointMetadata& metadata, const CheckpointFileEntry& entry) {
  const auto found =
      std::ranges::lower_bound(metadata.files, entry.name, {}, &CheckpointFileEntry::name);
  return found != metadata.files.end() && *found == entry;
}

constexpr char kUnfinishedEnd[] = ".unfinished";
// Which a file system of its own has from the beginning.

// The directory that becomes the backup, or holds the one before.
class TargetDirectory final : public Backup {
 public:
  TargetDirectory(FileSystem& files, BackupSource source, std::string directory,
                  BackupProgress progress)
      : files_(files),
        progress_(std::move(progress)),
        source_(std::move(source)),
        directory_(std::move(directory)),
        logs_(JoinPath(directory_, source_.append_dirname)),
        unfinished_(logs_ + kUnfinishedEnd),
        manifest_name_(aof::ManifestFileName(source_.append_filename)) {}
  ~TargetDirectory() override {
    if (earlier_) {
      RemoveUnlisted();
    } else if (!renamed_) {
      RemoveNew();
    }
  }

  // Makes the place for a checkpoint, which shows that there can be one.
  Status Begin() {
    HF_CHECK(path_.empty() && lock_ == nullptr);
    if (!HF_TRY(files_.Exists(directory_))) {
      HF_TRY_STATUS(files_.CreateDirectory(directory_));
      created_ = true;
    }
    // First: a lock file is not to appear in a directory that is somebody else's.
    HF_TRY_STATUS(Look());
    lock_ = HF_TRY(files_.Lock(JoinPath(directory_, source_.lock_name)));
    HF_TRY_STATUS(Look());
    HF_TRY_STATUS(RemoveUnfinished());  // what a crash left
    sequence_ = 1;
    if (earlier_)
      sequence_ +=
          earlier_->base ? earlier_->base->sequence : earlier_->checkpoints.back().sequence;
    path_ = JoinPath(WorkDirectory(), aof::CheckpointName(source_.append_filename, sequence_));
    HF_TRY_STATUS(files_.CreateDirectory(WorkDirectory()));
    HF_TRY(files_.Open(JoinPath(WorkDirectory(), kBackupMark), {.write = true, .create = true}));
    HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files_, path_));
    return files_.CreateDirectory(path_);
  }

  Status Take(const std::string& checkpoint, uint64_t id,
              const std::atomic<bool>& cancelled) override {
    HF_CHECK(!path_.empty() && !renamed_);
    HF_TRY_STATUS(PrepareEarlier());
    if (earlier_ && !earlier_->base && earlier_->checkpoints.back().id == id) return {};
    HF_TRY_STATUS(Fill(checkpoint, id, cancelled));
    return Publish();
  }

  Status TakeBase(const FileWriter& write_base, const std::atomic<bool>& cancelled) override {
    HF_CHECK(!path_.empty() && !renamed_);
    HF_TRY_STATUS(PrepareEarlier());
    HF_TRY_STATUS(files_.RemoveDirectory(path_));
    const std::string name = aof::BaseFileName(source_.append_filename, sequence_);
    path_ = JoinPath(WorkDirectory(), name);
    const uint64_t id = HF_TRY(write_base(path_));
    HF_TRY_STATUS(files_.SyncDirectory(WorkDirectory()));
    aof::LogReader reader(files_, {{.path = path_, .base = true, .id = id}});
    aof::LogBatch batch;
    while (HF_TRY(reader.Next(batch))) {
      if (cancelled.load()) return MakeError(ErrorCode::kUnavailable, kBackupCancelled);
    }
    if (reader.verdict().kind != aof::LogVerdict::Kind::kSound)
      return MakeError(ErrorCode::kCorruption, reader.verdict().Text());
    aof::Manifest manifest;
    manifest.hash_key = source_.hash_key;
    manifest.base = {
        .name = name, .sequence = sequence_, .type = aof::LogFileType::kBase, .id = id};
    HF_TRY_STATUS(aof::WriteManifest(files_, JoinPath(WorkDirectory(), manifest_name_), manifest));
    return Publish();
  }

 private:
  // Who made the earlier backup may have left it open to other users, or may have been killed
  // before its name was durable. Its tables keep their modes, which they share with other backups.
  Status PrepareEarlier() {
    if (!earlier_) return {};
    for (const std::string_view name :
         {std::string_view(source_.append_dirname), std::string_view(source_.lock_name),
          aof::kDamagedDirectory})
      CloseToOthers(JoinPath(directory_, name));
    return files_.SyncDirectory(directory_);
  }

  Status RemoveFileOrCheckpoint(const std::string& path) {
    return HF_TRY(files_.IsDirectory(path)) ? aof::RemoveCheckpointDirectory(files_, path)
                                            : files_.Unlink(path);
  }

  Status Publish() {
    if (earlier_) {
      RemoveEarlier();
      return {};
    }
    HF_TRY_STATUS(files_.Rename(unfinished_, logs_));
    renamed_ = true;
    HF_TRY_STATUS(files_.SyncDirectory(directory_));
    return created_ ? files_.SyncDirectory(aof::DirectoryOf(directory_)) : Status();
  }

  // kInvalidArgument unless there is nothing yet, or an earlier backup, of this data set.
  Status Look() {
    const auto refuse = [this](std::string_view what) -> Status {
      return MakeError(ErrorCode::kInvalidArgument,
                       fmt::format("{} is {}: nothing was changed", directory_, what));
    };
    earlier_.reset();
    bool empty = true;
    bool more = false;  // than a backup has
    for (const std::string& name : HF_TRY(files_.List(directory_))) {
      if (name == source_.lock_name ||
          (aof::IsForeignFolder(name) && name != source_.append_dirname) ||
          name == source_.append_dirname + kUnfinishedEnd)
        continue;
      empty = false;
      // A backup that aof-check has salvaged is still a backup.
      more |= name != source_.append_dirname && name != aof::kDamagedDirectory;
    }
    if (empty) return {};
    auto manifest = aof::ReadManifest(files_, JoinPath(logs_, manifest_name_));
    if (!manifest && manifest.error().code == ErrorCode::kNotFound)
      return refuse("neither empty nor a backup");
    const aof::Manifest earlier = HF_TRY(std::move(manifest));
    if (earlier.hash_key != source_.hash_key) return refuse("not a backup of this data set");
    // A store that was opened there may have left a checkpoint and no log, but its live tier too.
    if (!earlier.incremental.empty() || (!earlier.base && earlier.checkpoints.empty()) || more)
      return refuse("a data directory that has been written to, not a backup");
    earlier_ = earlier;
    return {};
  }

  // A new backup gets its log directory, and with it all that it is, by one rename; in an earlier
  // one the manifest switches.
  const std::string& WorkDirectory() const { return earlier_ ? logs_ : unfinished_; }

  void Report(uint64_t done_bytes) const {
    if (progress_) progress_(done_bytes, bytes_to_copy_ + bytes_to_verify_);
  }

  Status Fill(const std::string& checkpoint, uint64_t id, const std::atomic<bool>& cancelled) {
    const auto go_on = [this, &cancelled](uint64_t done, uint64_t all) -> Status {
      if (all > 0) {
        const double share = static_cast<double>(done) / static_cast<double>(all);
        Report(bytes_to_copy_ +
               static_cast<uint64_t>(share * static_cast<double>(bytes_to_verify_)));
      }
      if (!cancelled.load(std::memory_order_relaxed)) return {};
      return MakeError(ErrorCode::kUnavailable, kBackupCancelled);
    };
    const auto take_and_verify = [&]() -> Status {
      HF_TRY_STATUS(TakeFiles(checkpoint, id, cancelled));
      HF_TRY_STATUS(WriteSpareFile(files_, path_));
      for (const std::string& made : {path_, WorkDirectory()})
        HF_TRY_STATUS(files_.SyncDirectory(made));
      return VerifyCheckpoint(files_, path_, go_on,
                              verified_before_ ? &*verified_before_ : nullptr);
    };
    Status taken = take_and_verify();
    // The damage may be in a table of the earlier backup, which would fail every later one too.
    if (!taken && taken.error().code == ErrorCode::kCorruption && has_linked_earlier_) {
      trusts_earlier_ = false;
      bytes_to_copy_ = bytes_to_verify_ = 0;
      HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files_, path_));
      HF_TRY_STATUS(files_.CreateDirectory(path_));
      taken = take_and_verify();
    }
    HF_TRY_STATUS(std::move(taken));
    HF_TRY_STATUS(go_on(0, 0));
    aof::Manifest manifest;
    manifest.hash_key = source_.hash_key;
    manifest.checkpoints.push_back({.name = aof::CheckpointName(source_.append_filename, sequence_),
                                    .sequence = sequence_,
                                    .id = id});
    return aof::WriteManifest(files_, JoinPath(WorkDirectory(), manifest_name_), manifest);
  }

  Status TakeFiles(const std::string& checkpoint, uint64_t id, const std::atomic<bool>& cancelled) {
    const CheckpointMetadata metadata = HF_TRY(ReadCheckpoint(files_, checkpoint));
    if (metadata.id != id || metadata.hash_key != source_.hash_key)
      return MakeError(ErrorCode::kCorruption,
                       fmt::format("{} is not the expected checkpoint", checkpoint));
    if (const Status whole = RefuseDamagedKeys(metadata); !whole && !source_.partial) {
      return MakeError(
          whole.error().code,
          whole.error().message + ". BACKUP TO <new directory> PARTIAL saves the rest");
    }
    std::optional<CheckpointMetadata>& before = verified_before_;
    before.reset();
    std::string before_path;
    if (earlier_ && trusts_earlier_) {
      if (!earlier_->base) {
        before_path = JoinPath(logs_, earlier_->checkpoints.back().name);
        // A damaged one is no reason not to make a new one.
        if (auto read = ReadCheckpoint(files_, before_path)) before = *std::move(read);
      }
      if (HasDamagedKeys(metadata) && !(before && HasDamagedKeys(*before))) {
        return MakeError(ErrorCode::kInvalidArgument,
                         fmt::format("{} holds a whole backup, which a partial one must not "
                                     "replace: use a new directory",
                                     directory_));
      }
    }
    const DictionaryCopies dictionaries =
        HF_TRY(CheckDictionaryCopies(files_, checkpoint, metadata));
    // The links come first, because they show how much is left to copy.
    std::vector<const CheckpointFileEntry*> to_copy;
    for (const CheckpointFileEntry& entry : metadata.files) {
      bytes_to_verify_ += entry.bytes;
      const std::string from = JoinPath(checkpoint, entry.name);
      const std::string to = JoinPath(path_, entry.name);
      // Both are copied from a sound one. Links to one file would share its damage.
      if (IsDictionaryFile(entry.name)) {
        HF_TRY_STATUS(CopyFile(files_, JoinPath(checkpoint, dictionaries.sound_name), to));
        continue;
      }
      if (Link(from, to)) continue;
      const bool there = before && ListsSameFile(*before, entry);
      if (there && Link(JoinPath(before_path, entry.name), to)) {
        has_linked_earlier_ = true;
        continue;
      }
      to_copy.push_back(&entry);
      bytes_to_copy_ += entry.bytes;
    }
    uint64_t copied_bytes = 0;
    for (const CheckpointFileEntry* entry : to_copy) {
      Report(copied_bytes);
      HF_TRY_STATUS(CopyFile(files_, JoinPath(checkpoint, entry->name),
                             JoinPath(path_, entry->name), &cancelled));
      copied_bytes += entry->bytes;
    }
    HF_CHECK(copied_bytes == bytes_to_copy_);
    Report(copied_bytes);
    return CopyFile(files_, JoinPath(checkpoint, aof::kCheckpointFile),
                    JoinPath(path_, aof::kCheckpointFile));
  }

  // All but what Begin made: also what a switch left behind that failed when it was done.
  void RemoveEarlier() {
    HF_CHECK(!path_.empty());
    const auto names = files_.List(logs_);
    if (!names) return;
    for (const std::string& name : *names) {
      const std::string path = JoinPath(logs_, name);
      const bool has_data = name.starts_with(source_.append_filename) &&
                            (name.ends_with(".checkpoint") || name.ends_with(".base.aof"));
      if (has_data && path != path_) static_cast<void>(RemoveFileOrCheckpoint(path));
    }
  }

  // What Begin made, if the manifest does not name it: after an error of Fill's switch it may.
  void RemoveUnlisted() {
    if (path_.empty()) return;
    const auto manifest = aof::ReadManifest(files_, JoinPath(logs_, manifest_name_));
    if (!manifest && manifest.error().code != ErrorCode::kNotFound) return;
    const auto is_named = [this](const auto& entry) {
      return JoinPath(logs_, entry.name) == path_;
    };
    if (manifest && std::ranges::any_of(manifest->checkpoints, is_named)) return;
    if (manifest && manifest->base && is_named(*manifest->base)) return;
    static_cast<void>(RemoveFileOrCheckpoint(path_));
  }

  // Of a backup that was not finished.
  Status RemoveUnfinished() {
    if (!HF_TRY(files_.Exists(unfinished_))) return {};
    for (const std::string& name : HF_TRY(files_.List(unfinished_))) {
      HF_TRY_STATUS(RemoveFileOrCheckpoint(JoinPath(unfinished_, name)));
    }
    return files_.RemoveDirectory(unfinished_);
  }

  // The directory is what it was; without the lock somebody else may have made what is in it.
  void RemoveNew() {
    if (lock_ != nullptr) {
      static_cast<void>(RemoveUnfinished());
      static_cast<void>(files_.Unlink(JoinPath(directory_, source_.lock_name)));
    }
    if (created_) static_cast<void>(files_.RemoveDirectory(directory_));
  }

  FileSystem& files_;
  const BackupProgress progress_;
  const BackupSource source_;
  const std::string directory_;
  const std::string logs_;
  const std::string unfinished_;  // what becomes logs_
  const std::string manifest_name_;
  bool created_ = false;        // the directory
  bool renamed_ = false;        // unfinished_ is logs_ now
  bool trusts_earlier_ = true;  // The files of the earlier backup may be linked.
  bool has_linked_earlier_ = false;
  int64_t sequence_ = 0;
  uint64_t bytes_to_copy_ = 0;  // These belong to the files that could not be linked.
  uint64_t bytes_to_verify_ = 0;
  std::string path_;  // of the checkpoint or the base that is made
  std::optional<aof::Manifest> earlier_;
  std::optional<CheckpointMetadata> verified_before_;  // This is the earlier backup's checkpoint.
  std::unique_ptr<FileLock> lock_;
};

}  // namespace

Result<std::unique_ptr<Backup>> BeginBackup(FileSystem& files, const BackupSource& source,
                                            const std::string& target, BackupProgress progress) {
  HF_CHECK(!target.empty() && !target.ends_with('/'));
  if (HF_TRY(files.Exists(target)) && !HF_TRY(files.IsDirectory(target)))
    return MakeError(ErrorCode::kInvalidArgument, target + " is not a directory");
  auto backup = std::make_unique<TargetDirectory>(files, source, target, std::move(progress));
  HF_TRY_STATUS(backup->Begin());
  return backup;
}

}  // namespace holdfast::snapshot
