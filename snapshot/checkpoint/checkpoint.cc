#include "snapshot/checkpoint/checkpoint.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <unordered_set>
#include <utility>

#include "aof/format/crc32c.h"
#include "aof/read/log_recovery.h"
#include "engine/support/in_parallel.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/dictionary_copies.h"
#include "snapshot/checkpoint/hot_list.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/checkpoint/strings_file.h"
#include "snapshot/checkpoint/text_file.h"
#include "snapshot/env/table_files.h"
#include "snapshot/format/dictionary_file.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kMostMetadataBytes = uint64_t{256} << 20;
constexpr size_t kPieceBytes = size_t{1} << 20;

std::unexpected<Error> Damaged(const std::string& path, std::string_view reason) {
  return MakeError(ErrorCode::kCorruption, fmt::format("checkpoint {}: {}", path, reason));
}

bool IsTable(std::string_view name) { return name.ends_with(".sst"); }

Result<uint32_t> ChecksumOf(File& file, const CheckpointFileEntry& entry) {
  uint64_t at = IsTable(entry.name) ? entry.bytes - std::min(entry.bytes, kTableEndBytes) : 0;
  std::string buffer(std::min<uint64_t>(kPieceBytes, entry.bytes - at), '\0');
  uint32_t crc = 0;
  while (at < entry.bytes) {
    const auto room = std::span(buffer).first(std::min(buffer.size(), entry.bytes - at));
    const size_t count = HF_TRY(file.ReadAt(at, room));
    if (count == 0)
      return MakeError(ErrorCode::kIoError, fmt::format("{} became shorter", entry.name));
    crc = aof::Crc32c(crc, std::string_view(buffer).substr(0, count));
    at += count;
  }
  return crc;
}

Result<CheckpointMetadata> ReadMetadataFile(FileSystem& files, const std::string& path) {
  auto opened = files.Open(aof::JoinPath(path, kCheckpointFile), {});
  if (!opened && opened.error().code == ErrorCode::kNotFound)
    return Damaged(path, fmt::format("its file {} is missing", kCheckpointFile));
  const auto file = HF_TRY(std::move(opened));
  const uint64_t size = HF_TRY(file->Size());
  if (size > kMostMetadataBytes)
    return Damaged(path, fmt::format("its file {} is too long", kCheckpointFile));
  std::string bytes(size, '\0');
  bytes.resize(HF_TRY(file->ReadAt(0, bytes)));
  return ParseCheckpoint(bytes, path);
}

// Returns the entries of `previous` for the tables that both checkpoints share, by ascending names.
std::vector<CheckpointFileEntry> EntriesOfSharedTables(FileSystem& files, const std::string& path,
                                                       const std::string& previous) {
  if (previous.empty()) return {};
  Result<CheckpointMetadata> metadata = ReadMetadataFile(files, previous);
  if (!metadata) return {};
  const std::unordered_set<std::string> shared = SharedTables(path, previous);
  std::erase_if(metadata->files,
                [&](const CheckpointFileEntry& entry) { return !shared.contains(entry.name); });
  return std::move(metadata->files);
}

// What lies in the directory, but for the metadata; everything is on the disk.
Result<std::vector<CheckpointFileEntry>> SyncFiles(FileSystem& files, const std::string& path,
                                                   bool tables_are_synced,
                                                   std::span<const CheckpointFileEntry> known) {
  HF_CHECK(tables_are_synced || known.empty());
  HF_DCHECK(std::ranges::is_sorted(known, {}, &CheckpointFileEntry::name));
  std::vector<CheckpointFileEntry> entries(known.begin(), known.end());
  for (std::string& name : HF_TRY(files.List(path))) {
    if (IsUnlistedFile(name) ||
        std::ranges::binary_search(known, name, {}, &CheckpointFileEntry::name))
      continue;
    const auto file = HF_TRY(files.Open(aof::JoinPath(path, name), {}));
    if (!tables_are_synced || !IsTable(name)) HF_TRY_STATUS(file->Sync());
    CheckpointFileEntry& entry = entries.emplace_back();
    entry.name = std::move(name);
    entry.bytes = HF_TRY(file->Size());
    entry.crc = HF_TRY(ChecksumOf(*file, entry));
  }
  const auto others = entries.begin() + std::ssize(known);
  std::ranges::sort(others, entries.end(), {}, &CheckpointFileEntry::name);
  std::ranges::inplace_merge(entries, others, {}, &CheckpointFileEntry::name);
  return entries;
}

