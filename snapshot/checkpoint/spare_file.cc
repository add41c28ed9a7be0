#include "snapshot/checkpoint/spare_file.h"

#include <fmt/core.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "aof/format/crc32c.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/hot_list.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/dictionary_file.h"

namespace holdfast::snapshot {
namespace {

constexpr std::string_view kSpareMagic = "HF-SPARE";  // stored on disk: never change
constexpr uint64_t kSpareHeadBytes = kSpareMagic.size() + sizeof(uint64_t);
constexpr uint64_t kMostSparedMetadataBytes = uint64_t{256} << 20;

// The hot list is large and only a hint, and each file of dictionaries is the copy of the other.
bool HasSpareCopy(std::string_view name) {
  return !name.ends_with(".sst") && name != kHotListFile && !IsDictionaryFile(name);
}

// Returns `bytes` bytes from `offset` on, or all of the file if `bytes` is null.
Result<std::string> ReadCheckpointBytes(FileSystem& files, const std::string& path,
                                        std::string_view name, uint64_t offset = 0,
                                        std::optional<uint64_t> bytes = std::nullopt) {
  const auto file = HF_TRY(files.Open(aof::JoinPath(path, name), {}));
  const uint64_t size = HF_TRY(file->Size());
  if (offset > size || (bytes ? *bytes > size - offset : size > kMostSparedMetadataBytes)) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("checkpoint {}: its file {} has the wrong size", path, name));
  }
  std::string content(bytes.value_or(size), '\0');
  content.resize(HF_TRY(file->ReadAt(offset, content)));
  return content;
}

// Returns the content that `entry` lists, if the file `name` has it at `offset`.
Result<std::string> ReadVerifiedCopy(FileSystem& files, const std::string& path,
                                     std::string_view name, uint64_t offset,
                                     const CheckpointFileEntry& entry) {
  std::string content = HF_TRY(ReadCheckpointBytes(files, path, name, offset, entry.bytes));
  if (content.size() == entry.bytes && aof::Crc32c(0, content) == entry.crc) return content;
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format("checkpoint {}: the checksum of its file {} does not match", path, name));
}

Result<std::string> ReadSpareMetadata(FileSystem& files, const std::string& path) {
  const std::string length =
      HF_TRY(ReadCheckpointBytes(files, path, kSpareFile, kSpareMagic.size(), sizeof(uint64_t)));
  uint64_t bytes = 0;
  if (!ByteParser(length).Fixed(bytes)) bytes = 0;
  return ReadCheckpointBytes(files, path, kSpareFile, kSpareHeadBytes, bytes);
}

std::string BeginSpareFile(std::string_view metadata_bytes) {
  HF_CHECK(!metadata_bytes.empty());
  std::string spares(kSpareMagic);
  AppendFixed(spares, metadata_bytes.size());
  HF_CHECK(spares.size() == kSpareHeadBytes);
  spares += metadata_bytes;
  return spares;
}

// Adds the listed files that need it to `plan`. Returns the content that SPARES should have, which
// is meaningful only if the plan is complete.
std::string PlanListedFiles(FileSystem& files, const std::string& path,
                            std::string_view metadata_bytes, const CheckpointMetadata& metadata,
                            Restoration& plan) {
  HF_CHECK(plan.complete);
  std::string spares = BeginSpareFile(metadata_bytes);
  uint64_t offset = spares.size();
  for (const CheckpointFileEntry& entry : metadata.files) {
    const bool is_spared = HasSpareCopy(entry.name);
    if (!is_spared && !IsDictionaryFile(entry.name)) continue;
    const bool is_sound = CheckListedFile(files, path, entry).has_value();
    if (is_sound && !is_spared) continue;
    const std::string_view twin = kDictionaryFiles[entry.name == kDictionaryFiles[0] ? 1 : 0];
    const std::string_view other = is_spared ? kSpareFile : twin;
    Result<std::string> content =
        is_sound ? ReadVerifiedCopy(files, path, entry.name, 0, entry)
                 : ReadVerifiedCopy(files, path, other, is_spared ? offset : 0, entry);
    if (is_spared) offset += entry.bytes;
    plan.complete = plan.complete && content.has_value();
    if (!content) continue;
    if (is_spared) spares += *content;
    if (!is_sound) plan.files.push_back({.name = entry.name, .bytes = *std::move(content)});
  }
  HF_CHECK(!plan.complete || spares.size() == offset);
  return spares;
}

