#include "server/cluster/log/log_index.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::cluster {
namespace {

// The usual size of a frame's header line, and also about what a cached entry costs in memory.
constexpr uint64_t kUsualFrameHeaderBytes = 80;

// Finds the element that is in force at `index`.
template <typename Map>
auto ChangeInForce(Map& changes, uint64_t index) {
  const auto after = changes.upper_bound(index);
  HF_CHECK(after != changes.begin());
  return std::prev(after);
}

}  // namespace

LogIndex::LogIndex(const LogPoint& base) : base_index_(base.index), last_index_(base.index) {
  positions_.push_back(0);
  terms_.emplace(base.index, base.term);
  members_.emplace(base.index, base.members);
}

uint64_t LogIndex::TermOf(uint64_t index) const {
  if (index < base_index_ || index > last_index_) return 0;
  return ChangeInForce(terms_, index)->second;
}

MembersEntry LogIndex::MembersAt(uint64_t index) const {
  // Another thread may have dropped segments since the caller chose the index.
  const auto note = ChangeInForce(members_, std::max(index, base_index_));
  return {std::max(note->first, base_index_), note->second};
}

uint64_t LogIndex::PositionOf(uint64_t index) const {
  HF_CHECK(index >= base_index_ && index <= synced_index());
  return positions_[index - base_index_];
}

uint64_t LogIndex::CachedBytesAfter(uint64_t index) const {
  if (index >= last_index_) return 0;
  HF_CHECK(index + 1 >= FirstCached());
  const CachedEntry& newest = cache_.back();
  return newest.bytes_before + newest.entry.payload.size() + kUsualFrameHeaderBytes -
         cache_[index + 1 - FirstCached()].bytes_before;
}

uint64_t LogIndex::BytesAfter(uint64_t index) const {
  const uint64_t synced = synced_index();
  return positions_.back() - PositionOf(std::clamp(index, base_index_, synced)) +
         CachedBytesAfter(std::max(index, synced));
}

uint64_t LogIndex::SyncedOffset() const {
  HF_CHECK(!segments_.empty());
  const SegmentHead& newest = segments_.back();
  return newest.first_offset + positions_.back() - PositionOf(newest.base_index);
}

const Entry* LogIndex::FindCached(uint64_t index) const {
  if (index < FirstCached() || index > last_index_) return nullptr;
  return &cache_[index - FirstCached()].entry;
}

SegmentRange LogIndex::Locate(uint64_t first, uint64_t last, uint64_t most_bytes) const {
  HF_CHECK(first > base_index_ && first < FirstCached() && first <= last);
  const auto next = std::ranges::lower_bound(segments_, first, {}, &SegmentHead::base_index);
  HF_CHECK(next != segments_.begin());
  const SegmentHead& segment = *std::prev(next);
  last = std::min(last, FirstCached() - 1);
  if (next != segments_.end()) last = std::min(last, next->base_index);

  const uint64_t begin = PositionOf(first - 1);
  uint64_t end = first;
  while (end < last && PositionOf(end) - begin < most_bytes) ++end;
  return {segment, first, end, segment.first_offset + begin - PositionOf(segment.base_index),
          PositionOf(end) - begin};
}

void LogIndex::AddEntry(uint64_t term, const Members* members) {
  HF_CHECK(!segments_.empty());
  ++last_index_;
  if (terms_.rbegin()->second != term) terms_.emplace(last_index_, term);
  if (members != nullptr) members_.emplace(last_index_, *members);
}

void LogIndex::Append(Entry entry) {
  HF_CHECK(!entry.payload.empty() && entry.unix_ms >= 0);
  if (KindOf(entry.payload) == EntryKind::kMembers) {
    const Result<Members> members = ParseMembersNote(entry.payload);
    HF_CHECK(members.has_value());
    AddEntry(entry.term, &*members);
  } else {
    AddEntry(entry.term, nullptr);
  }
  uint64_t bytes_before = 0;
  if (!cache_.empty()) {
    const CachedEntry& previous = cache_.back();
    bytes_before = previous.bytes_before + previous.entry.payload.size() + kUsualFrameHeaderBytes;
  }
  cache_.push_back({std::move(entry), bytes_before});
}

void LogIndex::AppendRecovered(uint64_t term, const Members* members, uint64_t frame_bytes) {
  HF_CHECK(cache_.empty());
  AddEntry(term, members);
  MarkSynced(frame_bytes);
}

void LogIndex::AddSegment(const SegmentHead& head) {
  HF_CHECK(head.base_index == synced_index());
  HF_CHECK(segments_.empty() || segments_.back().name.sequence + 1 == head.name.sequence);
  segments_.push_back(head);
}

void LogIndex::MarkSynced(uint64_t frame_bytes) {
  HF_CHECK(synced_index() < last_index_);
  positions_.push_back(positions_.back() + frame_bytes);
}

void LogIndex::TruncateFrom(uint64_t index) {
  HF_CHECK(index > base_index_);
  if (index > last_index_) return;
  cache_.resize(index > FirstCached() ? index - FirstCached() : 0);
  last_index_ = index - 1;
  if (index <= synced_index()) positions_.resize(index - base_index_);
  terms_.erase(terms_.lower_bound(index), terms_.end());
  members_.erase(members_.lower_bound(index), members_.end());
  while (segments_.back().base_index >= index) segments_.pop_back();
}

void LogIndex::DropBefore(uint64_t index) {
  while (segments_.size() > 1 && segments_[1].base_index < index) segments_.pop_front();
  if (segments_.empty()) return;
  const uint64_t base = segments_.front().base_index;
  HF_CHECK(base >= base_index_ && base <= synced_index());
  positions_.erase(positions_.begin(),
                   positions_.begin() + static_cast<std::ptrdiff_t>(base - base_index_));
  base_index_ = base;
  terms_.erase(terms_.begin(), ChangeInForce(terms_, base));
  members_.erase(members_.begin(), ChangeInForce(members_, base));
  while (FirstCached() <= base) cache_.pop_front();
}

std::vector<Entry> LogIndex::TrimCache(uint64_t most_bytes) {
  std::vector<Entry> released;
  const uint64_t unsynced_bytes = CachedBytesAfter(synced_index());
  while (CachedBytesAfter(FirstCached() - 1) - unsynced_bytes > most_bytes) {
    HF_CHECK(FirstCached() <= synced_index());
    released.push_back(std::move(cache_.front().entry));
    cache_.pop_front();
  }
  return released;
}

}  // namespace holdfast::cluster
