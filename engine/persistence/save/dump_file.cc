#include "engine/persistence/save/dump_file.h"

#include <fmt/core.h>

#include <filesystem>
#include <system_error>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/set_aside.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// Returns the entries whose file is still in the directory, under any name.
Result<aof::DumpRecord> DumpsStillIn(FileSystem& files, const std::string& directory,
                                     const aof::DumpRecord& record) {
  aof::DumpRecord present;
  for (const std::string& name : HF_TRY(files.List(directory))) {
    const std::string path = aof::JoinPath(directory, name);
    // A fingerprint begins with the size, so files of other sizes need not be read.
    std::error_code unknown;
    const std::string size = fmt::format("{}-", std::filesystem::file_size(path, unknown));
    const auto next = record.lower_bound(size);
    if (!unknown && (next == record.end() || !next->first.starts_with(size))) continue;
    const auto entry = record.find(HF_TRY(aof::FingerprintDump(files, path)));
    if (entry != record.end()) present.insert(*entry);
  }
  return present;
}

}  // namespace

// CONFIG SET can change the name at any time, so an operation reads it once.
struct DumpFile::Paths {
  std::string directory;
  std::string name;
  std::string dump = aof::JoinPath(directory, name);
  std::string partial = aof::JoinPath(directory, "temp-" + name + ".partial");
  std::string complete = aof::JoinPath(directory, "temp-" + name + ".complete");
  std::string outdated = dump + ".outdated";
  // Stores without persistence may share the directory and the name.
  std::string lock = aof::JoinPath(directory, "holdfast-" + name + ".lock");
};

DumpFile::Paths DumpFile::CurrentPaths() const {
  return {.directory = core_.config().Text("dir"), .name = core_.config().Text("dbfilename")};
}

std::string DumpFile::RecordPath() const {
  return aof::DumpRecordPath(directory_.LogDirectory(), core_.config().Text("appendfilename"));
}

Status DumpFile::Prepare() {
  const aof::LogLocation* log = directory_.location();
  had_own_data_ = core_.role() != nullptr || (log != nullptr && !directory_.has_redis_log() &&
                                              (log->checkpoint || !log->sources.empty()));
  FileSystem& files = core_.file_system();
  const Paths paths = CurrentPaths();
  if (core_.in_memory() || !files.Exists(paths.lock).value_or(false)) return {};
  const auto lock = files.Lock(paths.lock);
  if (!lock) return {};
  static_cast<void>(files.Unlink(paths.partial));
  if (!HF_TRY(files.Exists(paths.complete))) return {};
  if (HF_TRY(files.Exists(paths.dump))) return files.Unlink(paths.complete);
  HF_TRY_STATUS(files.Rename(paths.complete, paths.dump));
  return files.SyncDirectory(paths.directory);
}

// A store that keeps no record would otherwise set its own file aside after each restart.
aof::DumpOrigin DumpFile::OriginOfFirstFile(const std::string& path) const {
  constexpr size_t kHeaderBytes = 48;
  const bool is_own = (directory_.catalog() == nullptr || directory_.is_private()) &&
                      ReadStartOfFile(core_.file_system(), path, kHeaderBytes)
                          .value_or("")
                          .contains("holdfast-ver");
  return is_own ? aof::DumpOrigin::kWritten : aof::DumpOrigin::kAdopted;
}

Status DumpFile::Start() {
  HF_CHECK(core_.loading());
  if (core_.in_memory()) return {};
  FileSystem& files = core_.file_system();
  const Paths paths = CurrentPaths();
  const std::string found = aof::FingerprintDump(files, paths.dump).value_or("");
  if (directory_.catalog() == nullptr || directory_.is_private())
    claim_.emplace(paths.directory, paths.name);
  const MutexLock lock(mutex_);
  has_log_directory_ = directory_.catalog() != nullptr;
  const auto stored = has_log_directory_ ? aof::ReadDumpRecord(files, RecordPath()) : std::nullopt;
  record_ = stored.value_or(aof::DumpRecord());
  const std::string logs = core_.config().Path("appenddirname");
  if ((directory_.is_private() || !has_log_directory_) && files.Exists(logs).value_or(false)) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("{} is not read, because persistence is off. It may hold newer data "
                             "than {}. To load it, start with 'appendonly yes'",
                             logs, paths.dump));
  }
  bool keeps_record = stored || core_.config().Bool("redis-compatible");
  if (!found.empty() && !had_own_data_) {
    record_ = {{found, OriginOfFirstFile(paths.dump)}};
    keeps_record = true;
    if (directory_.has_redis_log())
      core_.Report(LogLevel::kWarning, paths.dump + " is not read: the log is the data set");
  } else if (aof::IsKnownDump(record_, found)) {
    const bool put_back = aof::WasDumpPutBack(files, RecordPath(), paths.dump);
    core_.Report(put_back ? LogLevel::kWarning : LogLevel::kNotice,
                 fmt::format("{} is not read, because the data set is at least as new. {}",
                             paths.dump, aof::DumpRestoreAdvice(directory_.LogDirectory())));
  } else if (!found.empty()) {
    core_.Report(LogLevel::kWarning,
                 aof::DescribeUnknownDump(paths.dump, directory_.LogDirectory()));
    // Earlier versions kept no record of what they imported. If the file is preferred,
    // ChooseDataSet has already found that it is out of date.
    const bool is_leftover =
        config::PrefersDump(core_.config()) ||
        (!stored && aof::PredatesDirectory(paths.dump, directory_.LogDirectory()));
    keeps_record |= is_leftover;
    record_[found] = is_leftover ? aof::DumpOrigin::kAdopted : aof::DumpOrigin::kIgnored;
  }
  is_known_ = aof::IsKnownDump(record_, found);
  is_own_ = is_known_ && record_[found] == aof::DumpOrigin::kWritten;
  if (has_log_directory_) watch_.Begin();
  if (keeps_record && stored != record_) HF_TRY_STATUS(WriteOrRemoveRecord());
  if (is_known_ && has_log_directory_) aof::StampDump(files, RecordPath(), paths.dump);
  return {};
}

