#include "snapshot/pieces/piece_table.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/env/cached_reads.h"

namespace holdfast::snapshot {
namespace {

uint64_t MemoryOfSegment(const std::string& segment) {
  constexpr uint64_t kAllocationBytes = 64;
  return segment.size() + kAllocationBytes;
}

}  // namespace

bool PieceTable::Reading::Read(const EntryPlace& place, char* to) const {
  rocksdb::IOOptions options;
  HF_CHECK(file != nullptr);
  if (only_cached) options.timeout = kTimeoutOfCachedRead;
  rocksdb::Slice read;
  if (!file->Read(place.at, place.bytes, options, &read, to, nullptr).ok()) return false;
  if (read.size() != place.bytes) return false;
  if (read.data() != to) std::memmove(to, read.data(), read.size());
  return true;
}

Result<std::shared_ptr<PieceTable>> PieceTable::Parse(std::string path,
                                                      std::shared_ptr<const std::string> summary,
                                                      OffsetBudget& budget) {
  std::optional<PieceSummary> parsed = PieceSummary::Parse(*summary);
  std::unique_ptr<PieceMarks> marks;
  if (parsed) {
    marks = PieceMarks::Parse(parsed->ranges, parsed->segments.front().first, parsed->last,
                              parsed->segments.size() * kPiecesPerSegment);
  }
  if (!parsed || marks == nullptr)
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("{}: the list of pieces is invalid", path));
  return std::shared_ptr<PieceTable>(new PieceTable(std::move(path), std::move(summary),
                                                    *std::move(parsed), std::move(marks), budget));
}

PieceTable::PieceTable(std::string path, std::shared_ptr<const std::string> stored,
                       PieceSummary summary, std::unique_ptr<PieceMarks> marks,
                       OffsetBudget& budget)
    : path_(std::move(path)),
      stored_summary_(std::move(stored)),
      summary_(std::move(summary)),
      marks_(std::move(marks)),
      budget_(budget),
      segments_(summary_.segments.size()),
      segments_used_(summary_.segments.size()) {}

PieceTable::~PieceTable() { EvictOffsets(/*all=*/true); }

uint64_t PieceTable::LiveBytes() const {
  return static_cast<uint64_t>(std::ceil(marks_->LiveShare() * static_cast<double>(bytes())));
}

std::optional<EntryPlace> PieceTable::Find(uint64_t number, Reading& reading) {
  const auto& segments = summary_.segments;
  const auto above = std::ranges::upper_bound(segments, number, {}, &PieceSummary::Segment::first);
  if (above == segments.begin() || number > last()) return std::nullopt;
  const auto index = static_cast<size_t>(above - segments.begin()) - 1;
  if (reading.segment == nullptr || reading.segment_index != index) {
    reading.segment = Segment(index, reading);
    reading.segment_index = index;
  }
  if (reading.segment == nullptr) return std::nullopt;
  const auto place = FindInSegment(*reading.segment, segments[index].first, number);
  // The offsets were read without their block's checksum.
  if (!place || place->at > bytes() || place->bytes > bytes() - place->at) return std::nullopt;
  return place;
}

std::shared_ptr<const std::string> PieceTable::Segment(size_t index, const Reading& reading) {
  HF_CHECK(index < summary_.segments.size());
  {
    const MutexLock lock(mutex_);
    segments_used_[index] = true;
    if (segments_[index] != nullptr) return segments_[index];
  }
  const uint64_t from = index == 0 ? 0 : summary_.segments[index - 1].end;
  auto segment = std::make_shared<std::string>(summary_.segments[index].end - from, '\0');
  if (!reading.Read({summary_.offsets_at + from, segment->size()}, segment->data())) return nullptr;
  const uint64_t memory = MemoryOfSegment(*segment);
  if (budget_.bytes.load() + memory > budget_.most_bytes.load()) {
    if (!budget_.refused.load()) budget_.refused.store(true);
    return segment;
  }
  const MutexLock lock(mutex_);
  if (segments_[index] == nullptr) {
    segments_[index] = segment;
    budget_.bytes.fetch_add(memory);
  }
  return segment;
}

void PieceTable::EvictOffsets(bool all) {
  uint64_t freed = 0;
  const MutexLock lock(mutex_);
  for (size_t i = 0; i < segments_.size(); ++i) {
    if (segments_[i] != nullptr && (all || !segments_used_[i]))
      freed += MemoryOfSegment(*std::exchange(segments_[i], nullptr));
    segments_used_[i] = false;
  }
  const uint64_t before = budget_.bytes.fetch_sub(freed);
  HF_CHECK(before >= freed);
}

PieceTable::File PieceTable::UseFile(uint64_t now) {
  const MutexLock lock(mutex_);
  file_used_at_ = now;
  return file_;
}

// The previous file is closed after the lock has been released.
void PieceTable::SetFile(File file, uint64_t now) {
  const MutexLock lock(mutex_);
  file_.swap(file);
  file_used_at_ = now;
}

std::optional<uint64_t> PieceTable::FileUsedAt() const {
  const MutexLock lock(mutex_);
  if (file_ == nullptr) return std::nullopt;
  return file_used_at_;
}

uint64_t PieceTable::UnsettledBytes() const {
  const uint64_t settled = settled_live_bytes_.load();
  return settled == kNotSettled ? bytes() : settled - std::min(settled, LiveBytes());
}

// While RocksDB shares the summary, RocksDB's own figure includes it.
uint64_t PieceTable::MemoryBytes() const {
  constexpr size_t kSegmentBytes = sizeof(PieceSummary::Segment) + sizeof(std::shared_ptr<char>);
  return sizeof(*this) + path_.size() + marks_->MemoryBytes() +
         summary_.segments.size() * kSegmentBytes +
         (stored_summary_.use_count() == 1 ? stored_summary_->size() : 0);
}

}  // namespace holdfast::snapshot
