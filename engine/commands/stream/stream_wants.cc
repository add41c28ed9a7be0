#include "engine/commands/stream/stream_wants.h"

#include <algorithm>

namespace holdfast::commands {

using memtable::EntryRange;
using memtable::PendingEntry;
using memtable::RecordKey;
using memtable::StreamConsumer;
using memtable::StreamGroup;
using memtable::StreamPart;

// ---- records

bool StreamWants::Cut(const RecordKey& key, bool behind, ReadAhead ahead) {
  const StreamPart part = memtable::PartAtKey(pages(), key, behind);
  if (!part.cold()) return true;
  if (missed_.contains(part.first)) return false;
  if (Probe([&] { memtable::CutAt(view_, key, behind); }, ahead)) return true;
  missed_.insert(memtable::PartAtKey(pages(), key, behind).first);
  return false;
}

bool StreamWants::Records(const memtable::RecordRange& range) {
  const bool has_first = Cut(range.from, false);
  if (!Cut(range.to, false) || !has_first) return false;
  return Ranks(memtable::RecordsBefore(view_, range.from),
               memtable::RecordsBefore(view_, range.to) + 1);
}

bool StreamWants::PageBefore(const RecordKey& key) {
  const memtable::RecordCut cut = memtable::CutAt(view_, key, true);
  const uint64_t first = memtable::RankOf(view_, cut) - cut.before;
  return cut.before != 1 || first == 0 || Ranks(first - 1, first);
}

// ---- entries

bool StreamWants::FirstEntry() {
  return Probe([this] { memtable::FirstEntryId(view_); });
}

bool StreamWants::LastEntry() {
  return Probe([this] { memtable::LastEntryId(view_); });
}

bool StreamWants::Entries(const EntryRange& range, ReadAhead ahead) {
  const RecordKey start_key = RecordKey::Entries(range.start());
  const bool has_start = Cut(start_key, true, ahead);
  if (range.first > range.last) return has_start;
  if (range.count == 0) Cut(RecordKey::Entries(range.stop()), true);
  const StreamPart start = memtable::PartAtKey(pages(), start_key, true);
  if (start.height > 0) return false;
  if (has_start && !range.backwards && start.end() == view_.size()) return true;
  memtable::EntrySpan span;
  do {
    span = memtable::SpanOfEntries(pages(), range);
    if (!Ranks(span.first, span.end, ahead)) return false;
  } while (!span.exact);
  if (range.count != 0 && span.entries >= range.count) return true;
  // The walk ends only at the first entry beyond the range, which may be in another page.
  return Probe([&] {
    memtable::EntryWalk walk(view_, range.stop(), range.stop(), range.backwards);
    for (memtable::StreamEntry entry; walk.Next(entry);) continue;
  });
}

// ---- groups and consumers

std::optional<StreamGroup> StreamWants::Group(std::string_view name) {
  std::optional<StreamGroup> group;
  Probe([&] { group = memtable::FindGroup(view_, name); });
  return group;
}

bool StreamWants::AllGroups() {
  return Records({RecordKey::Group({}), RecordKey::ConsumerName(0, {})});
}

std::optional<StreamConsumer> StreamWants::Consumer(uint32_t group, std::string_view name) {
  std::optional<StreamConsumer> consumer;
  Probe([&] { consumer = memtable::FindConsumer(view_, group, name); });
  return consumer;
}

std::optional<StreamConsumer> StreamWants::ConsumerOrRoom(uint32_t group, std::string_view name) {
  std::optional<StreamConsumer> consumer;
  Probe([&] {
    consumer = memtable::FindConsumer(view_, group, name);
    if (consumer) return;
    const uint32_t number = memtable::NextConsumerNumber(view_, group);
    memtable::CutAt(view_, RecordKey::Consumer(group, number), true);
  });
  return consumer;
}

bool StreamWants::AllConsumers(uint32_t group) {
  return Records({RecordKey::Consumer(group, 0), RecordKey::Consumer(group + 1, 0)});
}

// ---- pending entries

bool StreamWants::WalkPending(const StreamGroup& group, const PendingSearch& search,
                              const std::function<bool(const PendingEntry&)>& visit) {
  constexpr uint64_t kLeastLaterWindow = 64;
  const RecordKey from = RecordKey::Pending(group.number, search.first);
  if (!Cut(from, false)) return false;
  uint64_t rank = memtable::RecordsBefore(view_, from);
  // A walk also looks at the record behind the last one that it is interested in.
  const RecordKey to = RecordKey::Pending(group.number, std::max(search.first, search.last));
  const uint64_t limit = std::min(
      {view_.size(), rank + group.pending + 1, memtable::PartAtKey(pages(), to, true).end() + 1});
  std::vector<PendingEntry> entries;
  for (uint64_t window = search.expected; rank < limit;
       window = std::max(2 * window, kLeastLaterWindow)) {
    window = std::clamp<uint64_t>(window, 1, limit - rank);
    if (!Ranks(rank, rank + window)) return false;
    // The entries are copied first, because `visit` may change the nodes under the walk.
    entries.clear();
    memtable::PendingWalk walk({view_, memtable::CutAtRank(view_, rank)}, group.number);
    for (PendingEntry entry; entries.size() < window && walk.Next(entry);) entries.push_back(entry);
    for (const PendingEntry& entry : entries) {
      if (entry.id > search.last || !visit(entry)) return true;
    }
    if (entries.size() < window) break;
    rank += window;
  }
  return true;
}

bool HasRepeatedId(std::vector<memtable::StreamId> ids) {
  std::ranges::sort(ids);
  return std::ranges::adjacent_find(ids) != ids.end();
}

}  // namespace holdfast::commands
