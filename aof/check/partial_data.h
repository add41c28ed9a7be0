// Finds out whether a data set holds only a part of a full synchronization with a primary, from the
// position notes of its checkpoint and its log (docs/formats.md).
//
// The checker owns it, and one thread uses it.
#pragma once

#include <string>
#include <string_view>

#include "aof/read/log_batch.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

class PartialData {
 public:
  static constexpr std::string_view kFinding =
      "the data is incomplete, because a full synchronization with a primary was being loaded. If "
      "the data directory has a file full-sync.rdb, that file has the whole data: export it "
      "instead, or start the server, which completes the load";

  // `checkpoint` is the path of the checkpoint that the log follows.
  Status StartFrom(FileSystem& files, const std::string& checkpoint);
  void Observe(const LogBatch& batch);
  bool found() const { return found_; }

 private:
  void ObserveNote(std::string_view note);

  bool found_ = false;
};

}  // namespace holdfast::aof
