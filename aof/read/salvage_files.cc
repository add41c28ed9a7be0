#include "aof/read/salvage_files.h"

#include "aof/format/manifest.h"

namespace holdfast::aof {

// Unlink comes first, so that a symbolic link is removed and not followed.
Status RemoveTree(FileSystem& fs, const std::string& path) {
  Status unlinked = fs.Unlink(path);
  if (!unlinked && HF_TRY(fs.IsDirectory(path))) {
    for (const std::string& name : HF_TRY(fs.List(path)))
      HF_TRY_STATUS(RemoveTree(fs, JoinPath(path, name)));
    return fs.RemoveDirectory(path);
  }
  if (!unlinked && unlinked.error().code == ErrorCode::kNotFound) return {};
  return unlinked;
}

}  // namespace holdfast::aof
