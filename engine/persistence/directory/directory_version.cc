#include "engine/persistence/directory/directory_version.h"

#include <sys/stat.h>

namespace holdfast {

std::optional<DirectoryVersion> DirectoryVersion::Of(const std::string& directory) {
  struct stat facts = {};
  if (::stat(directory.c_str(), &facts) != 0) return std::nullopt;
  return DirectoryVersion{.device = facts.st_dev,
                          .inode = facts.st_ino,
                          .changed_s = facts.st_ctim.tv_sec,
                          .changed_ns = facts.st_ctim.tv_nsec};
}

}  // namespace holdfast
