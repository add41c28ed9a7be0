#include "memtable/stream/stream_items.h"

#include <cstdint>
#include <cstring>
#include <string>

#include "holdfast/check.h"
#include "memtable/stream/stream_parts.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kLastIdAt = 1;
constexpr size_t kMaxDeletedAt = kLastIdAt + sizeof(StreamId);
constexpr size_t kAddedAt = kMaxDeletedAt + sizeof(StreamId);
constexpr size_t kLengthAt = kAddedAt + sizeof(uint64_t);
constexpr size_t kNextGroupAt = kLengthAt + sizeof(uint64_t);
constexpr size_t kGroupsAt = kNextGroupAt + sizeof(uint32_t);
static_assert(kGroupsAt + sizeof(uint32_t) == kHeadBytes);

RecordPlace FirstPlace(const CollectionView& stream) {
  RecordPlace place{.place = {}, .at = kRunHeaderBytes};
  if (const Collection* large = stream.object()) place.place = large->pages.First();
  return place;
}

void PutHead(char* record, const StreamHead& head) {
  PutId(record, kLastIdAt, head.last_id);
  PutId(record, kMaxDeletedAt, head.max_deleted_id);
  PutField(record, kAddedAt, head.entries_added);
  PutField(record, kLengthAt, head.length);
  PutField(record, kNextGroupAt, head.next_group);
  PutField(record, kGroupsAt, head.groups);
}

// The record that all others stand behind.
std::string_view FirstRecord(const CollectionView& stream) {
  const Collection* large = stream.object();
  const std::string_view run = large != nullptr ? large->pages.FirstPage() : stream.pack();
  return RecordOf(run.data() + kRunHeaderBytes);
}

// The last record: a block, if the stream has any.
RecordPlace LastPlace(const CollectionView& stream) {
  const Collection* large = stream.object();
  RecordPlace last{.place = large != nullptr ? large->pages.Last() : PageTree::Place(),
                   .at = kRunHeaderBytes};
  const std::string_view run = large != nullptr ? large->pages.page(last.place) : stream.pack();
  for (size_t next = last.at; next < run.size(); next += ElementBytes(run.data() + next))
    last.at = next;
  return last;
}

bool IsFull(const BlockHeader& block, std::span<const std::string_view> fields,
            const BlockLimits& limits) {
  uint64_t bytes = block.ListpackBytes();
  for (const std::string_view field : fields) bytes += field.size();
  const bool any = limits.bytes == 0 || limits.bytes > kMostListpackBytes;
  if (bytes >= (any ? kMostListpackBytes : limits.bytes)) return true;
  return limits.entries != 0 && uint64_t{block.entries} + block.deleted >= limits.entries;
}

void WriteHeader(CollectionEditor& stream, RecordPlace& place, const BlockHeader& header) {
  header.PutTo(WritableRecord(stream, place));
}

// A trim can leave an empty block at the end. If XSETID has lowered the last ID since, the key of
// that block may be the ID of the new entry or a higher one.
void ReplaceEmptyBlocks(CollectionEditor& stream, const StreamId& id,
                        std::span<const std::string_view> fields) {
  while (true) {
    const RecordPlace place = LastPlace(stream.view());
    const std::string_view last = RecordAt(stream.view(), place);
    if (TagOf(last) != RecordTag::kEntries || BlockHeader::Of(last).entries > 0) break;
    EraseRecord(stream, place);
  }
  InsertRecord(stream, BlockOf(id, fields));
}

// The block that would have that entry.
std::optional<RecordPlace> BlockFor(const CollectionView& stream, const StreamId& id) {
  if (stream.size() == 0) return std::nullopt;
  const RecordBound bound = BoundAt(stream, RecordKey::Entries(id), true);
  if (bound.last == nullptr || TagOf(RecordOf(bound.last)) != RecordTag::kEntries)
    return std::nullopt;
  return bound.LastPlace();
}

std::optional<StreamEntry> EntryIn(std::string_view block, const StreamId& id) {
  if (id > BlockHeader::Of(block).last) return std::nullopt;
  BlockReader reader(block);
  for (StreamEntry entry; reader.Next(entry) && entry.id <= id;) {
    if (entry.id == id) return entry;
  }
  return std::nullopt;
}

