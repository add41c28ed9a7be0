// Tells a file or a directory from another one that has taken its path.
//
// It is a plain value for any thread, and nothing here fails.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>

namespace holdfast {

struct FileIdentity {
  uint64_t device = 0;
  uint64_t inode = 0;
  friend bool operator==(const FileIdentity&, const FileIdentity&) = default;

  // There is none if the machine has no such path, as in a file system that the program implements.
  static std::optional<FileIdentity> Of(const std::string& path) {
    struct stat facts = {};
    if (::stat(path.c_str(), &facts) != 0) return std::nullopt;
    return FileIdentity{facts.st_dev, facts.st_ino};
  }
};

}  // namespace holdfast
