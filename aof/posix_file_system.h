// The FileSystem of the machine: system calls, nothing buffered. The store writes its data files
// through this class. The server handles its text log, pid file and Unix socket file directly.
// What it creates or replaces is closed to other users (engine/support/file_modes.h).
//
// Owner: main() or whoever opens a Db; no state, so one may serve many stores. Any thread may call
// it. A call interrupted by a signal is repeated, a short write is continued. Every error names the
// path, the offset where there is one, and errno's text.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "holdfast/file_system.h"

namespace holdfast::aof {

// Descriptors 0, 1 and 2 are where programs read and print, whatever lies there: a file that gets
// one of them, as the program has closed it, is soon written over. Files opened by this class never
// do. For others: /dev/null takes the place of those that are closed. To be called before each
// opening.
void KeepStandardDescriptors();

class PosixFileSystem : public FileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Unlink(const std::string& path) override;
  Status RemoveDirectory(const std::string& path) override;
  Status SyncDirectory(const std::string& directory) override;
  Status CreateDirectory(const std::string& path) override;
  Result<std::vector<std::string>> List(const std::string& directory) override;
  Result<bool> Exists(const std::string& path) override;
  Result<bool> IsDirectory(const std::string& path) override;
  // flock on `path`, which keeps the holder's process id for the message of the next one. The file
  // stays behind: removing it would let two processes lock two different files of that name.
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  Result<uint64_t> FreeBytes(const std::string& directory) override;
};

}  // namespace holdfast::aof
