#include "engine/persistence/directory/held_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

namespace holdfast {
namespace {

std::optional<std::pair<uint64_t, uint64_t>> DeviceAndInodeOf(const std::string& path) {
  struct stat status = {};
  if (::stat(path.c_str(), &status) != 0) return std::nullopt;
  return std::pair(status.st_dev, status.st_ino);
}

}  // namespace

void HeldFile::Hold(const std::string& path) {
  Release();
  directory_ = ::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  device_and_inode_ = DeviceAndInodeOf(path);
}

void HeldFile::Release() {
  if (directory_ >= 0) ::close(std::exchange(directory_, -1));
  device_and_inode_.reset();
}

std::optional<bool> HeldFile::IsAt(const std::string& path) const {
  if (!device_and_inode_) return std::nullopt;
  return DeviceAndInodeOf(path) == device_and_inode_;
}

}  // namespace holdfast
