// Keeps the files of a checkpoint readable after a newer snapshot has removed them.
//
// It links them into a directory of its own, and opens a file only to read it. Unlike a pin in the
// store's catalog, this outlasts the reopening of the store, and does not count against `max-disk`.
// The files of a small checkpoint are kept open instead, and so is a file that cannot be linked,
// for example on a full disk.
//
// One thread uses it, and its calls block on the disk. Errors name the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "engine/config/config.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class PinnedCheckpoint {
 public:
  // Removes the links that a killed process has left. The caller holds the node's lock.
  static Status RemoveLeftovers(FileSystem& files, const config::Config& config);

  // No other object has the same index at the same time.
  PinnedCheckpoint(FileSystem& files, const config::Config& config, uint64_t index,
                   size_t file_count);
  ~PinnedCheckpoint();
  PinnedCheckpoint(const PinnedCheckpoint&) = delete;
  PinnedCheckpoint& operator=(const PinnedCheckpoint&) = delete;

  // Pins the file at `path` under that name. It fails with kNotFound if the file is gone.
  Status Add(const std::string& name, const std::string& path);
  // See File::ReadAt.
  Result<size_t> ReadAt(const std::string& name, uint64_t offset, std::span<char> buffer);

 private:
  FileSystem& files_;
  const std::string directory_;
  bool has_directory_ = false;
  std::map<std::string, std::unique_ptr<File>> open_files_;
};

}  // namespace holdfast::cluster
