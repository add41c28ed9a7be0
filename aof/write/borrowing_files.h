// The file system for the metadata that completes a snapshot. While the store's reserve is lent,
// each call first takes from it the disk space that it lacks, so that a snapshot which has written
// all its data does not fail for some kilobytes.
//
// The other file system and the reserve outlive it and its files. Any thread may call it, and
// errors are passed on.
#pragma once

#include <memory>
#include <string>

#include "aof/forwarding_files.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

class ReserveFile;

class BorrowingFiles final : public ForwardingFiles {
 public:
  BorrowingFiles(FileSystem& files, ReserveFile& reserve)
      : ForwardingFiles(files), reserve_(reserve) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  Status Rename(const std::string& from, const std::string& to) override;

 private:
  ReserveFile& reserve_;
};

}  // namespace holdfast::aof
