#include "memtable/stream/stream_parts.h"

#include <algorithm>
#include <optional>

#include "holdfast/check.h"
#include "memtable/stream/record_order.h"
#include "memtable/stream/stream_block.h"
#include "memtable/tree/stored_value.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::memtable {
namespace {

// `choose(node, rank)` returns the index of a child, and gets the rank of the node's first record.
template <typename Choose>
StreamPart Descend(const PageTree& pages, const Choose& choose) {
  HF_CHECK(!pages.empty());
  StreamPart part{.child = &pages.root(), .height = pages.height()};
  while (part.height > 0 && !part.cold()) {
    const auto& node = *static_cast<const TreeNode*>(part.child->below);
    // Two children fill a cache line, and a search would wait for one line after the other.
    for (size_t i = 1; i < node.capacity; i += 2) __builtin_prefetch(node.children() + i);
    const size_t index = choose(node, part.first);
    HF_DCHECK(index < node.count);
    for (const TreeChild& before : node.all().first(index)) part.first += before.items;
    part.child = node.children() + index;
    part.height = node.level;
  }
  return part;
}

// Counts the entries of a page that do not lie before the start of the range.
uint64_t EntriesFromStart(std::string_view run, const EntryRange& range) {
  const auto counts = [&range](const StreamId& id) {
    return range.backwards ? id <= range.last : id >= range.first;
  };
  uint64_t entries = 0;
  for (const char* item : ItemsIn(run, KindOf(ValueType::kStream))) {
    const std::string_view record = RecordOf(item);
    if (TagOf(record) != RecordTag::kEntries) continue;
    const BlockHeader header = BlockHeader::Of(record);
    if (counts(header.first) == counts(header.last)) {
      entries += counts(header.first) ? header.entries : 0;
      continue;
    }
    BlockReader reader(record);
    for (StreamEntry entry; reader.Next(entry);) entries += counts(entry.id) ? 1 : 0;
  }
  return entries;
}

// Estimates how many records of a cold node hold the given number of its entries.
uint64_t RecordsFor(const StreamPart& node, uint64_t entries) {
  const uint64_t per_record = std::max<uint64_t>(node.Entries() / node.child->items, 1);
  return std::min(entries / per_record + 1, node.child->items);
}

Status ReadPageAt(PageTree& pages, const StreamId& id) {
  while (true) {
    const StreamPart part = PartAtKey(pages, RecordKey::Entries(id), true);
    if (!part.cold()) return {};
    TreeResidency residency(pages);
    std::optional<TreeGap> gap = residency.FirstGap(part.first, part.first + 1);
    HF_CHECK(gap.has_value());
    const TreeHold& hold = *pages.hold();
    const auto parts = HF_TRY(hold.source().Read(hold, {&gap->piece, 1}, ReadExtent::kPiece));
    residency.Fill(*gap, parts.front());
  }
}

}  // namespace

uint64_t StreamPart::Entries() const {
  return cold() ? RefOf(*child, height, {.type = ValueType::kStream}).tally : EntriesInRun(run());
}

StreamPart PartAtRank(const PageTree& pages, uint64_t rank) {
  HF_CHECK(rank < pages.items());
  return Descend(pages, [rank](const TreeNode& node, uint64_t first) {
    size_t index = 0;
    while ((first += node.children()[index].items) <= rank) ++index;
    return index;
  });
}

StreamPart PartAtKey(const PageTree& pages, const RecordKey& key, bool behind) {
  if (RecordOrder::MayExceedFences(key)) [[unlikely]] {
    const RankedPart next = FenceSearch(pages, RecordOrder(key, behind)).Next();
    return {.child = next.child, .height = next.height, .first = next.first};
  }
  const BeginsBeforeBound begins_before(key, behind);
  return Descend(pages, [&](const TreeNode& node, uint64_t) {
    const auto others = node.all().subspan(1);
    const auto later = std::ranges::partition_point(
        others, [&](const TreeChild& child) { return begins_before(child, node.level); });
    return static_cast<size_t>(later - others.begin());
  });
}

EntrySpan SpanOfEntries(const PageTree& pages, const EntryRange& range) {
  HF_CHECK(range.first <= range.last);
  // Nothing tells where in a cold part the range starts. To read a page too many is cheaper than
  // another round trip, so only a small share of that part's entries is counted.
  constexpr uint64_t kShareOfColdStart = 4;
  const uint64_t wanted = range.count == 0 ? UINT64_MAX : range.count;
  const StreamPart stop = PartAtKey(pages, RecordKey::Entries(range.stop()), true);
  StreamPart part = PartAtKey(pages, RecordKey::Entries(range.start()), true);
  EntrySpan span{.first = part.first,
                 .end = part.end(),
                 .entries = part.cold() ? part.Entries() / kShareOfColdStart
                                        : EntriesFromStart(part.run(), range),
                 .exact = !part.cold()};
  while (span.entries < wanted && part.child != stop.child) {
    part = PartAtRank(pages, range.backwards ? part.first - 1 : part.end());
    uint64_t records = part.child->items;
    if (part.height > 0)
      records = part.child == stop.child ? 1 : RecordsFor(part, wanted - span.entries);
    if (range.backwards) {
      span.first = part.end() - records;
    } else {
      span.end = part.first + records;
    }
    span.entries += part.Entries();
    span.exact &= !part.cold();
  }
  return span;
}

Result<uint64_t> CountEntries(PageTree& pages, const EntryRange& range) {
  HF_TRY_STATUS(ReadPageAt(pages, range.first));
  HF_TRY_STATUS(ReadPageAt(pages, range.last));
  const StreamPart stop = PartAtKey(pages, RecordKey::Entries(range.stop()), true);
  EntryRange reversed = range;
  reversed.backwards = !range.backwards;
  const uint64_t beyond = stop.Entries() - EntriesFromStart(stop.run(), reversed);
  const uint64_t most = range.count == 0 ? UINT64_MAX - beyond : range.count;
  EntryRange longer = range;
  longer.count = most + beyond;
  return std::min(most, SpanOfEntries(pages, longer).entries - beyond);
}

}  // namespace holdfast::memtable
