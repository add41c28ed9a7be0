#include "memtable/stream/stream_groups.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "holdfast/check.h"
#include "memtable/pack_limits.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

// Of a group's record.
constexpr size_t kNumberAt = 1;
constexpr size_t kGroupLastIdAt = kNumberAt + sizeof(uint32_t);
constexpr size_t kReadAt = kGroupLastIdAt + sizeof(StreamId);
constexpr size_t kGroupPendingAt = kReadAt + sizeof(int64_t);
constexpr size_t kConsumersAt = kGroupPendingAt + sizeof(uint64_t);
static_assert(kConsumersAt + sizeof(uint32_t) == kGroupBytes);

// Of those that belong to a group.
constexpr size_t kGroupAt = 1;
constexpr size_t kInGroupAt = kGroupAt + sizeof(uint32_t);
static_assert(kInGroupAt + sizeof(uint32_t) == kConsumerNameBytes);

constexpr size_t kSeenAt = kInGroupAt + sizeof(uint32_t);
constexpr size_t kActiveAt = kSeenAt + sizeof(int64_t);
constexpr size_t kPendingAt = kActiveAt + sizeof(int64_t);
static_assert(kPendingAt + sizeof(uint64_t) == kConsumerBytes);

constexpr size_t kDeliveredAt = kInGroupAt + sizeof(StreamId);
constexpr size_t kDeliveriesAt = kDeliveredAt + sizeof(int64_t);
constexpr size_t kConsumerAt = kDeliveriesAt + sizeof(uint64_t);
static_assert(kConsumerAt + sizeof(uint32_t) == kPendingBytes);

// In the index, the consumer comes before the ID.
constexpr size_t kIndexedIdAt = kInGroupAt + sizeof(uint32_t);
constexpr size_t kIndexedDeliveredAt = kIndexedIdAt + sizeof(StreamId);
constexpr size_t kIndexedDeliveriesAt = kIndexedDeliveredAt + sizeof(int64_t);
static_assert(kIndexedDeliveriesAt + sizeof(uint64_t) == kPendingBytes);

constexpr uint32_t kMostNumber = UINT32_MAX - 1;  // one more is where the next group's would be

// But for the name.
void PutGroupFields(char* record, const StreamGroup& group) {
  PutNumber(record, kNumberAt, group.number);
  PutId(record, kGroupLastIdAt, group.last_id);
  PutField(record, kReadAt, group.entries_read);
  PutField(record, kGroupPendingAt, group.pending);
  PutField(record, kConsumersAt, group.consumers);
}

void PutConsumerFields(char* record, const StreamConsumer& consumer) {
  PutNumber(record, kGroupAt, consumer.group);
  PutNumber(record, kInGroupAt, consumer.number);
  PutField(record, kSeenAt, consumer.seen_ms);
  PutField(record, kActiveAt, consumer.active_ms);
  PutField(record, kPendingAt, consumer.pending);
}

std::string NewRecord(RecordTag tag, size_t bytes, std::string_view name = {}) {
  std::string record(bytes, '\0');
  record[0] = static_cast<char>(tag);
  record += name;
  return record;
}

// The record that is there.
char* WritableAt(CollectionEditor& stream, const RecordKey& key) {
  auto place = FindRecord(stream.view(), key);
  HF_CHECK(place.has_value());
  return WritableRecord(stream, *place);
}

void EraseIfPresent(CollectionEditor& stream, const RecordKey& key) {
  if (const auto place = FindRecord(stream.view(), key)) EraseRecord(stream, *place);
}

