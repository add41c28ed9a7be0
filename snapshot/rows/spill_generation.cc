#include "snapshot/rows/spill_generation.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "aof/format/crc32c.h"
#include "holdfast/check.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

// The place and the row follow it. The checksum covers all that is behind it.
struct SpillHead {
  uint32_t crc;
  uint32_t place_bytes;
  uint32_t probe_tag;
};

constexpr size_t kSpillWriteBytes = size_t{128} << 10;

// Sorting does not move the keys and values, so they are read in a random order.
[[gnu::always_inline]] inline void PrefetchChange(const KeyBatch& batch,
                                                  const KeyBatch::Change& change) {
  __builtin_prefetch(batch.Key(change).data());
  __builtin_prefetch(change.rest.data());
  __builtin_prefetch(change.rest.data() + change.rest.size());
}

void AppendSpilled(std::string& out, const KeyBatch& batch, const KeyBatch::Change& change) {
  const size_t at = out.size();
  const SpillHead head{
      .crc = 0, .place_bytes = change.key_bytes, .probe_tag = change.probe_tag.value_or(0)};
  out.append(reinterpret_cast<const char*>(&head), sizeof(head)).append(batch.Key(change));
  out.append(batch.Copied(change)).append(change.rest);
  const uint32_t crc = aof::Crc32c(0, std::string_view(out).substr(at + sizeof(head.crc)));
  std::memcpy(&out[at], &crc, sizeof(crc));
}

}  // namespace

static_assert(sizeof(SpillGeneration::Record) + 2 * sizeof(uint32_t) ==
              SpillGeneration::kIndexBytesPerRow);

Result<std::shared_ptr<SpillGeneration>> SpillGeneration::Create(rocksdb::FileSystem& disk,
                                                                 std::string path,
                                                                 size_t capacity) {
  auto made = std::make_shared<SpillGeneration>(disk, std::move(path), capacity);
  rocksdb::IOStatus status = disk.NewWritableFile(made->path_, {}, &made->writer_, nullptr);
  if (status.ok()) status = disk.NewRandomAccessFile(made->path_, {}, &made->reader_, nullptr);
  HF_TRY_STATUS(FromRocks(status, "creating " + made->path_));
  made->reader_->Hint(rocksdb::FSRandomAccessFile::kRandom);
  return made;
}

SpillGeneration::SpillGeneration(rocksdb::FileSystem& disk, std::string path, size_t capacity)
    : disk_(disk),
      path_(std::move(path)),
      capacity_(capacity),
      number_mask_(static_cast<uint32_t>(std::bit_ceil(capacity + 1) - 1)),
      records_(capacity),
      cells_(2 * capacity) {
  HF_CHECK(capacity > 0 && capacity < UINT32_MAX / 2);
}

SpillGeneration::~SpillGeneration() {
  // The name goes first, so that a file system has no reason to write the data when it is closed.
  disk_.DeleteFile(path_, {}, nullptr).PermitUncheckedError();
  if (writer_ != nullptr) writer_->Close({}, nullptr).PermitUncheckedError();
}

bool SpillGeneration::HasRoomFor(size_t more_rows) const {
  return segments() < kMostSegments && rows() + more_rows <= capacity_;
}

Status SpillGeneration::Write(const KeyBatch& batch, const std::vector<bool>& probes) {
  constexpr size_t kAhead = 8;
  const std::vector<KeyBatch::Change>& changes = batch.changes();
  HF_CHECK(written_rows_ == rows() && HasRoomFor(changes.size()));
  HF_CHECK(!changes.empty() && probes.size() == changes.size());
  uint64_t offset = bytes();
  std::string buffer;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (i + kAhead < changes.size()) PrefetchChange(batch, changes[i + kAhead]);
    const KeyBatch::Change& change = changes[i];
    const std::optional<ColdKey> key = DecodeColdKey(batch.Key(change));
    HF_CHECK(key.has_value());
    AppendSpilled(buffer, batch, change);
    const uint64_t end = offset + buffer.size();
    Record& record = records_[written_rows_++];
    record = {.order = key->order,
              .erased = change.erase,
              .probes = probes[i],
              .end_high = end >> 32,
              .end_low = static_cast<uint32_t>(end),
              .space = key->space};
    HF_CHECK(record.end() == end);
    if (buffer.size() < kSpillWriteBytes && i + 1 < changes.size()) continue;
    HF_TRY_STATUS(FromRocks(writer_->Append(buffer, {}, nullptr), "writing " + path_));
    offset = end;
    buffer.clear();
  }
  return FromRocks(writer_->Flush({}, nullptr), "writing " + path_);
}

void SpillGeneration::Publish() {
  constexpr size_t kAhead = 8;
  const size_t segment = segments();
  HF_CHECK(written_rows_ > rows());
  for (size_t index = rows(); index < written_rows_; ++index) {
    if (index + kAhead < written_rows_)
      __builtin_prefetch(&cells_[FirstCell(records_[index + kAhead].order)]);
    const Record& record = records_[index];
    cells_[CellOf(record.space, record.order).first].store(
        TagOf(record.order) | static_cast<uint32_t>(index + 1), std::memory_order_release);
  }
  segment_starts_[segment + 1] = static_cast<uint32_t>(written_rows_);
  segments_.store(segment + 1, std::memory_order_release);
}

size_t SpillGeneration::FirstCell(memtable::KeyOrder order) const {
  constexpr uint64_t kMix = 0x9e3779b97f4a7c15;
  return (order * kMix >> 32) * cells_.size() >> 32;
}

uint32_t SpillGeneration::TagOf(memtable::KeyOrder order) const {
  return static_cast<uint32_t>(order) & ~number_mask_;
}

