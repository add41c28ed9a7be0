// StreamWants lets the plan of a stream command request records instead of pages.
//
// As in memtable/tree/page_wants.h, a function returns true if all that it was asked for is in
// memory. One that returns a record returns nullopt both if there is none and if its page is still
// missing. Names in such a record are invalid after the next call.
//
// The object lives on the stack of one plan.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "engine/commands/spec/plan_context.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_parts.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::commands {

// The pending entries of a group that a command walks through.
struct PendingSearch {
  memtable::StreamId first = {};
  memtable::StreamId last = memtable::kLastStreamId;
  uint64_t expected = 0;  // So many are read in the first round. Later rounds double the window.
};

class StreamWants {
 public:
  using ReadAhead = memtable::ReadAhead;
  using VisitPending = std::function<bool(const memtable::PendingEntry&)>;

  explicit StreamWants(PlanContext& plan) : wants_(plan.wants), view_(plan.view) {}
  // From now on, a walk through pending entries that do not fit is left to a window.
  void AllowWindow(PlanContext& plan) { window_plan_ = &plan; }
  const memtable::CollectionView& view() const { return view_; }

  // A reference keeps std::function from allocating.
  template <typename Read>
  bool Probe(const Read& read, ReadAhead ahead = ReadAhead::kNone) {
    return wants_.Probe(std::cref(read), ahead);
  }
  bool Ranks(uint64_t first, uint64_t end, ReadAhead ahead = ReadAhead::kNone) {
    return wants_.Ranks(memtable::WhichTree::kFirst, first, end, ahead);
  }
  // Only a change of the head needs its page, because the fence of that page is a copy of the head.
  bool HeadPage() { return Ranks(0, 1); }
  bool LastPage() { return Ranks(view_.size() - 1, view_.size()); }

  // Wants the page in which BoundAt ends.
  bool Bound(const memtable::RecordKey& key, bool behind, ReadAhead ahead = ReadAhead::kNone);
  // Wants the page in which the record is found or would be inserted.
  bool Record(const memtable::RecordKey& key) { return Bound(key, true); }
  // Wants the records of the range and the one behind them, at which a walk stops.
  bool Records(const memtable::RecordRange& range);
  // If the first record of a page is erased, a later search for an absent key may end in the page
  // before. This wants that page if the record at or before `key`, which is in memory, is the
  // first.
  bool PageBefore(const memtable::RecordKey& key);

  bool FirstEntry();
  bool LastEntry();
  // If the cold entries take more than `most_bytes`, they are left to the handler's walk.
  bool Entries(const memtable::EntryRange& range, ReadAhead ahead = ReadAhead::kNone,
               uint64_t most_bytes = UINT64_MAX);

  std::optional<memtable::StreamGroup> Group(std::string_view name);
  bool AllGroups();
  std::optional<memtable::StreamConsumer> Consumer(uint32_t group, std::string_view name);
  // The same, but if there is no such consumer, it wants the pages that adding one touches, and
  // returns the consumer that would be added.
  std::optional<memtable::StreamConsumer> ConsumerOrRoom(uint32_t group, std::string_view name);
  bool AllConsumers(uint32_t group);
  uint32_t ReleasedOwner(uint32_t group);
  // Wants the consumer that has this pending entry.
  bool Owner(uint32_t group, const memtable::PendingEntry& entry) {
    return Record(memtable::RecordKey::Consumer(group, entry.consumer));
  }
  // Wants the page of the index that has, or would get, this entry of this consumer.
  bool Indexed(uint32_t group, uint32_t consumer, const memtable::StreamId& id) {
    return Record(memtable::RecordKey::Indexed(group, consumer, id));
  }
  // Wants what IsIndexed reads.
  bool IndexEnds(const memtable::StreamConsumer& consumer);
  // These two want what it takes to give a pending entry to a consumer, or to erase it. The entry's
  // record in the group's list must be in memory.
  void Transfer(const memtable::PendingEntry& entry, const memtable::StreamConsumer& taker);
  void Removal(uint32_t group, const memtable::PendingEntry& entry);
  // Wants what it takes to erase the pending entry with this ID, if there is one.
  void Acknowledgement(uint32_t group, const memtable::StreamId& id);
  // Calls `visit` for each pending entry of the search until it returns false, or until a page is
  // missing. `visit` may ask for other pages.
  bool WalkPending(const memtable::StreamGroup& group, const PendingSearch& search,
                   const VisitPending& visit);
  // The same for the entries that a ConsumerPendingWalk yields.
  bool WalkPending(const memtable::StreamGroup& group, const memtable::StreamConsumer& consumer,
                   const PendingSearch& search, const VisitPending& visit);

 private:
  // Wants what it takes to remove a pending entry from its consumer.
  void Release(uint32_t group, const memtable::PendingEntry& entry);
  // Walks from `first` to `last` in the group's list or the index, where at most `most` records
  // lie.
  bool Walk(const memtable::RecordKey& first, const memtable::RecordKey& last, uint64_t most,
            uint64_t expected, const VisitPending& visit);
  const memtable::PageTree& pages() const { return view_.object()->pages; }

  memtable::PageWants& wants_;
  const memtable::CollectionView view_;
  PlanContext* window_plan_ = nullptr;
  // The first ranks of the cold parts that Bound has asked for. Many IDs of one command often lie
  // in the same part, and each miss of a probe costs an exception.
  std::unordered_set<uint64_t> missed_;
};

// Whether an ID occurs twice.
bool HasRepeatedId(std::vector<memtable::StreamId> ids);

}  // namespace holdfast::commands
