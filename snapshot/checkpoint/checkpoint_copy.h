// Gives a restore a directory of its own with the files of a checkpoint, which stays readable when
// the server removes that checkpoint. It uses hard links where the file system allows them.
//
// One thread uses these. Errors are those of the file system and of `progress`. After an error the
// caller removes the new directory.
#pragma once

#include <string>
#include <vector>

#include "aof/check/checkpoint_source.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::snapshot {

// Keeps tables open, so that symbolic links to their file descriptors can stand in for copies. Such
// a link is valid only in this process, and only while this object exists.
class OpenTableLinks {
 public:
  OpenTableLinks() = default;
  ~OpenTableLinks();
  OpenTableLinks(const OpenTableLinks&) = delete;
  OpenTableLinks& operator=(const OpenTableLinks&) = delete;

  // Returns false if the system does not allow it, or if file descriptors are scarce.
  bool Add(const std::string& table, const std::string& link);

 private:
  std::vector<int> descriptors_;
};

// Makes and syncs the new directory `to`. A table that cannot get a hard link gets one of `links`,
// unless that is null. All other files are copied.
Status CopyCheckpointFiles(FileSystem& files, const std::string& from, const std::string& to,
                           OpenTableLinks* links, const aof::CheckpointSource::Progress& progress);

}  // namespace holdfast::snapshot