RecordWalk BlocksFrom(const CollectionView& stream, const StreamId& first) {
  RecordBound bound = BoundAt(stream, RecordKey::Entries(first), true);
  if (bound.last != nullptr && TagOf(RecordOf(bound.last)) == RecordTag::kEntries)
    bound.next = bound.last;
  return RecordWalk(stream, bound);
}

RecordWalk BlocksUpTo(const CollectionView& stream, const StreamId& last) {
  return RecordWalk(stream, BoundAt(stream, RecordKey::Entries(last), true));
}

}  // namespace

StreamHead HeadOf(const CollectionView& stream) {
  if (stream.size() == 0) return {};
  const std::string_view record = FirstRecord(stream);
  HF_CHECK(TagOf(record) == RecordTag::kHead);
  return {.last_id = IdAt(record, kLastIdAt),
          .max_deleted_id = IdAt(record, kMaxDeletedAt),
          .entries_added = FieldAt<uint64_t>(record, kAddedAt),
          .length = FieldAt<uint64_t>(record, kLengthAt),
          .next_group = FieldAt<uint32_t>(record, kNextGroupAt),
          .groups = FieldAt<uint32_t>(record, kGroupsAt)};
}

namespace {

std::string NewHead() {
  std::string record(kHeadBytes, '\0');
  record[0] = static_cast<char>(RecordTag::kHead);
  return record;
}

}  // namespace

void SetHead(CollectionEditor& stream, const StreamHead& head) {
  CollectionView view = stream.view();
  if (view.size() == 0) {
    InsertRecord(stream, NewHead());
    view = stream.view();
  }
  RecordPlace place = FirstPlace(view);
  PutHead(WritableRecord(stream, place), head);
}

std::string EmptyStreamRun() {
  std::string run = EmptyRun();
  PutItemsOfRun(run.data(), 1);
  const std::string head = NewHead();
  const size_t at = run.size();
  run.resize(at + ElementCode(head).size());
  ElementCode(head).CopyTo(run.data() + at);
  return run;
}

void AppendEntry(CollectionEditor& stream, StreamHead& head, const StreamId& id,
                 std::span<const std::string_view> fields, const BlockLimits& limits) {
  HF_CHECK(id > head.last_id);
  head.last_id = id;
  ++head.length;
  if (head.entries_added < INT64_MAX) ++head.entries_added;  // logs and replies have it signed
  CollectionView view = stream.view();
  if (view.size() == 0) {
    SetHead(stream, head);
    view = stream.view();
  }
  RecordPlace place = LastPlace(view);
  const std::string_view block = RecordAt(view, place);
  if (TagOf(block) == RecordTag::kEntries) {
    BlockHeader header = BlockHeader::Of(block);
    if (header.entries == 0 && id <= header.last) return ReplaceEmptyBlocks(stream, id, fields);
    // What was deleted at its end may have a larger id, if a log of Redis 7.0 has lowered the last.
    if (id > header.last && !IsFull(header, fields, limits)) {
      const size_t at = block.size();
      const NextEntry next(block, header, id, fields);
      const std::string_view entry = next.view();
      char* out = SpliceRecord(stream, place, at, 0, entry.size());
      std::memcpy(out, entry.data(), entry.size());
      header.PutTo(out - at);
      return SettleRecord(stream, place);
    }
  }
  InsertRecord(stream, BlockOf(id, fields));
}

bool EraseEntry(CollectionEditor& stream, StreamHead& head, const StreamId& id) {
  auto place = BlockFor(stream.view(), id);
  if (!place) return false;
  const std::string_view block = RecordAt(stream.view(), *place);
  const auto entry = EntryIn(block, id);
  if (!entry) return false;
  HF_CHECK(head.length > 0);
  --head.length;
  BlockHeader header = BlockHeader::Of(block);
  if (header.entries == 1) {
    EraseRecord(stream, *place);
    return true;
  }
  HF_CHECK(header.entries > 0 && entry->end <= block.size());
  --header.entries;
  ++header.deleted;
  SpliceRecord(stream, *place, entry->at, entry->end - entry->at, 0);
  WriteHeader(stream, *place, header);
  return true;
}

// ---- trimming: from the front, whole blocks first

