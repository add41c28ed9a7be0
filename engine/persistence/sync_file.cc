#include "engine/persistence/sync_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "aof/format/crc32c.h"
#include "aof/format/manifest.h"
#include "aof/write/log_front.h"
#include "engine/core/cluster_role.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/support/parse_text.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// The label is the argument of a PING, so the whole file is also a valid log with an RDB preamble.
// These texts and sizes are stored on disk.
constexpr std::string_view kLabelStart = "*2\r\n$4\r\nPING\r\n$113\r\nholdfast-full-sync-1 ";
constexpr size_t kLabelIdBytes = 40;
constexpr size_t kLabelBytes = kLabelStart.size() + 92 + 2;

std::string FormatLabel(const SyncLabel& label) {
  HF_CHECK(label.id.empty() || IsReplicationId(label.id));
  std::string text = fmt::format("{}{:,<40} {:016x} {:016x} {:08x} ", kLabelStart, label.id,
                                 label.offset, label.rdb_bytes, label.tag);
  text += fmt::format("{:08x}\r\n", aof::Crc32c(0, text));
  HF_CHECK(text.size() == kLabelBytes);
  return text;
}

// Formatting the result again checks the checksum and all other bytes.
std::optional<SyncLabel> ParseLabel(std::string_view text) {
  HF_CHECK(text.size() == kLabelBytes);
  SyncLabel label{.id = std::string(text.substr(kLabelStart.size(), kLabelIdBytes))};
  if (!IsReplicationId(label.id)) label.id.clear();
  size_t at = kLabelStart.size() + kLabelIdBytes + 1;
  const auto read = [&](auto& number) {
    const std::string_view digits = text.substr(at, 2 * sizeof(number));
    ParseNumberInto(digits, number, 16);
    at += digits.size() + 1;
  };
  read(label.offset);
  read(label.rdb_bytes);
  read(label.tag);
  return FormatLabel(label) == text ? std::optional(label) : std::nullopt;
}

Status IgnoreAbsence(Status status) {
  return !status && status.error().code == ErrorCode::kNotFound ? Status() : status;
}

}  // namespace

std::string SyncFile::Path() const { return aof::JoinPath(core_.config().StoreDirectory(), kName); }

std::string SyncFile::IncomingPath() const {
  return aof::JoinPath(core_.config().StoreDirectory(), fmt::format("temp-{}", kName));
}

Status SyncFile::Find() {
  if (directory_.catalog() == nullptr) return {};  // The directory is not locked.
  FileSystem& files = core_.file_system();
  if (HF_TRY(files.Exists(IncomingPath()))) HF_TRY_STATUS(files.Unlink(IncomingPath()));
  const MutexLock lock(mutex_);
  exists_ = HF_TRY(files.Exists(Path()));
  return {};
}

bool SyncFile::IsWanted() const {
  return directory_.has_tier() ||
         (core_.log().writer() != nullptr && core_.config().Bool("appendonly"));
}

Status SyncFile::AllowUnsafe(std::string_view finding, std::string_view remedy,
                             std::string_view consequence) const {
  if (!core_.config().Bool("repl-allow-unsafe-sync")) {
    return MakeError(ErrorCode::kNoSpace,
                     fmt::format("{}: {}, or set 'repl-allow-unsafe-sync yes'", finding, remedy));
  }
  core_.Report(LogLevel::kWarning,
               fmt::format("Replication: {}. {}, because 'repl-allow-unsafe-sync' is set", finding,
                           consequence));
  return {};
}

