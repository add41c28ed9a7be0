#include "snapshot/env/table_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "aof/posix_file_system.h"
#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// The properties of a piece table list its pieces, so they grow with the table.
void PrefetchTableEnd(const std::string& path, bool waits) {
  constexpr off_t kPartOfTable = 1024;
  constexpr off_t kLeastEndBytes = off_t{32} << 10;
  constexpr off_t kMostEndBytes = off_t{128} << 10;
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return;
  if (struct stat facts = {}; ::fstat(fd, &facts) == 0 && facts.st_size > 0) {
    const off_t size = facts.st_size;
    const off_t bytes =
        std::min(size, std::clamp(size / kPartOfTable, kLeastEndBytes, kMostEndBytes));
    ::posix_fadvise(fd, size - bytes, bytes, POSIX_FADV_WILLNEED);
    char last = 0;
    [[maybe_unused]] const ssize_t count = waits ? ::pread(fd, &last, 1, size - 1) : 0;
  }
  ::close(fd);
}

using TableInodes = std::unordered_map<std::string, std::pair<uint64_t, uint64_t>>;

// A listing has the inode of each name, which saves a system call for each table. Some file systems
// report other numbers there, so the first table is checked, and decides whether all are.
TableInodes InodesOfTables(const std::string& directory) {
  TableInodes inodes;
  DIR* stream = ::opendir(directory.c_str());
  if (stream == nullptr) return inodes;
  const int parent = ::dirfd(stream);
  HF_CHECK(parent >= 0);
  struct stat facts = {};
  bool trusts_listing = false;
  while (const dirent* entry = ::readdir(stream)) {
    if (!std::string_view(entry->d_name).ends_with(".sst")) continue;
    if (trusts_listing && entry->d_type == DT_REG) {
      inodes[entry->d_name] = {facts.st_dev, entry->d_ino};
    } else if (::fstatat(parent, entry->d_name, &facts, 0) == 0) {
      trusts_listing = inodes.empty() && entry->d_type == DT_REG && facts.st_ino == entry->d_ino;
      inodes[entry->d_name] = {facts.st_dev, facts.st_ino};
    }
  }
  ::closedir(stream);
  return inodes;
}

}  // namespace

// Waiting for the last read of each batch bounds the number in flight.
void PrefetchTableEnds(const std::string& directory, std::span<const std::string> names) {
  aof::KeepStandardDescriptors();
  size_t started = 0;
  for (const std::string& name : names) {
    if (name.ends_with(".sst"))
      PrefetchTableEnd(fmt::format("{}/{}", directory, name), ++started % kTableEndsPerBatch == 0);
  }
}

std::unordered_set<std::string> SharedTables(const std::string& directory,
                                             const std::string& other) {
  std::unordered_set<std::string> shared;
  const TableInodes others = InodesOfTables(other);
  if (others.empty()) return shared;
  for (const auto& [name, inode] : InodesOfTables(directory)) {
    const auto found = others.find(name);
    if (found != others.end() && found->second == inode) shared.insert(name);
  }
  return shared;
}

}  // namespace holdfast::snapshot
