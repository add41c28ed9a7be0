// Works out a lost or damaged manifest from the files of a log directory.
//
// The data set begins at the newest checkpoint or base. Its log begins with the file whose first
// frame follows that snapshot point, and ends at the first gap in the file numbers. The hash key is
// that of the checkpoint; a log without a checkpoint does not depend on one. Files that do not fit
// are left out and named, and a note reports what cannot be verified.
//
// One thread calls these functions. The error is kCorruption if the files do not tell where the
// data set begins.
#pragma once

#include <string>
#include <vector>

#include "aof/check/checkpoint_source.h"
#include "aof/format/manifest.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

struct RebuiltManifest {
  Manifest manifest;                  // empty if the directory has no files of this log
  std::vector<std::string> left_out;  // names in the log directory
  std::vector<std::string> notes;     // for the operator
};

// Changes nothing.
Result<RebuiltManifest> RebuildManifest(FileSystem& fs, const std::string& directory,
                                        const std::string& append_filename,
                                        const CheckpointOpener& checkpoints);

// Keeps the old manifest in a side file, gives what is left out the ending .unlisted so that no
// start removes it, and writes the new manifest. Returns the paths of what it has kept.
Result<std::vector<std::string>> InstallManifest(FileSystem& fs, const std::string& path,
                                                 const RebuiltManifest& rebuilt);

}  // namespace holdfast::aof
