// The temporary directory of a restore, and its hold on the files that it reads. The server may go
// on writing, taking snapshots and removing files, and nothing is written to its directory.
//
// The directory is on the file system of the output, and has a fixed name and a lock, so the next
// attempt removes what a killed one has left. One thread owns and uses a workspace. Its destructor
// removes the directory, also after an error.
#pragma once

#include <memory>
#include <string>

#include "aof/check/checker.h"
#include "aof/check/pinned_files.h"

namespace holdfast::aof {

class RestoreWorkspace {
 public:
  RestoreWorkspace(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                   LogReplay& replay)
      : files_(fs),
        options_(options),
        console_(console),
        replay_(replay),
        verifies_all_(!options.verifies_selection()) {}
  ~RestoreWorkspace();
  RestoreWorkspace(const RestoreWorkspace&) = delete;
  RestoreWorkspace& operator=(const RestoreWorkspace&) = delete;

  // Returns kBusy if the output exists, or if another process is writing it.
  Status Open();
  // Releases the source and empties the directory, for another attempt.
  Status Reset();

  // Returns false as long as the restore verifies only what it reads.
  bool verifies_all() const { return verifies_all_; }
  // Only a full check can choose between an older checkpoint, a salvage and a refusal. This returns
  // true if the attempt that has failed with `error` should be repeated with one.
  bool SwitchToFullCheck(const Error& error);

  // The source must be read through this.
  PinnedFiles& files() { return files_; }
  // Pins the log and the checkpoint that `location` begins with.
  Status Pin(const LogLocation& location);
  // Returns the path at which a checkpoint can be read, which differs if it is pinned.
  std::string Resolve(const std::string& checkpoint) const;

  // Returns a path for temporary files.
  std::string PathOf(std::string_view name) const;
  // Makes a synced data directory in the workspace the output, with one rename.
  Status Publish(const std::string& data_directory, const std::string& append_dirname);

 private:
  Status RefuseUsedOutput();

  PinnedFiles files_;
  const CheckOptions& options_;
  CheckConsole& console_;
  LogReplay& replay_;
  bool verifies_all_;
  bool inside_output_ = false;  // The output is an empty directory, which may be a mount point.
  std::string directory_;
  std::unique_ptr<FileLock> lock_;
  std::string checkpoint_;  // This is the server's path of the pinned checkpoint.
  std::string copy_;
};

}  // namespace holdfast::aof
