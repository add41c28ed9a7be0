#include "aof/check/restore_workspace.h"

#include <fmt/core.h>
#include <sys/resource.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <ranges>
#include <system_error>
#include <vector>

#include "aof/volume_quirks.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kUnfinishedRestore = "restore.unfinished";
constexpr std::string_view kRestoreLock = "restore.lock";
constexpr std::string_view kRestoreFiles = "restore-files";

Status RemoveRestoreFiles(const std::string& directory) {
  std::error_code failed;
  std::filesystem::remove_all(JoinPath(directory, kRestoreFiles), failed);
  if (!failed) return {};
  return MakeError(ErrorCode::kIoError,
                   fmt::format("cannot empty {}: {}", directory, failed.message()));
}

// The links to open tables take another quarter of the file descriptors.
std::ptrdiff_t MostPinnedFiles() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return PTRDIFF_MAX;
  return static_cast<std::ptrdiff_t>(limit.rlim_cur / 2);
}

}  // namespace

RestoreWorkspace::~RestoreWorkspace() {
  if (lock_ != nullptr) {
    replay_.Discard();
    files_.UnpinAll();  // The removal needs file descriptors.
    static_cast<void>(RemoveRestoreFiles(directory_));
    static_cast<void>(files_.Unlink(JoinPath(directory_, kRestoreLock)));
  }
  // This fails if another process has its lock file there.
  if (!directory_.empty()) static_cast<void>(files_.RemoveDirectory(directory_));
}

Status RestoreWorkspace::RefuseUsedOutput() {
  const std::string& output = options_.export_path;
  if (!HF_TRY(files_.Exists(output))) return {};
  if (!inside_output_) return MakeError(ErrorCode::kBusy, output + " already exists");
  for (const std::string& name : HF_TRY(files_.List(output))) {
    if (!IsForeignFolder(name) && name != kUnfinishedRestore)
      return MakeError(ErrorCode::kBusy, output + " is not empty: restore to a new directory");
  }
  return {};
}

Status RestoreWorkspace::Open() {
  HF_CHECK(lock_ == nullptr && options_.exports());
  const std::string& output = options_.export_path;
  inside_output_ = options_.export_directory && HF_TRY(files_.IsDirectory(output));
  HF_TRY_STATUS(RefuseUsedOutput());
  directory_ = inside_output_ ? JoinPath(output, kUnfinishedRestore)
                              : fmt::format("{}.{}", output, kUnfinishedRestore);
  HF_TRY_STATUS(files_.CreateDirectory(directory_));
  lock_ = HF_TRY(files_.Lock(JoinPath(directory_, kRestoreLock)));
  return {};
}

Status RestoreWorkspace::Reset() {
  HF_CHECK(lock_ != nullptr);
  replay_.Discard();
  files_.UnpinAll();
  checkpoint_.clear();
  HF_TRY_STATUS(RemoveRestoreFiles(directory_));
  return files_.CreateDirectory(JoinPath(directory_, kRestoreFiles));
}

// A temporary store may report damage as a failure of its own. That must not keep --skip-damaged
// from working.
bool RestoreWorkspace::SwitchToFullCheck(const Error& error) {
  const bool may_be_damage =
      error.code == ErrorCode::kIoError || error.code == ErrorCode::kUnavailable;
  if (verifies_all_ ||
      (error.code != ErrorCode::kCorruption && !(options_.skip_damaged && may_be_damage)))
    return false;
  console_.PrintError(
      fmt::format("warning: all data is verified now, because the restore has met an error: {}",
                  Printable(error.message)));
  HF_CHECK(!options_.patterns.empty());
  verifies_all_ = true;
  return true;
}

// RocksDB opens tables by their paths, so a checkpoint needs a copy. Its files are opened first,
// because copying them to another file system takes long. If they are too many, those that are
// copied last are opened.
Status RestoreWorkspace::Pin(const LogLocation& location) {
  if (!location.checkpoint) return files_.PinLog(location.sources);
  const std::string checkpoint = JoinPath(location.directory, location.checkpoint->name);
  for (const LogSource& source : location.sources) HF_TRY_STATUS(files_.Pin(source.path));
  if (HF_TRY(files_.IsDirectory(checkpoint))) {
    const std::vector<std::string> names = HF_TRY(files_.List(checkpoint));
    for (const std::string& name :
         names | std::views::reverse | std::views::take(MostPinnedFiles()))
      HF_TRY_STATUS(files_.Pin(JoinPath(checkpoint, name)));
    checkpoint_ = checkpoint;
    copy_ = PathOf(location.checkpoint->name);
    console_.BeginStep("Copying the checkpoint");
    const CheckpointSource::Progress progress = console_.ProgressCallback();
    // A restored directory gets links to these files, so they have to outlast the process.
    HF_TRY_STATUS(options_.export_directory
                      ? replay_.CopyCheckpoint(files_, checkpoint, copy_, progress)
                      : replay_.BorrowCheckpoint(files_, checkpoint, copy_, progress));
    for (const std::string& name : names) files_.Unpin(JoinPath(checkpoint, name));
  }
  return files_.PinLog(location.sources);
}

std::string RestoreWorkspace::Resolve(const std::string& checkpoint) const {
  HF_CHECK(!checkpoint.empty());
  return checkpoint == checkpoint_ ? copy_ : checkpoint;
}

std::string RestoreWorkspace::PathOf(std::string_view name) const {
  HF_CHECK(lock_ != nullptr && !name.empty());
  return JoinPath(JoinPath(directory_, kRestoreFiles), name);
}

Status RestoreWorkspace::Publish(const std::string& data_directory,
                                 const std::string& append_dirname) {
  HF_CHECK(options_.export_directory && data_directory.starts_with(directory_));
  const std::string& output = options_.export_path;
  HF_TRY_STATUS(RefuseUsedOutput());  // Somebody may have started a server there meanwhile.
  const std::string to = inside_output_ ? JoinPath(output, append_dirname) : output;
  HF_TRY_STATUS(files_.Rename(
      inside_output_ ? JoinPath(data_directory, append_dirname) : data_directory, to));
  return files_.SyncDirectory(DirectoryOf(to));
}

}  // namespace holdfast::aof