// The file of an unfinished load is given up only if the next one fits without it but not beside
// it. A file of unknown size is assumed to be as large as the previous one.
Status SyncFile::MakeRoomForTransfer(uint64_t announced_bytes) {
  if (!exists_ || !core_.position().Get().position.incomplete) return {};
  const Result<Opened> kept = Open();
  if (!kept) return {};
  const uint64_t kept_bytes = kept->label.rdb_bytes;
  const uint64_t bytes = announced_bytes != 0 ? announced_bytes : kept_bytes;
  const uint64_t free = HF_TRY(core_.file_system().FreeBytes(core_.config().StoreDirectory()));
  const auto limit = static_cast<uint64_t>(core_.config().Integer("repl-spool-limit"));
  const auto fits = [&](uint64_t room) {
    return bytes <= (limit == 0 ? room / 2 : std::min(limit, room));
  };
  if (fits(free) || !fits(free + kept_bytes)) return {};
  HF_TRY_STATUS(AllowUnsafe(
      fmt::format("the disk has no room for another RDB file beside {}, which is the only whole "
                  "copy of the data",
                  Path()),
      "free disk space", "That file is deleted"));
  return Remove();
}

Result<std::unique_ptr<File>> SyncFile::BeginTransfer(uint64_t announced_bytes) {
  {
    const MutexLock lock(mutex_);
    HF_CHECK(!loading_);
    HF_TRY_STATUS(MakeRoomForTransfer(announced_bytes));
  }
  const std::string path = IncomingPath();
  HF_TRY_STATUS(IgnoreAbsence(core_.file_system().Unlink(path)));
  // Naming the new file as its own model keeps other users from opening it.
  return core_.file_system().Open(path,
                                  {.write = true, .create = true, .exclusive = true, .like = path});
}

// The tag stays the same for as long as the cluster's data may be incomplete, so that the files of
// all leaders in that time remain usable.
uint32_t SyncFile::ChooseTag() const {
  if (core_.role() == nullptr) return 0;
  const PrimaryPosition position = core_.position().Get().position;
  if (position.incomplete && position.database != 0) return position.database;
  return static_cast<uint32_t>(core_.random().NextRandom() % INT32_MAX) + 1;
}

Status SyncFile::Keep(File& file, SyncLabel& label) {
  HF_CHECK(label.rdb_bytes > 0);
  FileSystem& files = core_.file_system();
  const std::string directory = core_.config().StoreDirectory();
  label.tag = ChooseTag();
  const std::string text = FormatLabel(label);
  const std::string_view parts[] = {text};
  HF_TRY_STATUS(file.Truncate(label.rdb_bytes));
  HF_TRY_STATUS(file.WriteAt(label.rdb_bytes, parts));
  HF_TRY_STATUS(file.Sync());
  {
    const MutexLock lock(mutex_);
    HF_CHECK(!loading_);
    HF_TRY_STATUS(files.Rename(IncomingPath(), Path()));
    exists_ = loading_ = true;
    loaded_here_ = false;
    release_.reset();
  }
  return files.SyncDirectory(directory);
}

// Without a log, a restart would go back to the last snapshot, which may be far older than the data
// that was deleted. A snapshot of the empty store is cheap, makes a restart load the file
// instead, and frees the disk space of the previous data.
void SyncFile::NoteCleared() {
  if (directory_.has_tier() && core_.log().active() == nullptr)
    static_cast<void>(scheduler_.SaveAfterOthers(SaveOrigin::kReplication));
}

void SyncFile::NoteLoaded() {
  const MutexLock lock(mutex_);
  loaded_here_ = true;
}

void SyncFile::EndTransfer() {
  static_cast<void>(core_.file_system().Unlink(IncomingPath()));
  const MutexLock lock(mutex_);
  loading_ = false;
}

bool SyncFile::MayComplete(const PrimaryPosition& position) const {
  const MutexLock lock(mutex_);
  return exists_ && position.incomplete;
}

