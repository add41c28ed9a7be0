// The files of a checkpoint that is being received from another node.
//
// The directory has the checkpoint's metadata and a prefix of each other file, so the sizes of the
// files tell where an interrupted transfer continues. One thread uses this class, and its calls
// block on the disk. After an error the directory cannot be trusted and must be removed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::cluster {

class IncomingCheckpoint {
 public:
  IncomingCheckpoint(FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}

  // Checks the names and sizes in the metadata, and prepares the directory. What an earlier
  // transfer has left is kept if its metadata is the same. With `keeps_tables`, so are the tables
  // that both checkpoints list with the same name, size and checksum.
  Status Begin(snapshot::CheckpointMetadata metadata, std::string_view metadata_bytes,
               bool keeps_tables);
  // Appends to the file with that position in the metadata. The bytes must fit its size.
  Status Append(size_t file, std::string_view bytes);
  // Syncs and verifies everything. An error of `keep_going`, which is called often, ends that.
  Status Finish(const std::function<Status()>& keep_going);

  const std::vector<snapshot::CheckpointFileEntry>& entries() const { return metadata_.files; }
  uint64_t stored_bytes(size_t file) const { return stored_bytes_[file]; }
  uint64_t done_bytes() const { return done_bytes_; }
  uint64_t total_bytes() const { return total_bytes_; }

 private:
  Status CheckEntries();
  Status RemoveOtherFiles(bool keeps_tables);
  Status MeasureFiles();

  FileSystem& files_;
  const std::string path_;
  snapshot::CheckpointMetadata metadata_;
  std::vector<uint64_t> stored_bytes_;  // It runs parallel to the files of the metadata.
  uint64_t done_bytes_ = 0;
  uint64_t total_bytes_ = 0;
  std::unique_ptr<File> open_file_;  // It is the file that is partly written, if there is one.
  size_t open_position_ = 0;
  uint64_t unsynced_bytes_ = 0;
};

}  // namespace holdfast::cluster