Status CheckBatchOfFiles(FileSystem& files, const std::string& path,
                         std::span<const CheckpointFileEntry> entries, TableChecks checks) {
  if (checks != TableChecks::kNone) {
    std::vector<std::string> names;
    for (const CheckpointFileEntry& entry : entries) names.push_back(entry.name);
    PrefetchTableEnds(path, names);
  }
  for (const CheckpointFileEntry& entry : entries) {
    if (checks == TableChecks::kNone && IsTable(entry.name)) continue;
    if (entry.name != kHotListFile && !IsDictionaryFile(entry.name))
      HF_TRY_STATUS(CheckListedFile(files, path, entry));
  }
  return {};
}

}  // namespace

Status CheckListedFile(FileSystem& files, const std::string& path,
                       const CheckpointFileEntry& entry) {
  auto opened = files.Open(aof::JoinPath(path, entry.name), {});
  if (!opened && opened.error().code == ErrorCode::kNotFound)
    return Damaged(path, fmt::format("its file {} is missing", entry.name));
  const auto file = HF_TRY(std::move(opened));
  const uint64_t bytes = HF_TRY(file->Size());
  if (bytes != entry.bytes) {
    return Damaged(path, fmt::format("its file {} has {} bytes instead of {}", entry.name, bytes,
                                     entry.bytes));
  }
  if (HF_TRY(ChecksumOf(*file, entry)) == entry.crc) return {};
  return Damaged(path, fmt::format("the checksum of its file {} does not match", entry.name));
}

memtable::HashSeed SeedOf(const aof::HashKey& key) {
  memtable::HashSeed seed;
  static_assert(sizeof(seed.k0) + sizeof(seed.k1) == std::tuple_size_v<aof::HashKey>);
  std::memcpy(&seed.k0, key.data(), sizeof(seed.k0));
  std::memcpy(&seed.k1, key.data() + sizeof(seed.k0), sizeof(seed.k1));
  return seed;
}

Status LinkCheckpoint(LiveTier& tier, FileSystem& files, const std::string& path) {
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, path + ".tmp"));
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, path));
  // The tier may gain its first such table, or lose its last one, while the tables are linked.
  const bool had_separate_strings = tier.HasSeparateStrings();
  const bool had_large_strings = tier.HasLargeStrings();
  HF_TRY_STATUS(tier.Checkpoint(path));
  if (had_large_strings || tier.HasLargeStrings())
    HF_TRY_STATUS(PutTextFile(files, path, kLargeStringsFile, kLargeStringsFeature));
  if (!had_separate_strings && !tier.HasSeparateStrings()) return {};
  return PutTextFile(files, path, kStringsFile, kSeparateStringsFeature);
}

Result<Status> SyncCheckpoint(FileSystem& files, const std::string& path,
                              const std::string& durable) {
  const std::unordered_set<std::string> shared = SharedTables(path, durable);
  std::vector<std::string> names = HF_TRY(files.List(path));
  std::erase_if(names, [&shared](const std::string& name) { return shared.contains(name); });
  std::vector<Status> synced(names.size());
  const Status done = ForEachInParallel(names.size(), kParallelFileCalls, [&](size_t i) -> Status {
    const auto file = HF_TRY(files.Open(aof::JoinPath(path, names[i]), {}));
    synced[i] = file->Sync();
    return synced[i];
  });
  // A failed sync must be reported even if another file could not be opened.
  for (const Status& one : synced) {
    if (!one) return one;
  }
  HF_TRY_STATUS(done);
  return Status();
}

