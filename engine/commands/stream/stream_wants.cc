#include "engine/commands/stream/stream_wants.h"

#include <algorithm>

#include "engine/commands/shared/windows.h"
#include "memtable/stream/stream_block.h"
#include "memtable/tree/page_walk.h"

namespace holdfast::commands {

using memtable::EntryRange;
using memtable::PendingEntry;
using memtable::RecordKey;
using memtable::StreamConsumer;
using memtable::StreamGroup;
using memtable::StreamPart;

namespace {

// Wants what FindConsumer reads.
bool WantConsumerByName(StreamWants& wants, uint32_t group, std::string_view name) {
  const RecordKey key = RecordKey::ConsumerName(group, name);
  if (!wants.Record(key)) return false;
  const auto place = memtable::FindRecord(wants.view(), key);
  if (!place) return true;
  const uint32_t number = memtable::NumberAt(memtable::RecordAt(wants.view(), *place),
                                             memtable::kConsumerNameBytes - sizeof(uint32_t));
  return wants.Record(RecordKey::Consumer(group, number));
}

// Wants the page behind the one in which a walk through the range stops, if the walk has to look
// into it to learn that the range has ended. The page of the stop is in memory.
bool WantBlockBehind(StreamWants& wants, const EntryRange& range) {
  const memtable::RecordBound bound =
      memtable::BoundAt(wants.view(), RecordKey::Entries(range.stop()), true);
  if (range.backwards || bound.last == nullptr) return true;
  const std::string_view block = memtable::RecordOf(bound.last);
  if (memtable::TagOf(block) == memtable::RecordTag::kEntries &&
      memtable::BlockHeader::Of(block).last > range.stop())
    return true;
  const uint64_t behind = memtable::RankOf(wants.view(), bound);
  return wants.Ranks(behind, behind + 1);
}

}  // namespace

// ---- records

bool StreamWants::Bound(const RecordKey& key, bool behind, ReadAhead ahead) {
  for (StreamPart part; (part = memtable::PartAtKey(pages(), key, behind)).cold();) {
    if (missed_.contains(part.first)) return false;
    if (wants_.Part(memtable::WhichTree::kFirst, part.first, ahead)) continue;
    missed_.insert(part.first);
    return false;
  }
  return true;
}

bool StreamWants::Records(const memtable::RecordRange& range) {
  const bool has_first = Bound(range.from, false);
  if (!Bound(range.to, false) || !has_first) return false;
  return Ranks(memtable::RecordsBefore(view_, range.from),
               memtable::RecordsBefore(view_, range.to) + 1);
}

bool StreamWants::PageBefore(const RecordKey& key) {
  const memtable::RecordBound bound = memtable::BoundAt(view_, key, true);
  const uint64_t first = memtable::RankOf(view_, bound) - bound.before;
  return bound.before != 1 || first == 0 || Ranks(first - 1, first);
}

// ---- entries

// A miss in a probe costs an exception, so the pages that are sure to be read are named before it.
bool StreamWants::FirstEntry() {
  if (!Bound(RecordKey::Entries({}), false)) return false;
  const uint64_t first = memtable::RecordsBefore(view_, RecordKey::Entries({}));
  return Ranks(first, first + 1) && Probe([this] { memtable::FirstEntryId(view_); });
}

bool StreamWants::LastEntry() {
  return LastPage() && Probe([this] { memtable::LastEntryId(view_); });
}

bool StreamWants::Entries(const EntryRange& range, ReadAhead ahead, uint64_t most_bytes) {
  const RecordKey start_key = RecordKey::Entries(range.start());
  const bool has_start = Bound(start_key, true, ahead);
  if (range.first > range.last) return has_start;
  if (range.count == 0) Bound(RecordKey::Entries(range.stop()), true);
  const StreamPart start = memtable::PartAtKey(pages(), start_key, true);
  if (start.height > 0) return false;
  if (has_start && !range.backwards && start.end() == view_.size()) return true;
  memtable::EntrySpan span;
  do {
    span = memtable::SpanOfEntries(pages(), range);
    if (memtable::ColdBytesExceed(pages(), {.first = span.first, .end = span.end}, most_bytes))
      return false;
    if (!Ranks(span.first, span.end, ahead)) return false;
  } while (!span.exact);
  if (range.count != 0 && span.entries >= range.count) return true;
  // The walk ends only at the first entry beyond the range, which may be in another page.
  if (!Record(RecordKey::Entries(range.stop())) || !WantBlockBehind(*this, range)) return false;
  return Probe([&] {
    memtable::EntryWalk walk(view_, range.stop(), range.stop(), range.backwards);
    for (memtable::StreamEntry entry; walk.Next(entry);) continue;
  });
}

// ---- groups and consumers

std::optional<StreamGroup> StreamWants::Group(std::string_view name) {
  return Record(RecordKey::Group(name)) ? memtable::FindGroup(view_, name) : std::nullopt;
}

bool StreamWants::AllGroups() {
  return Records({RecordKey::Group({}), RecordKey::ConsumerName(0, {})});
}

std::optional<StreamConsumer> StreamWants::Consumer(uint32_t group, std::string_view name) {
  if (!WantConsumerByName(*this, group, name)) return std::nullopt;
  return memtable::FindConsumer(view_, group, name);
}

std::optional<StreamConsumer> StreamWants::ConsumerOrRoom(uint32_t group, std::string_view name) {
  if (!WantConsumerByName(*this, group, name)) return std::nullopt;
  std::optional<StreamConsumer> consumer = memtable::FindConsumer(view_, group, name);
  if (consumer) return consumer;
  Probe([&] {
    const uint32_t number = memtable::NextConsumerNumber(view_, group);
    memtable::BoundAt(view_, RecordKey::Consumer(group, number), true);
    consumer = StreamConsumer{.group = group, .number = number, .name = name};
  });
  return consumer;
}

bool StreamWants::AllConsumers(uint32_t group) {
  return Records({RecordKey::Consumer(group, 0), RecordKey::Consumer(group + 1, 0)});
}

uint32_t StreamWants::ReleasedOwner(uint32_t group) {
  if (!Record(RecordKey::ConsumerName(group, memtable::kReleasedName))) return memtable::kNoNumber;
  return memtable::ReleasedOwner(view_, group);
}

// ---- pending entries

bool StreamWants::IndexEnds(const StreamConsumer& consumer) {
  const auto [from, to] = memtable::IndexOfConsumer(consumer);
  const bool has_first = Bound(from, false);
  return Bound(to, false) && has_first;
}

void StreamWants::Release(uint32_t group, const PendingEntry& entry) {
  Owner(group, entry);
  const RecordKey key = RecordKey::Indexed(group, entry.consumer, entry.id);
  if (Record(key)) PageBefore(key);
}

void StreamWants::Transfer(const PendingEntry& entry, const StreamConsumer& taker) {
  if (entry.consumer != taker.number) Release(taker.group, entry);
  Indexed(taker.group, taker.number, entry.id);
}

void StreamWants::Removal(uint32_t group, const PendingEntry& entry) {
  PageBefore(RecordKey::Pending(group, entry.id));
  Release(group, entry);
}

void StreamWants::Acknowledgement(uint32_t group, const memtable::StreamId& id) {
  if (!Record(RecordKey::Pending(group, id))) return;
  if (const auto entry = memtable::FindPending(view_, group, id)) Removal(group, *entry);
}

bool StreamWants::WalkPending(const StreamGroup& group, const PendingSearch& search,
                              const VisitPending& visit) {
  return Walk(RecordKey::Pending(group.number, search.first),
              RecordKey::Pending(group.number, search.last), group.pending, search.expected, visit);
}

bool StreamWants::WalkPending(const StreamGroup& group, const StreamConsumer& consumer,
                              const PendingSearch& search, const VisitPending& visit) {
  uint64_t unseen = consumer.pending;
  if (unseen == 0) return true;
  const RecordKey first = RecordKey::Indexed(group.number, consumer.number, search.first);
  Bound(first, false);  // It is asked for now to save a round trip.
  if (!IndexEnds(consumer)) return false;
  const auto visit_own = [&](const PendingEntry& entry) {
    return entry.consumer != consumer.number || (visit(entry) && --unseen > 0);
  };
  if (!memtable::IsIndexed(view_, consumer))
    return WalkPending(group, search, std::cref(visit_own));
  return Walk(first, RecordKey::Indexed(group.number, consumer.number, search.last),
              consumer.pending, search.expected, std::cref(visit_own));
}

bool StreamWants::Walk(const RecordKey& first, const RecordKey& last, uint64_t most,
                       uint64_t expected, const VisitPending& visit) {
  constexpr uint64_t kLeastLaterWindow = 64;
  if (!Bound(first, false)) return false;
  uint64_t rank = memtable::RecordsBefore(view_, first);
  // A walk also looks at the record behind the last one that it is interested in.
  const uint64_t end = std::max(rank, memtable::PartAtKey(pages(), last, true).end());
  const uint64_t limit = std::min({view_.size(), rank + most + 1, end + 1});
  std::vector<PendingEntry> entries;
  for (uint64_t window = expected; rank < limit; window = std::max(2 * window, kLeastLaterWindow)) {
    window = std::clamp<uint64_t>(window, 1, limit - rank);
    if (window_plan_ != nullptr
            ? !WantOrUseWindow(*window_plan_, {.first = rank, .end = rank + window})
            : !Ranks(rank, rank + window))
      return false;
    // The entries are copied first, because `visit` may change the nodes under the walk.
    entries.clear();
    for (memtable::RecordWalk walk(view_, memtable::BoundAtRank(view_, rank));
         entries.size() < window;) {
      const std::string_view record = walk.Next();
      if (!memtable::IsPendingEntry(record) || last.Compare(record) > 0) break;
      entries.push_back(PendingEntry::Of(record));
    }
    if (!std::ranges::all_of(entries, std::cref(visit)) || entries.size() < window) break;
    rank += window;
  }
  return true;
}

bool HasRepeatedId(std::vector<memtable::StreamId> ids) {
  std::ranges::sort(ids);
  return std::ranges::adjacent_find(ids) != ids.end();
}

}  // namespace holdfast::commands
