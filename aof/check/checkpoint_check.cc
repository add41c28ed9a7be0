#include "aof/check/checkpoint_check.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "aof/check/log_target.h"
#include "aof/read/log_reader.h"
#include "aof/read/log_recovery.h"
#include "engine/support/file_name.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr size_t kBiggestKeys = 10;
constexpr size_t kMostKeyBytes = 256;  // of a big key's name, as it is shown

class NoVisitor final : public CheckpointVisitor {
 public:
  bool NeedsValues() const override { return false; }
  Status Row(const CheckpointRow& row) override {
    HF_CHECK(!row.type.empty());
    return {};
  }
  Status Piece(std::string_view piece) override {
    HF_CHECK(!piece.empty());
    return {};
  }
};

// Where the entry stands among the manifest's.
size_t IndexOf(const LogLocation& location) {
  HF_CHECK(location.checkpoint && location.has_manifest);
  const auto& all = location.manifest.checkpoints;
  const auto found = std::ranges::find(all, *location.checkpoint);
  HF_CHECK(found != all.end());
  return static_cast<size_t>(found - all.begin());
}

Status BeginAt(FileSystem& files, size_t index, LogLocation& location) {
  location.checkpoint = location.manifest.checkpoints.at(index);
  location.sources =
      HF_TRY(SourcesOf(files, location.manifest, location.directory,
                       AppendFilenameIn(location.manifest_path), &*location.checkpoint));
  return {};
}

}  // namespace

// ---- what is in one

bool BiggestKeys::IsBigger(const Key& a, const Key& b) {
  if (a.bytes != b.bytes) return a.bytes > b.bytes;
  return std::tie(a.database, a.key) < std::tie(b.database, b.key);
}

void BiggestKeys::Add(uint64_t bytes, uint32_t database, std::string_view key,
                      std::string_view type) {
  if (heap_.size() == kBiggestKeys && bytes <= heap_.front().bytes) return;
  heap_.push_back({bytes, database, std::string(key.substr(0, kMostKeyBytes)), std::string(type)});
  std::ranges::push_heap(heap_, IsBigger);
  if (heap_.size() <= kBiggestKeys) return;
  std::ranges::pop_heap(heap_, IsBigger);
  heap_.pop_back();
}

std::vector<BiggestKeys::Key> BiggestKeys::Sorted() const {
  std::vector<Key> sorted = heap_;
  std::ranges::sort(sorted, IsBigger);
  return sorted;
}

Status RowStatistics::Row(const CheckpointRow& row) {
  OfType& type = types_[std::string(row.type)];
  ++type.keys;
  type.expiring += row.expiry_ms ? 1 : 0;
  type.key_bytes += row.key.size();
  type.value_bytes += row.payload_bytes;
  ++keys_by_database_[row.database];
  biggest_.Add(row.key.size() + row.payload_bytes, row.database, row.key, row.type);
  return {};
}

Status RowStatistics::Piece(std::string_view piece) {
  HF_CHECK(!piece.empty() && !types_.empty());
  return {};
}

// ---- which one counts

CheckpointCheck::CheckpointCheck(FileSystem& files, const CheckpointOpener& opener,
                                 CheckpointSource::Progress progress)
    : files_(files), opener_(opener), progress_(std::move(progress)) {}

Result<std::unique_ptr<CheckpointSource>> CheckpointCheck::Open(const std::string& path) {
  if (!opener_) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("{} is a checkpoint, which this program cannot read", path));
  }
  OpenedCheckpoint opened = opener_(files_, path);
  last_damage_is_restorable_ = !opened && opened.error().restorable;
  return opened;
}

bool CheckpointCheck::SkipsBlocksOf(const CheckpointSource& source) const {
  return skips_blocks_ && !source.has_damaged_keys();
}

Status CheckpointCheck::ReadSource(CheckpointSource& source, CheckpointVisitor& visitor) {
  Status read = SkipsBlocksOf(source) ? source.CheckTableEnds() : source.Read(visitor, progress_);
  last_damage_is_restorable_ = !read && source.damage_is_restorable();
  return read;
}

Result<std::unique_ptr<CheckpointSource>> CheckpointCheck::OpenListed(
    const LogLocation& location, const CheckpointEntry& entry) {
  const std::string path = JoinPath(location.directory, entry.name);
  auto source = HF_TRY(Open(path));
  if (source->id() != entry.id) {
    return MakeError(
        ErrorCode::kCorruption,
        fmt::format("checkpoint {}: its ID is {:016x}, but the manifest expects {:016x}", path,
                    source->id(), entry.id));
  }
  if (location.manifest.hash_key == source->hash_key()) return source;
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format("checkpoint {}: it belongs to a different data set than the manifest", path));
}

Status CheckpointCheck::GoBackTo(const CheckpointEntry& chosen, LogLocation& location) {
  size_t index = IndexOf(location);
  for (; location.manifest.checkpoints[index] != chosen; --index) {
    HF_CHECK(index > 0);
    const CheckpointEntry& entry = location.manifest.checkpoints[index];
    const auto source = OpenListed(location, entry);
    if (source) continue;
    if (source.error().code != ErrorCode::kCorruption) return std::unexpected(source.error());
    NoteDamage(location, entry, source.error());
  }
  return BeginAt(files_, index, location);
}

