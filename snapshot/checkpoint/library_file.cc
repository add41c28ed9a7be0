#include "snapshot/checkpoint/library_file.h"

#include <fmt/core.h>

#include "memtable/rdb/payload.h"
#include "snapshot/checkpoint/text_file.h"

namespace holdfast::snapshot {

Status PutLibraries(FileSystem& files, const std::string& checkpoint,
                    std::span<const std::shared_ptr<const std::string>> codes) {
  if (codes.empty()) return {};
  std::vector<std::string_view> views;
  for (const auto& code : codes) views.push_back(*code);
  return PutTextFile(files, checkpoint, kLibraryFile, memtable::EncodeLibraries(views));
}

Result<std::vector<std::string>> ReadLibraries(FileSystem& files, const std::string& checkpoint,
                                               const CheckpointMetadata& metadata) {
  if (!ListsTextFile(metadata, kLibraryFile)) return std::vector<std::string>();
  const std::string payload = HF_TRY(ReadTextFile(files, checkpoint, metadata, kLibraryFile));
  auto codes = memtable::DecodeLibraries(payload);
  if (codes) return codes;
  const std::string path = aof::JoinPath(checkpoint, kLibraryFile);
  return MakeError(ErrorCode::kCorruption, fmt::format("{}: {}", path, codes.error().message));
}

}  // namespace holdfast::snapshot