namespace {

// Whether the entries of all blocks before this rank are below `id`, as far as the first ID of the
// block at that rank tells. It reads no cold page.
bool AllBeforeAreBelow(const CollectionView& stream, uint64_t rank, const StreamId& id) {
  if (rank == stream.size()) return false;
  const RecordKey key = RecordKey::Entries(id);
  if (const Collection* large = stream.object()) {
    const StreamPart part = PartAtRank(large->pages, rank);
    if (part.first == rank) return key.Compare(RecordOf(part.run().data() + kRunHeaderBytes)) <= 0;
  }
  return key.Compare(RecordOf(BoundAtRank(stream, rank).next)) <= 0;
}

bool HasSomeToTrim(std::string_view block, uint64_t length, const StreamTrim& trim) {
  if (trim.max_length) return length > *trim.max_length;
  StreamEntry first;
  return BlockReader(block).Next(first) && first.id < trim.min_id;
}

// Of the block that does not go as a whole. Nothing is said of a block that has no entries left.
uint64_t TrimWithin(CollectionEditor& stream, StreamHead& head, const StreamTrim& trim,
                    RecordPlace place) {
  const std::string_view block = RecordAt(stream.view(), place);
  BlockReader reader(block);
  StreamEntry entry;
  size_t from = 0;
  size_t end = 0;
  uint64_t gone = 0;
  while (reader.Next(entry)) {
    if (from == 0) from = end = entry.at;
    const bool stays =
        trim.max_length ? head.length - gone <= *trim.max_length : entry.id >= trim.min_id;
    if (stays) break;
    end = entry.end;
    ++gone;
  }
  if (gone == 0) return 0;
  BlockHeader header = reader.header();
  HF_CHECK(gone <= header.entries && gone <= head.length);
  header.entries -= static_cast<uint32_t>(gone);
  header.deleted += static_cast<uint32_t>(gone);
  SpliceRecord(stream, place, from, end - from, 0);
  WriteHeader(stream, place, header);
  head.length -= gone;
  return gone;
}

// Counts the blocks that go, from the first one on. A cold part is counted by its tally, without
// being read, if each of its blocks would go. So the result does not depend on what is in memory.
class TrimCounter {
 public:
  TrimCounter(const CollectionView& stream, const StreamHead& head, const StreamTrim& trim)
      : stream_(stream), head_(head), trim_(trim) {}

  TrimPlan Count() {
    RecordBound bound = BoundAt(stream_, RecordKey::Entries({}), false);
    plan_.first = RankOf(stream_, bound);
    while (plan_.end() < stream_.size() && !IsShortEnough(0)) {
      if (bound.next == bound.run.data() + bound.run.size()) {
        if (TakeColdPart()) continue;
        SlideWindow(stream_);
        bound = BoundAtRank(stream_, plan_.end());
      }
      if (!TakeBlock(RecordOf(bound.next))) break;
      bound.next += ElementBytes(bound.next);
    }
    return plan_;
  }

 private:
  uint64_t Length() const { return head_.length - plan_.entries; }
  // Whether MAXLEN would be met if this many more entries went.
  bool IsShortEnough(uint64_t entries) const {
    return trim_.max_length && Length() <= *trim_.max_length + entries;
  }
  bool ExceedsLimit(uint64_t entries) const {
    return trim_.limit != 0 && plan_.entries + entries > trim_.limit;
  }

  // XSETID can lower the stream's last ID below a deleted one. The last ID of a block may therefore
  // lie beyond the start of the next block, and cannot decide alone.
  bool GoesWhole(const BlockHeader& block) const {
    if (trim_.max_length) return Length() >= *trim_.max_length + block.entries;
    return block.last < trim_.min_id || AllBeforeAreBelow(stream_, plan_.end() + 1, trim_.min_id);
  }

  bool TakeBlock(std::string_view block) {
    const BlockHeader header = BlockHeader::Of(block);
    if (ExceedsLimit(header.entries)) return false;
    if (!GoesWhole(header)) {
      plan_.within = !trim_.whole_blocks && HasSomeToTrim(block, Length(), trim_);
      return false;
    }
    ++plan_.blocks;
    plan_.entries += header.entries;
    return true;
  }