// A pending entry or its copy in the index, encoded as an item of a run.
struct PendingItem {
  static PendingItem InList(uint32_t group, const PendingEntry& entry) {
    PendingItem item{.bytes = {static_cast<char>(RecordTag::kPending)}};
    PutNumber(item.bytes, kGroupAt, group);
    PutId(item.bytes, kInGroupAt, entry.id);
    PutField(item.bytes, kDeliveredAt, entry.delivered_ms);
    PutField(item.bytes, kDeliveriesAt, entry.deliveries);
    PutField(item.bytes, kConsumerAt, entry.consumer);
    return item;
  }
  static PendingItem InIndex(uint32_t group, const PendingEntry& entry) {
    PendingItem item{.bytes = {static_cast<char>(RecordTag::kIndexed)}};
    PutNumber(item.bytes, kGroupAt, group);
    PutNumber(item.bytes, kInGroupAt, entry.consumer);
    PutId(item.bytes, kIndexedIdAt, entry.id);
    PutField(item.bytes, kIndexedDeliveredAt, entry.delivered_ms);
    PutField(item.bytes, kIndexedDeliveriesAt, entry.deliveries);
    return item;
  }
  std::string_view record() const { return {bytes, sizeof(bytes)}; }

  char head = static_cast<char>(kShortString + kPendingBytes);
  char bytes[kPendingBytes];
};
static_assert(kShortString + kPendingBytes < kMediumString);
static_assert(sizeof(PendingItem) == 1 + kPendingBytes);

// Returns the entry that the item replaced, if there was one.
std::optional<PendingEntry> PutItem(CollectionEditor& stream, const PendingItem& item) {
  RecordPlace there = FindOrInsert(stream, item.record());
  if (there.at == 0) return std::nullopt;
  const PendingEntry before = PendingEntry::Of(RecordAt(stream.view(), there));
  std::memcpy(WritableRecord(stream, there), item.bytes, sizeof(item.bytes));
  return before;
}

// Inserts the first of the ascending items in one step, up to the one that overfills their page.
// Returns their number, which is 0 unless they are all new and belong in the same gap.
size_t InsertTogether(CollectionEditor& stream, std::span<const PendingItem> items) {
  const RecordKey first = RecordKey::Of(items.front().record());
  const RecordBound bound = BoundAt(stream.view(), first, true);
  if (bound.last != nullptr && first.Compare(RecordOf(bound.last)) == 0) return 0;
  const size_t most = stream.object() ? kMostPageBytes : MostPackBytes(ValueType::kStream);
  const size_t room = most - std::min(most, bound.run.size());
  items = items.first(std::min(items.size(), room / sizeof(PendingItem) + 1));
  // The record behind the gap cannot decide this. If the gap ends its page, the search key of the
  // next page may be lower than that page's first record.
  if (BoundAt(stream.view(), RecordKey::Of(items.back().record()), true).next != bound.next)
    return 0;
  RecordPlace place = bound.NextPlace();
  char* out =
      stream.Splice(place.place, place.at, 0, items.size_bytes(), static_cast<int>(items.size()));
  std::memcpy(out, items.data(), items.size_bytes());
  place.at += items.size_bytes() - sizeof(PendingItem);
  SettleRecord(stream, place);
  return items.size();
}

// Puts ascending items, and returns the entries that they replaced.
std::vector<PendingEntry> PutItems(CollectionEditor& stream, std::span<const PendingItem> items) {
  std::vector<PendingEntry> replaced;
  // After a replacement, the next entry is probably pending too.
  for (bool expects_new = true; !items.empty();) {
    const size_t inserted = expects_new && items.size() > 1 ? InsertTogether(stream, items) : 0;
    if (inserted == 0) {
      const auto before = PutItem(stream, items.front());
      if (before) replaced.push_back(*before);
      expects_new = !before;
    }
    items = items.subspan(std::max<size_t>(inserted, 1));
  }
  return replaced;
}

// Erases the copy of an entry in the index if another consumer has taken the entry.
void EraseOldCopy(CollectionEditor& stream, uint32_t group, const PendingEntry& before,
                  uint32_t taker) {
  // While a payload is decoded, an entry has a number that no consumer can have.
  if (before.consumer != taker && before.consumer <= kMostNumber)
    EraseIfPresent(stream, RecordKey::Indexed(group, before.consumer, before.id));
}