std::pair<size_t, uint32_t> SpillGeneration::CellOf(SpaceId space, memtable::KeyOrder order) const {
  for (size_t at = FirstCell(order);; at = at + 1 < cells_.size() ? at + 1 : 0) {
    const uint32_t cell = cells_[at].load(std::memory_order_acquire);
    if (cell == 0) return {at, cell};
    if ((cell & ~number_mask_) == TagOf(order) &&
        records_[(cell & number_mask_) - 1].position() == std::pair(space, order))
      return {at, cell};
  }
}

void SpillGeneration::Prefetch(const ColdKey& key) const {
  __builtin_prefetch(&cells_[FirstCell(key.order)]);
}

Result<std::optional<SpilledRow>> SpillGeneration::Find(const ColdKey& key, std::string_view place,
                                                        bool only_cached,
                                                        std::string& buffer) const {
  const size_t newest = CellOf(key.space, key.order).second & number_mask_;
  // The loop goes past its first record only if two names have the same order, or if the newest
  // record's segment is still being published. Both are rare.
  for (size_t index = newest == 0 ? 0 : std::min(newest, rows()); index-- > 0;) {
    if (records_[index].position() != std::pair(key.space, key.order) || IsGivenUp(index)) continue;
    HF_TRY_STATUS(Read(index, index + 1, only_cached, buffer));
    const SpilledRow row = HF_TRY(Parse(index, index, buffer));
    if (row.place == place) return row;
  }
  return std::nullopt;
}

Result<std::vector<size_t>> SpillGeneration::FindDamaged() const {
  std::vector<size_t> damaged;
  std::string buffer;
  const size_t count = rows();
  for (size_t first = 0, end = 0; first < count; first = end) {
    for (++end; end < count && OffsetOf(end) - OffsetOf(first) < kSpillWriteBytes;) ++end;
    const Status read = Read(first, end, /*only_cached=*/false, buffer);
    if (!read && read.error().code != ErrorCode::kCorruption) return std::unexpected(read.error());
    for (size_t index = first; index < end; ++index) {
      if (!IsGivenUp(index) && !(read && Parse(index, first, buffer))) damaged.push_back(index);
    }
  }
  return damaged;
}

void SpillGeneration::GiveUp(size_t index) const {
  HF_CHECK(index < rows());
  const MutexLock lock(mutex_);
  given_up_.insert(index);
  has_given_up_.store(true, std::memory_order_release);
}

bool SpillGeneration::IsGivenUp(size_t index) const {
  if (!has_given_up_.load(std::memory_order_acquire)) [[likely]]
    return false;
  const MutexLock lock(mutex_);
  return given_up_.contains(index);
}

std::optional<size_t> SpillGeneration::NewestAt(SpaceId space, memtable::KeyOrder order) const {
  const size_t newest = CellOf(space, order).second & number_mask_;
  return newest == 0 ? std::nullopt : std::optional(newest - 1);
}

bool SpillGeneration::HasSpace(SpaceId space) const {
  for (size_t segment = segments(); segment-- > 0;) {
    const size_t index = LowerBound(segment, space, 0);
    if (index < SegmentStart(segment + 1) && records_[index].space == space) return true;
  }
  return false;
}

Status SpillGeneration::Read(size_t first, size_t end, bool only_cached,
                             std::string& buffer) const {
  HF_CHECK(first < end && end <= capacity_);
  buffer.resize(OffsetOf(end) - OffsetOf(first));
  rocksdb::IOOptions options;
  if (only_cached) options.timeout = kTimeoutOfCachedRead;
  rocksdb::Slice read;
  const rocksdb::IOStatus status =
      reader_->Read(OffsetOf(first), buffer.size(), options, &read, buffer.data(), nullptr);
  if (only_cached && status.IsTimedOut()) return MakeError(ErrorCode::kUnavailable, "not cached");
  if (!status.ok()) return FromRocks(status, "reading " + path_);
  if (read.size() != buffer.size())
    return MakeError(ErrorCode::kCorruption, path_ + " is shorter than what was written to it");
  if (read.data() != buffer.data()) buffer.assign(ToView(read));
  return {};
}

Result<SpilledRow> SpillGeneration::Parse(size_t index, size_t first,
                                          std::string_view buffer) const {
  HF_CHECK(first <= index && OffsetOf(index + 1) - OffsetOf(first) <= buffer.size());
  std::string_view bytes =
      buffer.substr(OffsetOf(index) - OffsetOf(first), OffsetOf(index + 1) - OffsetOf(index));
  SpillHead head{};
  std::memcpy(&head, bytes.data(), sizeof(head));
  const bool intact = head.crc == aof::Crc32c(0, bytes.substr(sizeof(head.crc)));
  bytes.remove_prefix(sizeof(head));
  if (!intact || head.place_bytes > bytes.size())
    return MakeError(ErrorCode::kCorruption, "a row in " + path_ + " does not match its checksum");
  return SpilledRow{.place = bytes.substr(0, head.place_bytes),
                    .row = bytes.substr(head.place_bytes),
                    .erased = records_[index].erased != 0,
                    .probe_tag = head.probe_tag};
}

size_t SpillGeneration::LowerBound(size_t segment, SpaceId space, memtable::KeyOrder order) const {
  HF_DCHECK(segment < segments());
  const Record* all = records_.data();
  return static_cast<size_t>(
      std::ranges::lower_bound(all + SegmentStart(segment), all + SegmentStart(segment + 1),
                               std::pair(space, order), {}, &Record::position) -
      all);
}

}  // namespace holdfast::snapshot