bool SpareFileEquals(FileSystem& files, const std::string& path, std::string_view wanted) {
  const auto file = files.Open(aof::JoinPath(path, kSpareFile), {});
  if (!file || (*file)->Size() != wanted.size()) return false;
  return ReadCheckpointBytes(files, path, kSpareFile, 0, wanted.size()) == wanted;
}

}  // namespace

bool IsUnlistedFile(std::string_view name) {
  return name == kCheckpointFile || name == kSpareFile || name == kUnfinishedRestoration;
}

Status WriteSpareFile(FileSystem& files, const std::string& path) {
  const std::string metadata_bytes = HF_TRY(ReadCheckpointBytes(files, path, kCheckpointFile));
  const CheckpointMetadata metadata = HF_TRY(ParseCheckpoint(metadata_bytes, path));
  std::string spares = BeginSpareFile(metadata_bytes);
  for (const CheckpointFileEntry& entry : metadata.files) {
    if (HasSpareCopy(entry.name))
      spares += HF_TRY(ReadVerifiedCopy(files, path, entry.name, 0, entry));
  }
  return WriteWholeFile(files, aof::JoinPath(path, kSpareFile), spares);
}

Restoration PlanRestoration(FileSystem& files, const std::string& path) {
  Restoration plan;
  std::string bytes = ReadCheckpointBytes(files, path, kCheckpointFile).value_or("");
  Result<CheckpointMetadata> metadata = ParseCheckpoint(bytes, path);
  if (!metadata && metadata.error().code == ErrorCode::kCorruption) {
    bytes = ReadSpareMetadata(files, path).value_or("");
    metadata = ParseCheckpoint(bytes, path);
    if (metadata) plan.files.push_back({.name = std::string(kCheckpointFile), .bytes = bytes});
  }
  if (!metadata) return plan;
  plan.complete = true;
  std::string spares = PlanListedFiles(files, path, bytes, *metadata, plan);
  if (!plan.complete || SpareFileEquals(files, path, spares)) return plan;
  const bool exists = files.Exists(aof::JoinPath(path, kSpareFile)).value_or(false);
  // The checkpoints of earlier releases stay as they are.
  if (exists || VersionOfCheckpoint(bytes) >= kFirstVersionWithFeatures) {
    plan.files.push_back(
        {.name = std::string(kSpareFile), .bytes = std::move(spares), .damaged = exists});
  }
  return plan;
}

Status RestoreFiles(FileSystem& files, const std::string& path,
                    std::span<const RestorableFile> restorable) {
  const std::string unfinished = aof::JoinPath(path, kUnfinishedRestoration);
  for (const RestorableFile& file : restorable) {
    HF_CHECK(!file.name.ends_with(".sst") && file.name != kUnfinishedRestoration);
    static_cast<void>(files.Unlink(unfinished));  // It may be a link to a table.
    const std::string target = aof::JoinPath(path, file.name);
    HF_TRY_STATUS(ReplaceFile(files, {.directory = path, .temporary = unfinished, .target = target},
                              file.bytes));
  }
  return {};
}

Status RemoveHotList(FileSystem& files, const std::string& path) {
  const std::string bytes = HF_TRY(ReadCheckpointBytes(files, path, kCheckpointFile));
  CheckpointMetadata metadata = HF_TRY(ParseCheckpoint(bytes, path));
  std::erase_if(metadata.files,
                [](const CheckpointFileEntry& entry) { return entry.name == kHotListFile; });
  const RestorableFile changed{.name = std::string(kCheckpointFile),
                               .bytes = FormatCheckpoint(metadata)};
  HF_CHECK(ParseCheckpoint(changed.bytes, path) == metadata);
  HF_TRY_STATUS(RestoreFiles(files, path, {&changed, 1}));
  static_cast<void>(files.Unlink(HotListPath(path)));
  return RestoreFiles(files, path, PlanRestoration(files, path).files);
}

}  // namespace holdfast::snapshot