Status SealCheckpoint(FileSystem& files, const std::string& path, CheckpointMetadata metadata,
                      bool tables_are_synced, uint64_t* listed_bytes, const std::string& previous) {
  HF_TRY_STATUS(RemoveUnusedDictionaries(files, path, metadata));
  std::vector<CheckpointFileEntry> known;
  if (tables_are_synced) known = EntriesOfSharedTables(files, path, previous);
  metadata.files = HF_TRY(SyncFiles(files, path, tables_are_synced, known));
  HF_CHECK(!metadata.files.empty());  // RocksDB's were linked
  if (listed_bytes != nullptr) {
    for (const CheckpointFileEntry& entry : metadata.files) *listed_bytes += entry.bytes;
  }
  const std::string bytes = FormatCheckpoint(metadata);
  // What cannot be read back must never be taken for a checkpoint.
  HF_CHECK(ParseCheckpoint(bytes, path) == metadata);
  const std::string name = aof::JoinPath(path, kCheckpointFile);
  const auto file = HF_TRY(files.Open(name, {.write = true, .create = true}));
  HF_TRY_STATUS(file->Truncate(0));
  const std::string_view part = bytes;
  HF_TRY_STATUS(file->WriteAt(0, {&part, 1}));
  HF_TRY_STATUS(file->Sync());
  HF_TRY_STATUS(WriteSpareFile(files, path));
  HF_TRY_STATUS(files.SyncDirectory(path));
  return files.SyncDirectory(aof::DirectoryOf(path));
}

Result<CheckpointMetadata> ReadCheckpoint(FileSystem& files, const std::string& path,
                                          TableChecks checks) {
  CheckpointMetadata metadata = HF_TRY(ReadMetadataFile(files, path));
  for (std::span<const CheckpointFileEntry> left = metadata.files; !left.empty();) {
    const size_t count = std::min(left.size(), kTableEndsPerBatch);
    HF_TRY_STATUS(CheckBatchOfFiles(files, path, left.first(count), checks));
    left = left.subspan(count);
  }
  HF_TRY(CheckDictionaryCopies(files, path, metadata));
  return metadata;
}

bool HasHotList(const CheckpointMetadata& metadata) {
  return std::ranges::find(metadata.files, kHotListFile, &CheckpointFileEntry::name) !=
         metadata.files.end();
}

std::string HotListPath(const std::string& checkpoint) {
  return aof::JoinPath(checkpoint, kHotListFile);
}

Result<uint64_t> VerifyHotList(FileSystem& files, const std::string& path,
                               const CheckpointMetadata& metadata) {
  const auto entry = std::ranges::find(metadata.files, kHotListFile, &CheckpointFileEntry::name);
  HF_CHECK(entry != metadata.files.end());
  HF_TRY_STATUS(CheckListedFile(files, path, *entry));
  return HF_TRY(HotListReader::Open(files, HotListPath(path)))->keys();
}

Result<std::optional<RecoveryPoint>> FindRecoveryPoint(FileSystem& files,
                                                       const aof::LogLocation& location) {
  if (!location.checkpoint) return std::nullopt;
  HF_CHECK(location.has_manifest && location.manifest.hash_key);
  const aof::CheckpointEntry& named = *location.checkpoint;
  RecoveryPoint point;
  point.checkpoint = aof::JoinPath(location.directory, named.name);
  point.metadata = HF_TRY(ReadCheckpoint(files, point.checkpoint));
  if (point.metadata.id != named.id) {
    return Damaged(point.checkpoint,
                   fmt::format("its ID is {:016x}, but the manifest expects {:016x}",
                               point.metadata.id, named.id));
  }
  if (point.metadata.hash_key != *location.manifest.hash_key)
    return Damaged(point.checkpoint, "it belongs to a different data set than the manifest");
  point.first_frame = point.metadata.cut_frame + 1;
  return point;
}

}  // namespace holdfast::snapshot