Result<bool> CheckpointCheck::GoBack(LogLocation& location) {
  const size_t index = IndexOf(location);
  if (index == 0 || !location.manifest.checkpoints[index - 1].log_sequence) return false;
  HF_TRY_STATUS(BeginAt(files_, index - 1, location));
  return true;
}

// ---- whether they are sound

Result<CheckedCheckpoint> CheckpointCheck::Describe(const std::string& path,
                                                    const CheckpointSource& source) const {
  CheckedCheckpoint checked;
  checked.path = path;
  checked.id = source.id();
  checked.cut_frame = source.cut_frame();
  checked.cut_ms = source.cut_ms();
  checked.keys = source.keys();
  checked.has_damaged_keys = source.has_damaged_keys();
  checked.highest_database = source.highest_database();
  checked.blocks_skipped = SkipsBlocksOf(source);
  HF_CHECK(!checked.blocks_skipped || !checked.has_damaged_keys);
  if (checked.blocks_skipped) return checked;
  if (auto hot_keys = source.HotKeys()) {
    checked.hot_keys = *hot_keys;
  } else if (hot_keys.error().code == ErrorCode::kIoError) {
    return std::unexpected(std::move(hot_keys).error());
  } else {
    checked.damaged_hint = std::move(hot_keys).error().message;
  }
  if (const Status copies = source.CheckCopies(); !copies)
    checked.damaged_copy = copies.error().message;
  return checked;
}

Result<CheckedCheckpoint> CheckpointCheck::ReadListed(const LogLocation& location,
                                                      const CheckpointEntry& entry,
                                                      CheckpointVisitor& visitor) {
  const auto source = HF_TRY(OpenListed(location, entry));
  HF_TRY_STATUS(ReadSource(*source, visitor));
  return Describe(JoinPath(location.directory, entry.name), *source);
}

void CheckpointCheck::NoteDamage(const LogLocation& location, const CheckpointEntry& entry,
                                 const Error& error) {
  HF_CHECK(error.code == ErrorCode::kCorruption);
  CheckedCheckpoint damaged;
  damaged.path = JoinPath(location.directory, entry.name);
  damaged.id = entry.id;
  damaged.damage = error.message;
  damaged.restorable = last_damage_is_restorable_;
  checked_.insert(checked_.begin(), std::move(damaged));
}

Status CheckpointCheck::Read(const LogLocation& location, CheckpointVisitor& visitor) {
  HF_CHECK(location.checkpoint.has_value());
  Result<CheckedCheckpoint> read = ReadListed(location, *location.checkpoint, visitor);
  if (read) {
    first_frame_ = read->cut_frame + 1;
    checked_.insert(checked_.begin(), *std::move(read));
    return {};
  }
  if (read.error().code == ErrorCode::kCorruption)
    NoteDamage(location, *location.checkpoint, read.error());
  return std::unexpected(std::move(read).error());
}

Status CheckpointCheck::ReadAlone(const std::string& path, CheckpointVisitor& visitor) {
  HF_CHECK(checked_.empty());
  const auto source = HF_TRY(Open(path));
  Status read = ReadSource(*source, visitor);
  if (!read && read.error().code != ErrorCode::kCorruption) return read;
  checked_.push_back(HF_TRY(Describe(path, *source)));
  if (!read) checked_.back().damage = read.error().message;
  checked_.back().restorable = last_damage_is_restorable_;
  return read;
}

Status CheckpointCheck::ReadOlder(const LogLocation& location) {
  HF_CHECK(!checked_.empty() && checked_.front().damage.empty());
  CheckpointEntry newer = *location.checkpoint;  // the next sound one
  uint64_t newer_cut = first_frame_ - 1;
  for (size_t index = IndexOf(location); index > 0; --index) {
    const CheckpointEntry& older = location.manifest.checkpoints[index - 1];
    NoVisitor nobody;
    Result<CheckedCheckpoint> read = ReadListed(location, older, nobody);
    if (!read) {
      if (read.error().code != ErrorCode::kCorruption) return std::unexpected(read.error());
      NoteDamage(location, older, read.error());
      checked_.front().older = true;
      continue;
    }
    read->older = true;
    if (older.log_sequence) {
      const Status log = ReadLogBetween(location, older, newer, read->cut_frame + 1, newer_cut);
      if (!log && log.error().code != ErrorCode::kCorruption) return log;
      if (!log) read->damaged_log = log.error().message;
    }
    newer = older;
    newer_cut = read->cut_frame;
    checked_.insert(checked_.begin(), *std::move(read));
  }
  return {};
}

