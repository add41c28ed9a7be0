#include "snapshot/checkpoint/position_file.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kMostPositionBytes = 4096;

}  // namespace

Status PutPosition(FileSystem& files, const std::string& checkpoint, std::string_view note) {
  HF_CHECK(note.size() < kMostPositionBytes);
  if (note.empty()) return {};
  const auto file =
      HF_TRY(files.Open(aof::JoinPath(checkpoint, kPositionFile), {.write = true, .create = true}));
  HF_TRY_STATUS(file->Truncate(0));
  return file->WriteAt(0, {&note, 1});
}

Result<std::string> ReadPosition(FileSystem& files, const std::string& checkpoint,
                                 const CheckpointMetadata& metadata) {
  const auto entry = std::ranges::find(metadata.files, kPositionFile, &CheckpointFileEntry::name);
  if (entry == metadata.files.end()) return std::string();
  const auto file = HF_TRY(files.Open(aof::JoinPath(checkpoint, kPositionFile), {}));
  std::string note(std::min(entry->bytes, kMostPositionBytes), '\0');
  note.resize(HF_TRY(file->ReadAt(0, note)));
  return note;
}

}  // namespace holdfast::snapshot
