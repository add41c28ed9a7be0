// Tells cheaply whether the entries of a directory may have changed. Any thread may call it. It
// asks the kernel directly, so a directory of a simulated file system has no version.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace holdfast {

struct DirectoryVersion {
  // Changes within one tick of a file system's clock get the same time, and the coarsest clocks
  // have ticks of this length. A listing stays valid only if it was made so long after its version
  // was first seen.
  static constexpr std::chrono::seconds kLongestTick{2};

  // Returns nullopt, and sets errno, if the directory cannot be examined.
  static std::optional<DirectoryVersion> Of(const std::string& directory);
  friend bool operator==(const DirectoryVersion&, const DirectoryVersion&) = default;

  uint64_t device = 0;
  uint64_t inode = 0;
  int64_t changed_s = 0;
  int64_t changed_ns = 0;
};

}  // namespace holdfast