// Erases a consumer's entries from the list of its group, some at a time. The index keeps them.
void ErasePendingInWindow(CollectionEditor& stream, const StreamConsumer& consumer) {
  constexpr uint64_t kMostIds = 4096;
  std::vector<StreamId> ids;
  for (uint64_t left = consumer.pending; left > 0; left -= ids.size()) {
    ConsumerPendingWalk walk(stream.view(), consumer,
                             ids.empty() ? StreamId() : *ids.back().Next());
    ids.clear();
    for (PendingEntry entry; ids.size() < std::min(left, kMostIds) && walk.Next(entry);)
      ids.push_back(entry.id);
    HF_CHECK(!ids.empty());
    for (const StreamId& id : ids) {
      EraseIfPresent(stream, RecordKey::Pending(consumer.group, id));
      SlideWindow(stream.view());
    }
  }
}

// The lowest that none of them has, once the highest was given away.
template <typename Numbered>
uint32_t FreeNumber(std::vector<Numbered> taken) {
  std::ranges::sort(taken, {}, &Numbered::number);
  uint32_t free = 0;
  for (const Numbered& each : taken) {
    if (each.number != free) break;
    ++free;
  }
  HF_CHECK(free <= kMostNumber);
  return free;
}

}  // namespace

StreamGroup StreamGroup::Of(std::string_view record) {
  HF_DCHECK(TagOf(record) == RecordTag::kGroup);
  return {.number = NumberAt(record, kNumberAt),
          .last_id = IdAt(record, kGroupLastIdAt),
          .entries_read = FieldAt<int64_t>(record, kReadAt),
          .pending = FieldAt<uint64_t>(record, kGroupPendingAt),
          .consumers = FieldAt<uint32_t>(record, kConsumersAt),
          .name = record.substr(kGroupBytes)};
}

StreamConsumer StreamConsumer::Of(std::string_view record) {
  HF_DCHECK(TagOf(record) == RecordTag::kConsumer);
  return {.group = NumberAt(record, kGroupAt),
          .number = NumberAt(record, kInGroupAt),
          .seen_ms = FieldAt<int64_t>(record, kSeenAt),
          .active_ms = FieldAt<int64_t>(record, kActiveAt),
          .pending = FieldAt<uint64_t>(record, kPendingAt),
          .name = record.substr(kConsumerBytes)};
}

PendingEntry PendingEntry::Of(std::string_view record) {
  if (TagOf(record) == RecordTag::kIndexed) {
    return {.id = IdAt(record, kIndexedIdAt),
            .delivered_ms = FieldAt<int64_t>(record, kIndexedDeliveredAt),
            .deliveries = FieldAt<uint64_t>(record, kIndexedDeliveriesAt),
            .consumer = NumberAt(record, kInGroupAt)};
  }
  HF_DCHECK(TagOf(record) == RecordTag::kPending);
  return {.id = IdAt(record, kInGroupAt),
          .delivered_ms = FieldAt<int64_t>(record, kDeliveredAt),
          .deliveries = FieldAt<uint64_t>(record, kDeliveriesAt),
          .consumer = FieldAt<uint32_t>(record, kConsumerAt)};
}

// ---- groups

std::optional<StreamGroup> FindGroup(const CollectionView& stream, std::string_view name) {
  if (stream.size() == 0) return std::nullopt;
  const auto place = FindRecord(stream, RecordKey::Group(name));
  if (!place) return std::nullopt;
  return StreamGroup::Of(RecordAt(stream, *place));
}

std::vector<StreamGroup> GroupsOf(const CollectionView& stream) {
  std::vector<StreamGroup> groups;
  if (stream.size() == 0) return groups;
  RecordWalk walk(stream, BoundAt(stream, RecordKey::Group({}), false));
  for (std::string_view record = walk.Next(); !record.empty() && TagOf(record) == RecordTag::kGroup;
       record = walk.Next())
    groups.push_back(StreamGroup::Of(record));
  return groups;
}

StreamGroup AddGroup(CollectionEditor& stream, std::string_view name, const StreamId& last_id,
                     int64_t entries_read) {
  StreamHead head = HeadOf(stream.view());
  StreamGroup group{
      .number = head.next_group, .last_id = last_id, .entries_read = entries_read, .name = name};
  if (group.number > kMostNumber) {
    group.number = FreeNumber(GroupsOf(stream.view()));
  } else {
    ++head.next_group;
  }
  ++head.groups;
  SetHead(stream, head);
  std::string record = NewRecord(RecordTag::kGroup, kGroupBytes, name);
  PutGroupFields(record.data(), group);
  InsertRecord(stream, record);
  return group;
}