  // A part that brings the length exactly to MAXLEN is read, as empty blocks at its end would stay.
  bool TakeColdPart() {
    if (!stream_.HasColdParts()) return false;
    const StreamPart part = PartAtRank(stream_.object()->pages, plan_.end());
    if (!part.cold() || part.first != plan_.end()) return false;
    const uint64_t entries = part.Entries();
    if (ExceedsLimit(entries) || IsShortEnough(entries)) return false;
    if (!trim_.max_length && !AllBeforeAreBelow(stream_, part.end(), trim_.min_id)) return false;
    plan_.blocks += part.child->items;
    plan_.entries += entries;
    return true;
  }

  const CollectionView& stream_;
  const StreamHead& head_;
  const StreamTrim& trim_;
  TrimPlan plan_;
};

}  // namespace

TrimPlan PlanTrim(const CollectionView& stream, const StreamHead& head, const StreamTrim& trim) {
  if (head.length <= trim.max_length.value_or(0)) return {};
  return TrimCounter(stream, head, trim).Count();
}

uint64_t TrimEntries(CollectionEditor& stream, StreamHead& head, const StreamTrim& trim,
                     const TrimPlan& plan) {
  HF_CHECK(plan.entries <= head.length);
  head.length -= plan.entries;
  if (plan.blocks > 0) EraseRecords(stream, plan.first, plan.end());
  if (!plan.within) return plan.entries;
  const RecordPlace place = BoundAtRank(stream.view(), plan.first).NextPlace();
  return plan.entries + TrimWithin(stream, head, trim, place);
}

// ---- reading

bool HasEntry(const CollectionView& stream, const StreamId& id) {
  const auto place = BlockFor(stream, id);
  return place && EntryIn(RecordAt(stream, *place), id).has_value();
}

std::optional<StreamId> FirstEntryId(const CollectionView& stream) {
  if (stream.size() == 0) return std::nullopt;
  RecordWalk blocks(stream, BoundAt(stream, RecordKey::Entries({}), false));
  for (std::string_view block = blocks.Next(); !block.empty(); block = blocks.Next()) {
    if (StreamEntry entry; BlockReader(block).Next(entry)) return entry.id;
  }
  return std::nullopt;
}

std::optional<StreamId> LastEntryId(const CollectionView& stream) {
  if (stream.size() == 0) return std::nullopt;
  const RecordBound bound = BoundAtRank(stream, stream.size() - 1);
  RecordWalk blocks(stream, bound);
  for (std::string_view block = RecordOf(bound.next); TagOf(block) == RecordTag::kEntries;
       block = blocks.Previous()) {
    const BlockHeader header = BlockHeader::Of(block);
    if (header.entries == 0) continue;
    if (header.deleted == 0) return header.last;
    BlockReader reader(block);
    StreamEntry last;
    while (reader.Next(last)) continue;
    return last.id;
  }
  return std::nullopt;
}

uint64_t BlocksOf(const CollectionView& stream) {
  if (stream.size() == 0) return 0;
  return stream.size() - RecordsBefore(stream, RecordKey::Entries({}));
}

EntryWalk::EntryWalk(const CollectionView& stream, const StreamId& first, const StreamId& last,
                     bool backwards)
    : first_(first),
      last_(last),
      backwards_(backwards),
      blocks_(backwards ? BlocksUpTo(stream, last) : BlocksFrom(stream, first)) {}

bool EntryWalk::EnterBlock() {
  const std::string_view block = backwards_ ? blocks_.Previous() : blocks_.Next();
  if (block.empty() || TagOf(block) != RecordTag::kEntries) return false;
  block_.emplace(block);
  return true;
}

bool EntryWalk::Next(StreamEntry& entry) {
  if (first_ > last_) return false;
  if (backwards_) return NextBackwards(entry);
  while (true) {
    while (block_ && block_->Next(entry)) {
      if (entry.id >= first_) return entry.id <= last_;
    }
    if (!EnterBlock()) return false;
  }
}

bool EntryWalk::NextBackwards(StreamEntry& entry) {
  while (behind_.empty()) {
    if (!EnterBlock()) return false;
    while (block_->Next(entry) && entry.id <= last_) behind_.push_back(entry);
  }
  entry = behind_.back();
  behind_.pop_back();
  return entry.id >= first_;
}

}  // namespace holdfast::memtable
