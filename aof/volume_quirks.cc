#include "aof/volume_quirks.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

bool LacksDirectorySync(const std::string& directory) {
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return false;
  const bool lacks = ::fsync(descriptor) != 0 && IsUnsupportedCall(errno);
  ::close(descriptor);
  return lacks;
}

}  // namespace

bool IsUnsupportedCall(int error) {
  HF_CHECK(error != 0);
  return error == EINVAL || error == ENOSYS || error == EOPNOTSUPP;
}

// A call that adds no blocks is still right if the file already has blocks for its whole size.
int AllocateSpace(int descriptor, uint64_t offset, uint64_t bytes) {
  constexpr off_t kBytesOfABlock = 512;
  HF_CHECK(descriptor >= 0);
  struct stat before = {};
  struct stat after = {};
  if (::fstat(descriptor, &before) != 0) return errno;
  while (::fallocate(descriptor, 0, static_cast<off_t>(offset), static_cast<off_t>(bytes)) != 0) {
    if (errno != EINTR) return IsUnsupportedCall(errno) ? EOPNOTSUPP : errno;
  }
  if (::fstat(descriptor, &after) != 0) return errno;
  const off_t added = after.st_size - std::max(before.st_size, static_cast<off_t>(offset));
  const off_t claimed = (after.st_blocks - before.st_blocks) * kBytesOfABlock;
  const bool has_gap = after.st_blocks * kBytesOfABlock < after.st_size;
  return added > 0 && claimed < added / 2 && has_gap ? EOPNOTSUPP : 0;
}

int MeasureVolume(const std::string& path, struct statvfs& volume) {
  while (::statvfs(path.c_str(), &volume) != 0) {
    if (errno == EINTR) continue;
    if (!IsUnsupportedCall(errno)) return errno;
    volume = {};
    return ::access(path.c_str(), F_OK) == 0 ? 0 : errno;
  }
  return 0;
}

bool HasUnknownSize(const std::string& path) {
  struct statvfs volume = {};
  return MeasureVolume(path, volume) == 0 && volume.f_blocks == 0;
}

bool IsForeignFolder(std::string_view name) {
  HF_CHECK(!name.empty() && !name.contains('/'));
  // These are the names of ext4, NetApp over SMB, Synology and Windows.
  constexpr std::array<std::string_view, 7> kNames = {"lost+found",
                                                      "~snapshot",
                                                      "#snapshot",
                                                      "#recycle",
                                                      "@eaDir",
                                                      "$RECYCLE.BIN",
                                                      "System Volume Information"};
  // The name of a checkpoint begins with `appendfilename`, which may begin with a dot.
  return std::ranges::find(kNames, name) != kNames.end() ||
         (name.starts_with('.') && !name.contains(".checkpoint"));
}

std::vector<std::string> WarningsOfVolume(const std::string& directory) {
  std::vector<std::string> warnings;
  if (HasUnknownSize(directory)) {
    warnings.push_back(fmt::format(
        "The volume of {} reports no size, so the store cannot tell when it is nearly full. Set "
        "max-disk to keep the store within it",
        directory));
  }
  if (LacksDirectorySync(directory)) {
    warnings.push_back(fmt::format(
        "The volume of {} cannot sync a directory, so a power failure may lose files that were "
        "just created or renamed",
        directory));
  }
  return warnings;
}

}  // namespace holdfast::aof