void PutGroup(CollectionEditor& stream, const StreamGroup& group) {
  PutGroupFields(WritableAt(stream, RecordKey::Group(group.name)), group);
}

std::array<RecordRange, 4> RecordsOfGroup(uint32_t group) {
  HF_CHECK(group <= kMostNumber);
  return {{{RecordKey::ConsumerName(group, {}), RecordKey::ConsumerName(group + 1, {})},
           {RecordKey::Consumer(group, 0), RecordKey::Consumer(group + 1, 0)},
           {RecordKey::Pending(group, {}), RecordKey::Pending(group + 1, {})},
           {RecordKey::Indexed(group, 0, {}), RecordKey::Indexed(group + 1, 0, {})}}};
}

// All bounds are found first, because a search after an erasure may end in another, cold page.
void EraseGroup(CollectionEditor& stream, const StreamGroup& group) {
  std::vector<std::pair<uint64_t, uint64_t>> ranks;
  for (const auto& [from, to] : RecordsOfGroup(group.number))
    ranks.emplace_back(RecordsBefore(stream.view(), from), RecordsBefore(stream.view(), to));
  const std::string name(group.name);
  for (const auto& [first, end] : std::views::reverse(ranks)) EraseRecords(stream, first, end);
  const auto place = FindRecord(stream.view(), RecordKey::Group(name));
  HF_CHECK(place.has_value());
  EraseRecord(stream, *place);
  StreamHead head = HeadOf(stream.view());
  HF_CHECK(head.groups > 0);
  --head.groups;
  SetHead(stream, head);
}

// ---- consumers

std::optional<StreamConsumer> ConsumerAt(const CollectionView& stream, uint32_t group,
                                         uint32_t number) {
  const auto place = FindRecord(stream, RecordKey::Consumer(group, number));
  if (!place) return std::nullopt;
  return StreamConsumer::Of(RecordAt(stream, *place));
}

std::optional<StreamConsumer> FindConsumer(const CollectionView& stream, uint32_t group,
                                           std::string_view name) {
  const auto place = FindRecord(stream, RecordKey::ConsumerName(group, name));
  if (!place) return std::nullopt;
  return ConsumerAt(stream, group, NumberAt(RecordAt(stream, *place), kInGroupAt));
}

uint32_t ReleasedOwner(const CollectionView& stream, uint32_t group) {
  const auto place = FindRecord(stream, RecordKey::ConsumerName(group, kReleasedName));
  if (!place) return kNoNumber;
  return NumberAt(RecordAt(stream, *place), kInGroupAt);
}

std::vector<StreamConsumer> ConsumersOf(const CollectionView& stream, uint32_t group) {
  std::vector<StreamConsumer> consumers;
  RecordWalk walk(stream, BoundAt(stream, RecordKey::Consumer(group, 0), false));
  for (std::string_view record = walk.Next();
       !record.empty() && TagOf(record) == RecordTag::kConsumer; record = walk.Next()) {
    const StreamConsumer consumer = StreamConsumer::Of(record);
    if (consumer.group != group) break;
    consumers.push_back(consumer);
  }
  std::ranges::sort(consumers, {}, &StreamConsumer::name);
  return consumers;
}

uint32_t NextConsumerNumber(const CollectionView& stream, uint32_t group) {
  const RecordBound bound = BoundAt(stream, RecordKey::Consumer(group + 1, 0), false);
  const std::string_view last = RecordWalk(stream, bound).Previous();
  if (last.empty() || TagOf(last) != RecordTag::kConsumer || NumberAt(last, kGroupAt) != group)
    return 0;
  const uint32_t highest = NumberAt(last, kInGroupAt);
  return highest < kMostNumber ? highest + 1 : FreeNumber(ConsumersOf(stream, group));
}

