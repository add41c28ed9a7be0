#include "snapshot/checkpoint/table_twins.h"

#include <rocksdb/env.h>

#include <algorithm>
#include <cstdint>

#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/env/copy_file.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {
namespace {

// The log directory may be a symbolic link, or the path may be relative, so both ways up are tried.
std::vector<std::string> DirectoriesOfTwins(FileSystem& files, const std::string& checkpoint) {
  const std::string logs = aof::DirectoryOf(checkpoint);
  std::vector<std::string> directories = {aof::JoinPath(aof::DirectoryOf(logs), kLiveTierName)};
  if (!files.Exists(directories.front()).value_or(false))
    directories.front() = aof::JoinPath(aof::JoinPath(logs, ".."), kLiveTierName);
  for (const std::string& name : files.List(logs).value_or(std::vector<std::string>())) {
    if (name.ends_with(".checkpoint")) directories.push_back(aof::JoinPath(logs, name));
  }
  return directories;
}

bool IsAnotherFile(const std::string& path, const std::string& table) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  bool same = false;
  return env.FileExists(path).ok() && !(env.AreFilesSame(path, table, &same).ok() && same);
}

// The end of a table has its unique ID, so the listed checksum tells it from any other table.
bool HasSoundTable(FileSystem& files, const std::string& directory,
                   const CheckpointFileEntry& entry) {
  constexpr uint64_t kReadAheadBytes = uint64_t{1} << 20;
  if (!CheckListedFile(files, directory, entry)) return false;
  const auto bytes =
      TableBytes::Open(*rocksdb::FileSystem::Default(), aof::JoinPath(directory, entry.name));
  const TableLayout layout = ReadTableLayout(*bytes, entry.bytes);
  if (!layout.damage.empty() || !layout.index) return false;
  bytes->SetReadAhead(kReadAheadBytes);
  return std::ranges::all_of(*layout.index, [&bytes](const TableIndexEntry& block) {
    return IsIntactBlock(bytes->Read(block.place.at, block.place.stored_bytes()));
  });
}

Status LinkOrCopyDurably(FileSystem& files, const std::string& from, const std::string& to) {
  if (!rocksdb::Env::Default()->LinkFile(from, to).ok()) return CopyFile(files, from, to);
  return HF_TRY(files.Open(to, {}))->Sync();
}

}  // namespace

std::vector<RestorableTable> FindRestorableTables(FileSystem& files,
                                                  const std::string& checkpoint) {
  std::vector<RestorableTable> tables;
  const auto metadata = ReadCheckpoint(files, checkpoint, TableChecks::kNone);
  if (!metadata) return tables;
  const std::vector<std::string> directories = DirectoriesOfTwins(files, checkpoint);
  for (const CheckpointFileEntry& entry : metadata->files) {
    if (!entry.name.ends_with(".sst")) continue;
    const std::string path = aof::JoinPath(checkpoint, entry.name);
    std::vector<std::string> others = directories;
    std::erase_if(others, [&](const std::string& directory) {
      return !IsAnotherFile(aof::JoinPath(directory, entry.name), path);
    });
    if (others.empty() || HasSoundTable(files, checkpoint, entry)) continue;
    const auto sound = std::ranges::find_if(others, [&](const std::string& directory) {
      return HasSoundTable(files, directory, entry);
    });
    if (sound != others.end()) tables.push_back({entry.name, aof::JoinPath(*sound, entry.name)});
  }
  return tables;
}

Status RestoreTable(FileSystem& files, const std::string& checkpoint,
                    const RestorableTable& table) {
  HF_CHECK(table.name.ends_with(".sst") && !table.twin.empty());
  const std::string unfinished = aof::JoinPath(checkpoint, kUnfinishedRestoration);
  static_cast<void>(files.Unlink(unfinished));
  if (Status made = LinkOrCopyDurably(files, table.twin, unfinished); !made) {
    static_cast<void>(files.Unlink(unfinished));
    return made;
  }
  HF_TRY_STATUS(files.Rename(unfinished, aof::JoinPath(checkpoint, table.name)));
  return files.SyncDirectory(checkpoint);
}

}  // namespace holdfast::snapshot
