#include "snapshot/rows/spill_merge.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// The buffers of all sources together are about this large.
constexpr uint64_t kMergeBufferBytes = uint64_t{1} << 20;
constexpr uint64_t kMostSourceBufferBytes = uint64_t{64} << 10;

}  // namespace

void SpillMerge::Add(const SpillView::Entry& entry, size_t first, size_t end) {
  HF_CHECK(first <= end && end <= entry.generation->segments() && !current_);
  for (size_t segment = first; segment < end; ++segment)
    sources_.push_back({.entry = &entry, .segment = segment});
}

void SpillMerge::Seek(SpaceId space, memtable::KeyOrder order) {
  heap_.clear();
  for (uint32_t i = 0; i < sources_.size(); ++i) {
    Source& source = sources_[i];
    source.at = source.entry->generation->LowerBound(source.segment, space, order);
    source.ahead_bytes = 0;
    Enter(i);
  }
  TakeFirst();
}

void SpillMerge::Next() {
  HF_CHECK(Valid());
  const Head taken = *current_;
  while (!heap_.empty() && heap_.front().order == taken.order &&
         heap_.front().space == taken.space && PlaceOf(heap_.front()) == PlaceOf(taken))
    Advance(Pop().source);
  Advance(taken.source);
  TakeFirst();
}

void SpillMerge::TakeFirst() {
  current_.reset();
  if (heap_.empty()) return;
  current_ = Pop();
  PlaceOf(*current_);
}

void SpillMerge::Advance(uint32_t source) {
  ++sources_[source].at;
  ++passed_;
  Enter(source);
}

void SpillMerge::Enter(uint32_t source) {
  Source& from = sources_[source];
  const SpillGeneration& generation = *from.entry->generation;
  from.parsed = false;
  for (; from.at < generation.SegmentStart(from.segment + 1); ++from.at) {
    const SpillGeneration::Record& record = generation.record(from.at);
    if ((records_ == Records::kProbes && record.probes == 0) || from.entry->Hides(record.space))
      continue;
    if (generation.IsGivenUp(from.at)) [[unlikely]] {
      given_up_.push_back(record.position());
      continue;
    }
    heap_.push_back({.order = record.order, .space = record.space, .source = source});
    std::ranges::push_heap(heap_, [this](const Head& a, const Head& b) { return IsAfter(a, b); });
    return;
  }
}

SpillMerge::Head SpillMerge::Pop() {
  std::ranges::pop_heap(heap_, [this](const Head& a, const Head& b) { return IsAfter(a, b); });
  const Head first = heap_.back();
  heap_.pop_back();
  return first;
}

// Of several records of one key, the newest comes first.
bool SpillMerge::IsAfter(const Head& first, const Head& second) {
  if (first.space != second.space) return first.space > second.space;
  if (first.order != second.order) return first.order > second.order;
  const int order = PlaceOf(first).compare(PlaceOf(second));
  return order != 0 ? order > 0 : first.source < second.source;
}

// After an error the result is empty, and the merge is no longer valid.
std::string_view SpillMerge::PlaceOf(const Head& head) {
  Source& source = sources_[head.source];
  if (!source.parsed && status_) status_ = Load(source);
  return source.parsed ? source.row.place : std::string_view();
}

Status SpillMerge::Load(Source& source) {
  const SpillGeneration& generation = *source.entry->generation;
  if (source.at < source.first_read || source.at >= source.end_read) {
    const uint64_t last_byte = generation.OffsetOf(source.at) + source.ahead_bytes;
    const size_t segment_end = generation.SegmentStart(source.segment + 1);
    size_t end = source.at + 1;
    while (end < segment_end && generation.OffsetOf(end + 1) <= last_byte) ++end;
    HF_TRY_STATUS(generation.Read(source.at, end, /*only_cached=*/false, source.buffer));
    source.first_read = source.at;
    source.end_read = end;
    source.ahead_bytes = std::min({2 * std::max<uint64_t>(source.ahead_bytes, source.buffer.size()),
                                   kMostSourceBufferBytes, kMergeBufferBytes / sources_.size()});
  }
  source.row = HF_TRY(generation.Parse(source.at, source.first_read, source.buffer));
  source.parsed = true;
  return {};
}

}  // namespace holdfast::snapshot
