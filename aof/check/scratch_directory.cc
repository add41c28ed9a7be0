#include "aof/check/scratch_directory.h"

#include <fmt/core.h>
#include <stdlib.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace holdfast::aof {

Result<ScratchDirectory> ScratchDirectory::Make() {
  std::error_code failed;
  std::filesystem::path place = std::filesystem::temp_directory_path(failed);
  if (!failed) place = std::filesystem::absolute(place, failed);
  std::string path = place / "holdfast-scratch-XXXXXX";
  if (!failed && ::mkdtemp(path.data()) == nullptr)
    failed = std::error_code(errno, std::generic_category());
  if (!failed) return ScratchDirectory(std::move(path));
  return MakeError(ErrorCode::kIoError, fmt::format("cannot create the temporary directory {}: {}",
                                                    path, failed.message()));
}

ScratchDirectory::~ScratchDirectory() {
  std::error_code ignored;
  if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

}  // namespace holdfast::aof
