#include "snapshot/checkpoint/dictionary_copies.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/format/dictionary_file.h"

namespace holdfast::snapshot {
namespace {

Result<std::vector<StoredDictionary>> ReadUnsealedDictionaries(FileSystem& files,
                                                               const std::string& path) {
  const auto file = HF_TRY(files.Open(path, {}));
  std::string bytes(std::min(HF_TRY(file->Size()), kMostDictionaryFileBytes), '\0');
  bytes.resize(HF_TRY(file->ReadAt(0, bytes)));
  auto parsed = ParseDictionaries(bytes);
  if (!parsed) parsed.error().message = fmt::format("{} {}", path, parsed.error().message);
  return parsed;
}

}  // namespace

// Both copies are written from the verified bytes, because sealing lists whatever a file holds.
Status RemoveUnusedDictionaries(FileSystem& files, const std::string& path,
                                const CheckpointMetadata& metadata) {
  const std::string first = aof::JoinPath(path, kDictionaryFiles[0]);
  if (!HF_TRY(files.Exists(first))) return {};
  std::vector<StoredDictionary> dictionaries = HF_TRY(ReadUnsealedDictionaries(files, first));
  std::erase_if(dictionaries, [&metadata](const StoredDictionary& dictionary) {
    return dictionary.owner.kind == DictionaryOwner::Kind::kRows &&
           std::ranges::find(metadata.databases, dictionary.owner.number,
                             &CheckpointDatabase::space) == metadata.databases.end();
  });
  const std::string bytes = FormatDictionaries(dictionaries);
  for (const std::string_view name : kDictionaryFiles) {
    if (dictionaries.empty()) {
      HF_TRY_STATUS(files.Unlink(aof::JoinPath(path, name)));
      continue;
    }
    const auto file =
        HF_TRY(files.Open(aof::JoinPath(path, name), {.write = true, .create = true}));
    const std::string_view part = bytes;
    HF_TRY_STATUS(file->WriteAt(0, {&part, 1}));
    HF_TRY_STATUS(file->Truncate(bytes.size()));
  }
  return {};
}

Result<DictionaryCopies> CheckDictionaryCopies(FileSystem& files, const std::string& path,
                                               const CheckpointMetadata& metadata) {
  DictionaryCopies copies;
  for (const CheckpointFileEntry& entry : metadata.files) {
    if (!IsDictionaryFile(entry.name)) continue;
    Status checked = CheckListedFile(files, path, entry);
    if (checked) {
      if (copies.sound_name.empty()) copies.sound_name = entry.name;
    } else if (copies.other) {
      copies.other = std::move(checked);
    } else {
      // An error that may pass is no proof of damage.
      Error& error = copies.other.error();
      if (error.code == ErrorCode::kCorruption) error.code = checked.error().code;
      error.message += "; the other copy is unusable too: " + checked.error().message;
    }
  }
  if (copies.sound_name.empty() && !copies.other) return std::unexpected(copies.other.error());
  HF_CHECK(copies.sound_name.empty() || IsDictionaryFile(copies.sound_name));
  return copies;
}

}  // namespace holdfast::snapshot
