#include "memtable/stream/stream_removal.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "holdfast/check.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

// Counts the whole blocks at the front that go without a look at their entries, and then examines
// the entries behind them one by one.
class TrimFinder {
 public:
  TrimFinder(const CollectionView& stream, const StreamHead& head, const StreamTrim& trim,
             std::vector<StreamGroup> respected)
      : stream_(stream), head_(head), trim_(trim), references_(stream, std::move(respected)) {}

  StreamRemoval Find() {
    found_.first = FirstEntryId(stream_).value_or(StreamId());
    const TrimPlan whole = WholeBlocks();
    HF_CHECK(whole.entries <= head_.length && !whole.within);
    found_.trimmed = whole.entries;
    if (whole.end() < stream_.size()) {
      RecordWalk blocks(stream_, BoundAtRank(stream_, whole.end()));
      for (auto block = blocks.Next(); !block.empty() && Examine(block);)
        block = blocks.NextSliding();
    }
    if (found_.trimmed > 0) DescribeFront();
    return std::move(found_);
  }

 private:
  TrimPlan WholeBlocks() const {
    StreamTrim by_blocks = trim_;
    by_blocks.whole_blocks = true;
    const TrimPlan plan = PlanTrim(stream_, head_, by_blocks);
    HF_CHECK(plan.first > 0);
    if (plan.blocks == 0 || references_.groups().empty()) return plan;
    const StreamId lowest = references_.LowestFrom(found_.first);
    if (plan.end() < stream_.size() &&
        BlockHeader::Of(RecordOf(BoundAtRank(stream_, plan.end()).next)).first <= lowest) {
      return plan;
    }
    const TrimPlan unreferenced =
        PlanTrim(stream_, head_, {.max_length = {}, .min_id = lowest, .whole_blocks = true});
    return unreferenced.blocks < plan.blocks ? unreferenced : plan;
  }

  uint64_t Length() const { return head_.length - found_.Entries(); }
  bool IsShortEnough() const { return trim_.max_length && Length() <= *trim_.max_length; }

  // Returns whether the next block is to be examined too.
  bool Examine(std::string_view block) {
    HF_CHECK(TagOf(block) == RecordTag::kEntries);
    BlockReader reader(block);
    const uint64_t entries = reader.header().entries;
    if (IsShortEnough() || (trim_.limit != 0 && found_.Entries() + entries > trim_.limit)) {
      Keep(reader.header().first);
      return false;
    }
    for (StreamEntry entry; reader.Next(entry);) {
      const bool is_done = trim_.max_length ? IsShortEnough() : entry.id >= trim_.min_id;
      if (is_done || references_.IsUnread(entry.id)) {
        Keep(entry.id);
        return false;
      }
      if (references_.IsPending(entry.id)) {
        Keep(entry.id);
      } else if (first_kept_) {
        found_.entries.push_back(entry.id);
      } else {
        ++found_.trimmed;
      }
    }
    return true;
  }

  void Keep(const StreamId& id) {
    if (!first_kept_) first_kept_ = id;
  }

  void DescribeFront() {
    HF_CHECK(found_.trimmed <= head_.length);
    found_.last = first_kept_ ? first_kept_->Previous().value_or(StreamId()) : kLastStreamId;
    if (trim_.max_length) {
      found_.trim.max_length = head_.length - found_.trimmed;
    } else {
      found_.trim.min_id = std::min(trim_.min_id, first_kept_.value_or(kLastStreamId));
    }
    found_.plan = PlanTrim(stream_, head_, found_.trim);
  }

  const CollectionView& stream_;
  const StreamHead& head_;
  const StreamTrim& trim_;
  const GroupReferences references_;
  std::optional<StreamId> first_kept_;
  StreamRemoval found_;
};

void EraseAllPending(CollectionEditor& stream, const StreamRemoval::OfGroup& pending) {
  auto group = FindGroup(stream.view(), pending.name);
  HF_CHECK(group && group->pending >= pending.ids.size());
  group->name = pending.name;
  for (const StreamId& id : pending.ids) {
    const auto erased = ErasePending(stream, group->number, id);
    HF_CHECK(erased.has_value());
    CountOffPending(stream, group->number, erased->consumer, 1);
    SlideWindow(stream.view());
  }
  group->pending -= pending.ids.size();
  PutGroup(stream, *group);
}

}  // namespace

GroupReferences::GroupReferences(const CollectionView& stream, std::vector<StreamGroup> groups)
    : stream_(stream), groups_(std::move(groups)) {
  for (const StreamGroup& group : groups_) read_by_all_ = std::min(read_by_all_, group.last_id);
}

bool GroupReferences::IsPending(const StreamId& id, uint32_t except_in) const {
  return std::ranges::any_of(groups_, [&](const StreamGroup& group) {
    return group.pending > 0 && group.number != except_in && FindPending(stream_, group.number, id);
  });
}

StreamId GroupReferences::LowestFrom(const StreamId& first) const {
  StreamId lowest = read_by_all_.Next().value_or(kLastStreamId);
  for (const StreamGroup& group : groups_) {
    PendingEntry entry;
    if (group.pending > 0 && PendingWalk(stream_, group.number, first).Next(entry))
      lowest = std::min(lowest, entry.id);
  }
  return lowest;
}

StreamRemoval FindTrimmed(const CollectionView& stream, const StreamHead& head,
                          const StreamTrim& trim, References references) {
  HF_CHECK(references != References::kKeep);
  if (head.length <= trim.max_length.value_or(0)) return {};
  std::vector<StreamGroup> respected;
  if (references == References::kAcknowledged) respected = GroupsOf(stream);
  return TrimFinder(stream, head, trim, std::move(respected)).Find();
}

// An entry that was deleted earlier is not trimmed now, so it stays pending.
void FindPendingOfTrimmed(const CollectionView& stream, StreamRemoval& removal) {
  HF_CHECK(removal.entries.empty() && removal.pending.empty());
  if (removal.trimmed == 0) return;
  // The names are copied first, because the walks may slide a window.
  std::vector<uint32_t> numbers;
  for (const StreamGroup& group : GroupsOf(stream)) {
    if (group.pending == 0) continue;
    numbers.push_back(group.number);
    removal.pending.push_back({std::string(group.name), {}});
  }
  for (size_t i = 0; i < numbers.size(); ++i) {
    PendingWalk walk(stream, numbers[i], removal.first);
    for (PendingEntry entry; walk.Next(entry) && entry.id <= removal.last;) {
      if (HasEntry(stream, entry.id)) removal.pending[i].ids.push_back(entry.id);
    }
  }
  std::erase_if(removal.pending, [](const auto& group) { return group.ids.empty(); });
}

// The trim comes first, because its plan holds ranks, which the other steps change.
void ApplyRemoval(CollectionEditor& stream, StreamHead& head, const StreamRemoval& removal) {
  HF_CHECK(removal.Entries() <= head.length);
  if (removal.trimmed > 0) {
    const uint64_t trimmed = TrimEntries(stream, head, removal.trim, removal.plan);
    HF_CHECK(trimmed == removal.trimmed);
  }
  for (const StreamId& id : removal.entries) {
    const bool erased = EraseEntry(stream, head, id);
    HF_CHECK(erased);
    SlideWindow(stream.view());
  }
  for (const StreamRemoval::OfGroup& pending : removal.pending) EraseAllPending(stream, pending);
}

}  // namespace holdfast::memtable
