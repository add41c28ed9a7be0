#include "server/cluster/files/incoming_checkpoint.h"

#include <fmt/core.h>

#include <algorithm>

#include "aof/format/manifest.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_files.h"
#include "snapshot/checkpoint/checkpoint_reader.h"

namespace holdfast::cluster {
namespace {

// Small syncs do not hold up the syncs of the log for long.
constexpr uint64_t kIncomingBytesPerSync = uint64_t{8} << 20;

bool IsCheckpointFileName(std::string_view name) {
  constexpr size_t kMostNameBytes = 128;
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' ||
           c == '-' || c == '_';
  };
  return !name.empty() && name.size() <= kMostNameBytes && name.front() != '.' &&
         std::ranges::all_of(name, is_allowed);
}

// Returns null if the metadata does not list that file.
const snapshot::CheckpointFileEntry* FindListedFile(const snapshot::CheckpointMetadata& metadata,
                                                    const std::string& name) {
  const auto found =
      std::ranges::lower_bound(metadata.files, name, {}, &snapshot::CheckpointFileEntry::name);
  return found != metadata.files.end() && found->name == name ? &*found : nullptr;
}

}  // namespace

Status IncomingCheckpoint::Begin(snapshot::CheckpointMetadata metadata,
                                 std::string_view metadata_bytes, bool keeps_tables) {
  HF_CHECK(stored_bytes_.empty());
  metadata_ = std::move(metadata);
  HF_TRY_STATUS(CheckEntries());
  HF_TRY_STATUS(files_.CreateDirectory(path_));
  HF_TRY_STATUS(RemoveOtherFiles(keeps_tables));
  // The new metadata must never be found beside the files of another checkpoint.
  HF_TRY_STATUS(files_.SyncDirectory(path_));
  const std::string metadata_path = aof::JoinPath(path_, aof::kCheckpointFile);
  if (!HF_TRY(files_.Exists(metadata_path)))
    HF_TRY_STATUS(WriteWholeFile(files_, metadata_path, metadata_bytes));
  HF_TRY_STATUS(MeasureFiles());
  const uint64_t free_bytes = HF_TRY(files_.FreeBytes(path_));
  if (total_bytes_ - done_bytes_ <= free_bytes) return {};
  return MakeError(ErrorCode::kNoSpace,
                   fmt::format("it needs {} more bytes in {}, but only {} are free",
                               total_bytes_ - done_bytes_, path_, free_bytes));
}

Status IncomingCheckpoint::CheckEntries() {
  if (entries().empty()) return MakeError(ErrorCode::kCorruption, "its metadata lists no files");
  for (const snapshot::CheckpointFileEntry& entry : entries()) {
    if (!IsCheckpointFileName(entry.name))
      return MakeError(ErrorCode::kCorruption, "its metadata lists a file with an invalid name");
    if (entry.bytes > INT64_MAX - total_bytes_)
      return MakeError(ErrorCode::kCorruption, "its metadata lists a file with an invalid size");
    total_bytes_ += entry.bytes;
  }
  return {};
}

Status IncomingCheckpoint::RemoveOtherFiles(bool keeps_tables) {
  const auto bytes =
      ReadWholeFile(files_, aof::JoinPath(path_, aof::kCheckpointFile), kMostMetadataBytes);
  const auto earlier = snapshot::ParseCheckpoint(bytes.value_or(""), path_);
  const bool is_same = earlier && *earlier == metadata_;
  const bool shares_tables = keeps_tables && earlier && earlier->hash_key == metadata_.hash_key;
  for (const std::string& name : HF_TRY(files_.List(path_))) {
    const snapshot::CheckpointFileEntry* wanted = FindListedFile(metadata_, name);
    if (is_same && (wanted != nullptr || name == aof::kCheckpointFile)) continue;
    if (shares_tables && wanted != nullptr && name.ends_with(".sst")) {
      const snapshot::CheckpointFileEntry* stored = FindListedFile(*earlier, name);
      if (stored != nullptr && *stored == *wanted) continue;
    }
    HF_TRY_STATUS(files_.Unlink(aof::JoinPath(path_, name)));
  }
  return {};
}

// This also creates the files, because no chunk arrives for an empty one.
Status IncomingCheckpoint::MeasureFiles() {
  for (const snapshot::CheckpointFileEntry& entry : entries()) {
    const auto file =
        HF_TRY(files_.Open(aof::JoinPath(path_, entry.name), {.write = true, .create = true}));
    uint64_t bytes = HF_TRY(file->Size());
    if (bytes > entry.bytes) {
      HF_TRY_STATUS(file->Truncate(0));
      bytes = 0;
    }
    stored_bytes_.push_back(bytes);
    done_bytes_ += bytes;
  }
  HF_CHECK(done_bytes_ <= total_bytes_);
  return {};
}

Status IncomingCheckpoint::Append(size_t file, std::string_view bytes) {
  HF_CHECK(file < stored_bytes_.size());
  const snapshot::CheckpointFileEntry& entry = entries()[file];
  HF_CHECK(bytes.size() <= entry.bytes - stored_bytes_[file]);
  if (open_file_ == nullptr) {
    open_file_ = HF_TRY(files_.Open(aof::JoinPath(path_, entry.name), {.write = true}));
    open_position_ = file;
  }
  HF_CHECK(open_position_ == file);
  HF_TRY_STATUS(open_file_->WriteAt(stored_bytes_[file], {&bytes, 1}));
  stored_bytes_[file] += bytes.size();
  done_bytes_ += bytes.size();
  unsynced_bytes_ += bytes.size();
  const bool is_complete = stored_bytes_[file] == entry.bytes;
  if (!is_complete && unsynced_bytes_ < kIncomingBytesPerSync) return {};
  HF_TRY_STATUS(open_file_->Sync());
  unsynced_bytes_ = 0;
  if (is_complete) open_file_.reset();
  return {};
}

Status IncomingCheckpoint::Finish(const std::function<Status()>& keep_going) {
  HF_CHECK(done_bytes_ == total_bytes_ && open_file_ == nullptr);
  // An earlier process may have been killed before it synced a file that it had completed.
  HF_TRY_STATUS(HF_TRY(snapshot::SyncCheckpoint(files_, path_)));
  HF_TRY_STATUS(files_.SyncDirectory(path_));
  HF_TRY_STATUS(files_.SyncDirectory(aof::DirectoryOf(path_)));
  if (HF_TRY(snapshot::ReadCheckpoint(files_, path_)) != metadata_)
    return MakeError(ErrorCode::kCorruption, "its metadata has changed on the disk");
  return snapshot::VerifyDataSet(files_, path_,
                                 [&keep_going](uint64_t, uint64_t) { return keep_going(); });
}

}  // namespace holdfast::cluster