Result<SyncFile::Opened> SyncFile::Open() const {
  std::unique_ptr<File> file = HF_TRY(core_.file_system().Open(Path(), {}));
  const uint64_t size = HF_TRY(file->Size());
  std::string text(kLabelBytes, '\0');
  if (size > kLabelBytes) HF_TRY(file->ReadAt(size - kLabelBytes, text));
  std::optional<SyncLabel> label = ParseLabel(text);
  if (!label || label->rdb_bytes != size - kLabelBytes)
    return MakeError(ErrorCode::kCorruption, "its end is damaged or has an unknown format");
  if (core_.role() != nullptr && label->tag != core_.position().Get().position.database)
    return MakeError(ErrorCode::kNotFound, "it belongs to an earlier synchronization");
  return Opened{.file = std::move(file), .label = *std::move(label)};
}

Status SyncFile::SetAside() {
  const MutexLock lock(mutex_);
  return RenameToUnused();
}

Status SyncFile::RenameToUnused() {
  HF_CHECK(!loading_);
  FileSystem& files = core_.file_system();
  if (const std::string unused = Path() + ".unused"; exists_ && HF_TRY(files.Exists(Path()))) {
    HF_TRY_STATUS(files.Rename(Path(), unused));
    HF_TRY_STATUS(files.SyncDirectory(core_.config().StoreDirectory()));
    core_.Report(LogLevel::kWarning,
                 fmt::format("Replication: the RDB file of an interrupted full synchronization is "
                             "kept as {}. Import it if you need its data, and otherwise delete it",
                             unused));
  }
  exists_ = false;
  release_.reset();
  return {};
}

// If a power failure brings the file back, it is removed again after the next start.
Status SyncFile::Remove() {
  HF_CHECK(exists_ && !loading_);
  HF_TRY_STATUS(IgnoreAbsence(core_.file_system().Unlink(Path())));
  exists_ = false;
  release_.reset();
  return {};
}

// A node begins at its checkpoint, so its position may be out of date until it has caught up.
bool SyncFile::HasCurrentPosition() {
  ClusterRole* role = core_.role();
  if (role != nullptr && !loaded_here_) {
    if (catch_up_ticket_ == 0) catch_up_ticket_ = role->catch_up().Take();
    if (!role->catch_up().IsGranted(catch_up_ticket_)) return false;
  }
  return !core_.loading() &&
         (role == nullptr || role->ServesStaleReads() || role->TryPermit() != nullptr);
}

void SyncFile::Tick() {
  const MutexLock lock(mutex_);
  if (!exists_ || loading_ || !HasCurrentPosition()) return;
  const PrimaryPosition position = core_.position().Get().position;
  if (position.incomplete) return release_.reset();
  if (!release_) release_ = Release{.mark = scheduler_.TakeMark()};
  if (core_.role() != nullptr) return TickInCluster(*release_, position);
  TickStandalone(*release_);
}

// A leader of version 0.4.0 may have ended the synchronization by emptying the cluster. That
// cannot be ruled out if the position has no ID and this node has not finished the load itself.
void SyncFile::TickInCluster(const Release& release, const PrimaryPosition& position) {
  HF_DCHECK(!position.incomplete);
  if (core_.role()->log().covered() < release.mark.log_position) return;
  static_cast<void>(loaded_here_ || !position.id.empty() ? Remove() : RenameToUnused());
}

void SyncFile::TickStandalone(Release& release) {
  if (scheduler_.IsDurable(release.mark)) return static_cast<void>(Remove());
  const config::Config& config = core_.config();
  const bool has_log = scheduler_.SyncedPosition().has_value();
  if (has_log && config.Enum<config::AppendFsync>("appendfsync") != config::AppendFsync::kNo)
    return;
  if (!release.save_requested) {
    release.save_requested =
        scheduler_.StartSave(/*schedule=*/true, SaveOrigin::kReplication).has_value();
  } else if (!has_log && scheduler_.RanOutOfSpaceSince(release.mark) &&
             AllowUnsafe(fmt::format("the disk has no room to save the data beside {}", Path()),
                         "free disk space", "That file is deleted before the data is durable") &&
             Remove()) {
    static_cast<void>(scheduler_.StartSave(/*schedule=*/true, SaveOrigin::kReplication));
  }
}

}  // namespace holdfast
