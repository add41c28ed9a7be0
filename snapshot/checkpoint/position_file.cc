#include "snapshot/checkpoint/position_file.h"

#include "holdfast/check.h"
#include "snapshot/checkpoint/text_file.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kMostPositionBytes = 4096;

}  // namespace

Status PutPosition(FileSystem& files, const std::string& checkpoint, std::string_view note) {
  HF_CHECK(note.size() < kMostPositionBytes);
  return PutTextFile(files, checkpoint, kPositionFile, note);
}

Result<std::string> ReadPosition(FileSystem& files, const std::string& checkpoint,
                                 const CheckpointMetadata& metadata) {
  return ReadTextFile(files, checkpoint, metadata, kPositionFile);
}

}  // namespace holdfast::snapshot
