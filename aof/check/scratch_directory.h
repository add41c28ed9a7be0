// A directory for what nobody wants to keep: of the machine's own, in the place for temporary files
// (TMPDIR), gone with all that is in it when this is destroyed. A process that is killed leaves it.
// One owner.
#pragma once

#include <string>
#include <utility>

#include "holdfast/result.h"

namespace holdfast::aof {

class ScratchDirectory {
 public:
  static Result<ScratchDirectory> Make();
  ScratchDirectory() = default;  // none
  ~ScratchDirectory();
  ScratchDirectory(ScratchDirectory&& other) noexcept : path_(std::exchange(other.path_, {})) {}
  ScratchDirectory& operator=(ScratchDirectory&& other) noexcept {
    std::swap(path_, other.path_);
    return *this;
  }

  const std::string& path() const { return path_; }  // empty: none

 private:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}
  std::string path_;
};

}  // namespace holdfast::aof
