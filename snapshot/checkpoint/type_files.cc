#include "snapshot/checkpoint/type_files.h"

#include <algorithm>
#include <cstdint>

#include "holdfast/check.h"
#include "snapshot/checkpoint/json_index_file.h"
#include "snapshot/checkpoint/text_file.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_cursor.h"

namespace holdfast::snapshot {
namespace {

// Stored on disk: never change.
std::string NameOfTypeFile(memtable::ValueType type) {
  HF_CHECK(IsModuleType(type));
  return std::string("TYPE-").append(RowOf(type).module.feature);
}

}  // namespace

std::vector<std::string_view> TypeFeaturesOf(const CheckpointMetadata& metadata) {
  std::vector<std::string_view> features;
  for (const memtable::TypeRow& row : memtable::kValueTypes) {
    if (IsModuleType(row.type) && ListsTextFile(metadata, NameOfTypeFile(row.type)))
      features.push_back(row.module.feature);
  }
  return features;
}

bool IsTypeFeature(std::string_view name) {
  return std::ranges::any_of(memtable::kValueTypes, [name](const memtable::TypeRow& row) {
    return IsModuleType(row.type) && row.module.feature == name;
  });
}

Status PutTypeFiles(FileSystem& files, const std::string& checkpoint,
                    std::span<const TypeExample> examples) {
  for (const TypeExample& example : examples) {
    HF_TRY_STATUS(PutTextFile(files, checkpoint, NameOfTypeFile(example.type),
                              ColdKeyBound(example.space, example.order)));
    if (example.type != memtable::ValueType::kJson) continue;
    HF_TRY_STATUS(PutTextFile(files, checkpoint, kJsonIndexFile, kJsonIndexFeature));
    HF_TRY_STATUS(PutTextFile(files, checkpoint, kJsonHashKeysFile, kJsonHashKeysFeature));
  }
  return {};
}

// The place is only a hint, so an invalid one merely causes a search.
Result<std::vector<TypeExample>> ReadTypeFiles(FileSystem& files, const std::string& checkpoint) {
  std::vector<TypeExample> examples;
  for (const memtable::TypeRow& row : memtable::kValueTypes) {
    if (!IsModuleType(row.type)) continue;
    const std::string path = aof::JoinPath(checkpoint, NameOfTypeFile(row.type));
    if (!HF_TRY(files.Exists(path))) continue;
    const auto file = HF_TRY(files.Open(path, {}));
    std::string bytes(kColdKeyNameOffset, '\0');
    HF_TRY(file->ReadAt(0, bytes));
    const ColdKey place = DecodeColdKey(bytes).value_or(ColdKey());
    examples.push_back({.type = row.type, .space = place.space, .order = place.order});
  }
  return examples;
}

Result<std::optional<TypeExample>> FindKeyOfType(const std::string& checkpoint,
                                                 const CheckpointMetadata& metadata,
                                                 const TypeExample& last,
                                                 const std::function<Status()>& proceed) {
  constexpr uint64_t kRowsBetweenQuestions = 4096;
  HF_CHECK(IsModuleType(last.type) && proceed != nullptr);
  std::vector<SpaceId> spaces;
  for (const CheckpointDatabase& database : metadata.databases)
    spaces.insert(database.space == last.space ? spaces.begin() : spaces.end(), database.space);
  const auto database = HF_TRY(TierDatabase::OpenForReading(checkpoint));
  const RowStore rows(*database);
  uint64_t seen = 0;
  for (const SpaceId space : spaces) {
    RowCursor cursor(rows, space, memtable::kOrderEnd);
    for (cursor.Seek(space, 0); cursor.Valid(); cursor.Next()) {
      if (HF_TRY(cursor.Header()).header.type == last.type)
        return TypeExample{.type = last.type, .space = space, .order = HF_TRY(cursor.Key()).order};
      if (++seen % kRowsBetweenQuestions == 0) HF_TRY_STATUS(proceed());
    }
    HF_TRY_STATUS(cursor.Finish("searching a checkpoint for a type"));
  }
  return std::nullopt;
}

}  // namespace holdfast::snapshot