StreamConsumer AddConsumer(CollectionEditor& stream, StreamGroup& group, std::string_view name,
                           int64_t seen_ms) {
  const StreamConsumer consumer{.group = group.number,
                                .number = NextConsumerNumber(stream.view(), group.number),
                                .seen_ms = seen_ms,
                                .name = name};
  HF_CHECK(consumer.number <= kMostNumber && group.consumers < kMostNumber);
  ++group.consumers;
  std::string record = NewRecord(RecordTag::kConsumerName, kConsumerNameBytes, name);
  PutNumber(record.data(), kGroupAt, consumer.group);
  PutNumber(record.data(), kInGroupAt, consumer.number);
  InsertRecord(stream, record);
  record = NewRecord(RecordTag::kConsumer, kConsumerBytes, name);
  PutConsumerFields(record.data(), consumer);
  InsertRecord(stream, record);
  return consumer;
}

void PutConsumer(CollectionEditor& stream, const StreamConsumer& consumer) {
  PutConsumerFields(WritableAt(stream, RecordKey::Consumer(consumer.group, consumer.number)),
                    consumer);
}

void CountOffPending(CollectionEditor& stream, uint32_t group, uint32_t consumer,
                     uint64_t entries) {
  if (entries == 0) return;
  char* record = WritableAt(stream, RecordKey::Consumer(group, consumer));
  const auto pending = FieldAt<uint64_t>({record, kConsumerBytes}, kPendingAt);
  HF_CHECK(pending >= entries);
  PutField(record, kPendingAt, pending - entries);
}

void EraseConsumer(CollectionEditor& stream, StreamGroup& group, const StreamConsumer& consumer) {
  HF_CHECK(group.consumers > 0 && group.pending >= consumer.pending);
  std::vector<StreamId> pending;
  const std::string name(consumer.name);
  if (WindowOf(stream.view()) != nullptr) {
    ErasePendingInWindow(stream, consumer);
  } else {
    ConsumerPendingWalk walk(stream.view(), consumer);
    for (PendingEntry entry; walk.Next(entry);) pending.push_back(entry.id);
    HF_CHECK(pending.size() == consumer.pending);
  }
  if (consumer.pending > 0) {
    const auto [from, to] = IndexOfConsumer(consumer);
    EraseRecords(stream, RecordsBefore(stream.view(), from), RecordsBefore(stream.view(), to));
  }
  for (const RecordKey& key : {RecordKey::ConsumerName(group.number, name),
                               RecordKey::Consumer(group.number, consumer.number)}) {
    const auto place = FindRecord(stream.view(), key);
    HF_CHECK(place.has_value());
    EraseRecord(stream, *place);
  }
  for (const StreamId& id : pending) EraseIfPresent(stream, RecordKey::Pending(group.number, id));
  --group.consumers;
  group.pending -= consumer.pending;
}

// ---- pending entries

std::optional<PendingEntry> FindPending(const CollectionView& stream, uint32_t group,
                                        const StreamId& id) {
  const auto place = FindRecord(stream, RecordKey::Pending(group, id));
  if (!place) return std::nullopt;
  return PendingEntry::Of(RecordAt(stream, *place));
}

std::optional<PendingEntry> PutPending(CollectionEditor& stream, uint32_t group,
                                       const PendingEntry& entry) {
  HF_CHECK(group <= kMostNumber);
  const auto before = PutItem(stream, PendingItem::InList(group, entry));
  if (before) EraseOldCopy(stream, group, *before, entry.consumer);
  if (entry.consumer <= kMostNumber) PutItem(stream, PendingItem::InIndex(group, entry));
  return before;
}

std::vector<PendingEntry> PutAllPending(CollectionEditor& stream, uint32_t group,
                                        std::span<const StreamId> ids, PendingEntry entry) {
  HF_CHECK(group <= kMostNumber && entry.consumer <= kMostNumber);
  HF_DCHECK(std::ranges::adjacent_find(ids, std::greater_equal<>()) == ids.end());
  std::vector<PendingItem> items;
  items.reserve(ids.size());
  const auto put_all = [&](const auto& encode) {
    items.clear();
    for (const StreamId& id : ids) {
      entry.id = id;
      items.push_back(encode(group, entry));
    }
    return PutItems(stream, items);
  };
  std::vector<PendingEntry> replaced = put_all(PendingItem::InList);
  for (const PendingEntry& before : replaced) EraseOldCopy(stream, group, before, entry.consumer);
  put_all(PendingItem::InIndex);
  return replaced;
}