Status DumpFile::BeginRecord() {
  const MutexLock lock(mutex_);
  if (has_log_directory_) return {};
  has_log_directory_ = true;
  watch_.Begin();
  if (record_.empty() && !core_.config().Bool("redis-compatible")) return {};
  return WriteOrRemoveRecord();
}

Status DumpFile::WriteRecord() {
  if (!has_log_directory_) return {};
  return aof::WriteDumpRecord(core_.file_system(), RecordPath(), record_);
}

// A full disk must not stop a start. An outdated record could make the next start load the file in
// the place of newer data, which never happens without a record.
Status DumpFile::WriteOrRemoveRecord() {
  if (WriteRecord() || !HF_TRY(core_.file_system().Exists(RecordPath()))) return {};
  HF_TRY_STATUS(core_.file_system().Unlink(RecordPath()));
  return core_.file_system().SyncDirectory(directory_.LogDirectory());
}

Status DumpFile::Replace(const std::function<Status(File&)>& fill) {
  HF_CHECK(!core_.in_memory());
  FileSystem& files = core_.file_system();
  const Paths paths = CurrentPaths();
  HF_TRY_STATUS(files.CreateDirectory(paths.directory));
  const auto lock = HF_TRY(files.Lock(paths.lock));
  const auto write_partial = [&]() -> Status {
    const std::string model = HF_TRY(files.Exists(paths.dump)) ? paths.dump : "";
    const auto file =
        HF_TRY(files.Open(paths.partial, {.write = true, .create = true, .like = model}));
    HF_TRY_STATUS(file->Truncate(0));
    HF_TRY_STATUS(fill(*file));
    return file->Sync();
  };
  Status replaced = write_partial();
  if (replaced) replaced = Install(paths);
  if (replaced) return {};
  static_cast<void>(files.Unlink(paths.partial));
  if (files.Exists(paths.dump).value_or(false)) static_cast<void>(files.Unlink(paths.complete));
  return replaced;
}

// The record names both files for as long as a crash could leave either.
Status DumpFile::Install(const Paths& paths) {
  FileSystem& files = core_.file_system();
  const std::string fresh = HF_TRY(aof::FingerprintDump(files, paths.partial));
  const std::string old = HF_TRY(aof::FingerprintDump(files, paths.dump));
  if (fresh.empty()) return MakeError(ErrorCode::kNotFound, paths.partial + " has been removed");
  const MutexLock lock(mutex_);
  const bool is_own = record_.contains(old) && record_[old] == aof::DumpOrigin::kWritten;
  record_[fresh] = aof::DumpOrigin::kWritten;
  HF_TRY_STATUS(WriteRecord());
  HF_TRY_STATUS(files.Rename(paths.partial, paths.complete));
  if (!old.empty() && !is_own)
    HF_TRY_STATUS(SetAsideEntry(core_, paths.name, "a save has written a newer file"));
  HF_TRY_STATUS(files.Rename(paths.complete, paths.dump));
  is_known_ = true;
  is_own_ = true;
  HF_TRY_STATUS(files.SyncDirectory(paths.directory));
  static_cast<void>(files.Unlink(paths.outdated));
  if (old != fresh) record_.erase(old);
  // Other entries describe files under an earlier `dbfilename`, or files that were moved away.
  if (record_.size() > 1) {
    record_ = DumpsStillIn(files, paths.directory, record_).value_or(record_);
    record_[fresh] = aof::DumpOrigin::kWritten;
  }
  if (WriteRecord() && has_log_directory_) aof::StampDump(files, RecordPath(), paths.dump);
  return {};
}

bool DumpFile::HasKnownFile() {
  const std::string found =
      aof::FingerprintDump(core_.file_system(), CurrentPaths().dump).value_or("");
  const MutexLock lock(mutex_);
  return aof::IsKnownDump(record_, found);
}

// A file of the store's own gets a fixed name, or else a job that runs SAVE would fill the disk.
Status DumpFile::Retire(std::string_view reason) {
  FileSystem& files = core_.file_system();
  const Paths paths = CurrentPaths();
  const std::string found = HF_TRY(aof::FingerprintDump(files, paths.dump));
  const auto rename_own_file = [&]() -> Status {
    HF_TRY_STATUS(files.Rename(paths.dump, paths.outdated));
    core_.Report(LogLevel::kWarning, fmt::format("{} has been renamed to {}, because {}",
                                                 paths.dump, paths.outdated, reason));
    return files.SyncDirectory(paths.directory);
  };
  const MutexLock lock(mutex_);
  if (aof::IsKnownDump(record_, found)) {
    Status moved = record_[found] == aof::DumpOrigin::kWritten
                       ? rename_own_file()
                       : SetAsideEntry(core_, paths.name, reason);
    if (!moved) {
      moved.error().message +=
          ". The data itself has been saved. If the file is mounted, mount it outside of 'dir', "
          "and load it with 'import' and 'import-when-empty yes'";
      return moved;
    }
    record_.erase(found);
    static_cast<void>(WriteRecord());
  }
  is_known_ = false;
  is_own_ = false;
  return {};
}

}  // namespace holdfast
