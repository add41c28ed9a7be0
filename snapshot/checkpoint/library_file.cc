#include "snapshot/checkpoint/library_file.h"

#include <fmt/core.h>

#include <algorithm>

#include "memtable/rdb/payload.h"

namespace holdfast::snapshot {

Status PutLibraries(FileSystem& files, const std::string& checkpoint,
                    std::span<const std::shared_ptr<const std::string>> codes) {
  if (codes.empty()) return {};
  std::vector<std::string_view> views;
  for (const auto& code : codes) views.push_back(*code);
  const std::string payload = memtable::EncodeLibraries(views);
  const std::string path = aof::JoinPath(checkpoint, kLibraryFile);
  const auto file = HF_TRY(files.Open(path, {.write = true, .create = true}));
  HF_TRY_STATUS(file->Truncate(0));
  const std::string_view part = payload;
  return file->WriteAt(0, {&part, 1});
}

Result<std::vector<std::string>> ReadLibraries(FileSystem& files, const std::string& checkpoint,
                                               const CheckpointMetadata& metadata) {
  const auto entry = std::ranges::find(metadata.files, kLibraryFile, &CheckpointFileEntry::name);
  if (entry == metadata.files.end()) return std::vector<std::string>();
  const std::string path = aof::JoinPath(checkpoint, kLibraryFile);
  const auto file = HF_TRY(files.Open(path, {}));
  std::string payload(entry->bytes, '\0');
  payload.resize(HF_TRY(file->ReadAt(0, payload)));
  auto codes = memtable::DecodeLibraries(payload);
  if (codes) return codes;
  return MakeError(ErrorCode::kCorruption, fmt::format("{}: {}", path, codes.error().message));
}

}  // namespace holdfast::snapshot
