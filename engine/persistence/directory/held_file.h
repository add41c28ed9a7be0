// Tells a file or a directory from another one that takes its path. An inode number is reliable
// only while the file is open: it may be reused, and overlayfs may change that of a directory. So
// this class holds a directory open. The caller must keep any other file open, because a second
// descriptor would stay in forked children and keep the file's space in use.
//
// Any thread may call the const methods, and nothing here fails.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace holdfast {

class HeldFile {
 public:
  HeldFile() = default;
  ~HeldFile() { Release(); }
  HeldFile(const HeldFile&) = delete;
  HeldFile& operator=(const HeldFile&) = delete;

  // It holds nothing if the machine has no such path, as in a file system that the program
  // implements.
  void Hold(const std::string& path);
  void Release();
  // Returns whether the path leads to the file, or nothing if none is held.
  std::optional<bool> IsAt(const std::string& path) const;

 private:
  int directory_ = -1;
  std::optional<std::pair<uint64_t, uint64_t>> device_and_inode_;
};

}  // namespace holdfast