// All of it was on the disk before the newer one was made: whatever is wrong is damage.
Status CheckpointCheck::ReadLogBetween(const LogLocation& location, const CheckpointEntry& older,
                                       const CheckpointEntry& newer, uint64_t first_frame,
                                       uint64_t last_frame) {
  const std::vector<LogFileEntry>& files = location.manifest.incremental;
  const size_t begin = location.manifest.FirstLogOf(older);
  const size_t end = location.manifest.FirstLogOf(newer);
  HF_CHECK(begin <= end && end <= files.size());
  std::vector<LogSource> sources;
  for (size_t i = begin; i < end; ++i)
    sources.push_back({JoinPath(location.directory, files[i].name), false, true, files[i].id});
  LogReader reader(files_, std::move(sources), {.first_frame = first_frame});
  LogBatch batch;
  while (HF_TRY(reader.Next(batch))) HF_CHECK(!batch.groups.empty());
  if (reader.verdict().kind != LogVerdict::Kind::kSound)
    return MakeError(ErrorCode::kCorruption, reader.verdict().Text());
  if (reader.next_frame() == last_frame + 1) return {};
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("the log between the checkpoints {} and {} ends with frame {}, but "
                               "should end with frame {}",
                               older.name, newer.name, reader.next_frame() - 1, last_frame));
}

Result<bool> CheckpointCheck::IsSound(const LogLocation& location, const CheckpointEntry& entry) {
  NoVisitor nobody;
  const Result<CheckedCheckpoint> read = ReadListed(location, entry, nobody);
  if (read) return read->sound();
  if (read.error().code == ErrorCode::kCorruption) return false;
  return std::unexpected(read.error());
}

Result<bool> CheckpointCheck::LogLeadsTo(const LogLocation& location, const CheckpointEntry& newer,
                                         uint64_t cut_frame) {
  HF_CHECK(location.checkpoint && location.checkpoint->sequence < newer.sequence);
  const Status log = ReadLogBetween(location, *location.checkpoint, newer, first_frame_, cut_frame);
  if (log || log.error().code == ErrorCode::kCorruption) return log.has_value();
  return std::unexpected(log.error());
}

const CheckedCheckpoint& CheckpointCheck::Of(const std::string& path) const {
  const auto found = std::ranges::find(checked_, path, &CheckedCheckpoint::path);
  HF_CHECK(found != checked_.end());
  return *found;
}

// ---- what is not

std::string CheckpointCheck::DamagedOlder() const {
  std::vector<std::string> parts;
  for (const CheckedCheckpoint& checked : checked_) {
    if (!checked.older) continue;
    if (!checked.damage.empty()) parts.push_back(FileNameOf(checked.path));
    if (!checked.damaged_log.empty())
      parts.push_back("the log between " + FileNameOf(checked.path) + " and the next checkpoint");
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

Status CheckpointCheck::RemoveDamagedOlder(LogLocation& location) {
  HF_CHECK(location.has_manifest && location.checkpoint);
  Manifest changed = location.manifest;
  std::vector<std::string> removed;
  for (const CheckedCheckpoint& checked : checked_) {
    if (!checked.older) continue;
    const auto entry =
        std::ranges::find(changed.checkpoints, FileNameOf(checked.path), &CheckpointEntry::name);
    HF_CHECK(entry != changed.checkpoints.end() && entry->sequence < location.checkpoint->sequence);
    if (!checked.damage.empty()) {
      removed.push_back(checked.path);
      changed.checkpoints.erase(entry);
    } else if (!checked.damaged_log.empty()) {
      // Nor does it lead further from those before.
      for (auto before = changed.checkpoints.begin(); before <= entry; ++before)
        before->log_sequence.reset();
    }
  }
  const std::vector<LogFileEntry> files = changed.TakeSupersededLog();
  HF_TRY_STATUS(WriteManifest(files_, location.manifest_path, changed));
  location.manifest = std::move(changed);
  KeepListed(location.manifest);
  for (const std::string& path : removed) HF_TRY_STATUS(RemoveCheckpointDirectory(files_, path));
  return KeepAside(location.directory, files);
}

// Logs that lead to no checkpoint any more may still be sound: they are a person's to remove.
Status CheckpointCheck::KeepAside(const std::string& directory,
                                  std::span<const LogFileEntry> files) {
  for (const LogFileEntry& file : files) {
    const std::string path = JoinPath(directory, file.name);
    auto opened = files_.Open(path, {});
    if (!opened && opened.error().code == ErrorCode::kNotFound) continue;
    if (!opened) return std::unexpected(std::move(opened).error());
    const uint64_t size = HF_TRY((*opened)->Size());
    std::string saved = HF_TRY(SaveSideFile(files_, path, "cut", 0, size));
    if (!saved.empty()) side_files_.push_back(std::move(saved));
    HF_TRY_STATUS(files_.Unlink(path));
  }
  return {};
}

void CheckpointCheck::KeepListed(const Manifest& manifest) {
  std::vector<CheckedCheckpoint> kept;
  for (CheckedCheckpoint& checked : checked_) {
    const auto entry =
        std::ranges::find(manifest.checkpoints, FileNameOf(checked.path), &CheckpointEntry::name);
    if (entry == manifest.checkpoints.end()) continue;
    if (!entry->log_sequence) checked.damaged_log.clear();
    kept.push_back(std::move(checked));
  }
  checked_ = std::move(kept);
}

}  // namespace holdfast::aof