std::optional<PendingEntry> ErasePending(CollectionEditor& stream, uint32_t group,
                                         const StreamId& id) {
  const auto place = FindRecord(stream.view(), RecordKey::Pending(group, id));
  if (!place) return std::nullopt;
  const PendingEntry entry = PendingEntry::Of(RecordAt(stream.view(), *place));
  EraseRecord(stream, *place);
  EraseIfPresent(stream, RecordKey::Indexed(group, entry.consumer, id));
  return entry;
}

std::optional<PendingEntry> LastPending(const CollectionView& stream, uint32_t group) {
  const RecordBound bound = BoundAt(stream, RecordKey::Pending(group, kLastStreamId), true);
  const std::string_view last = RecordWalk(stream, bound).Previous();
  if (last.empty() || TagOf(last) != RecordTag::kPending || NumberAt(last, kGroupAt) != group)
    return std::nullopt;
  return PendingEntry::Of(last);
}

bool PendingWalk::Next(PendingEntry& entry) {
  const std::string_view record = records_.NextSliding();
  if (record.empty() || TagOf(record) != RecordTag::kPending ||
      NumberAt(record, kGroupAt) != group_)
    return false;
  entry = PendingEntry::Of(record);
  return true;
}

// ---- the pending entries of one consumer

RecordRange IndexOfConsumer(const StreamConsumer& consumer) {
  const uint32_t number = std::min(consumer.number, kMostNumber);  // Only damage makes it higher.
  return {RecordKey::Indexed(consumer.group, number, {}),
          RecordKey::Indexed(consumer.group, number + 1, {})};
}

bool IsIndexed(const CollectionView& stream, const StreamConsumer& consumer) {
  const auto [from, to] = IndexOfConsumer(consumer);
  return RecordsBefore(stream, to) - RecordsBefore(stream, from) == consumer.pending;
}

ConsumerPendingWalk::ConsumerPendingWalk(const CollectionView& stream,
                                         const StreamConsumer& consumer, const StreamId& first,
                                         const StreamId& last)
    : consumer_(consumer.number),
      unseen_(consumer.pending),
      last_(RecordKey::Pending(consumer.group, last)) {
  if (unseen_ == 0) return;
  RecordKey from = RecordKey::Pending(consumer.group, first);
  if (IsIndexed(stream, consumer)) {
    from = RecordKey::Indexed(consumer.group, consumer_, first);
    last_ = RecordKey::Indexed(consumer.group, consumer_, last);
  }
  records_.emplace(stream, BoundAt(stream, from, false));
}

bool ConsumerPendingWalk::Next(PendingEntry& entry) {
  while (unseen_ > 0) {
    const std::string_view record = records_->NextSliding();
    if (!IsPendingEntry(record) || last_.Compare(record) > 0) break;
    entry = PendingEntry::Of(record);
    if (entry.consumer != consumer_) continue;
    --unseen_;
    return true;
  }
  return false;
}

// ---- how far a group is

bool HasGapBehind(const StreamHead& head, const StreamId& id) {
  return head.length > 0 && !head.max_deleted_id.IsZero() && id <= head.max_deleted_id;
}

int64_t EntriesUpTo(const StreamHead& head, const StreamId& first, const StreamId& id) {
  const auto added = static_cast<int64_t>(head.entries_added);
  if (added == 0) return 0;
  if (head.length == 0 && id <= head.last_id) return added;
  if (!id.IsZero() && id < head.max_deleted_id) return kUnknownReads;
  if (id == head.last_id) return added;
  if (id > head.last_id) return kUnknownReads;
  if (!head.max_deleted_id.IsZero() && head.max_deleted_id >= first) return kUnknownReads;
  const int64_t gone = added - static_cast<int64_t>(head.length);
  if (id < first) return gone;
  return id == first ? gone + 1 : kUnknownReads;
}

}  // namespace holdfast::memtable
