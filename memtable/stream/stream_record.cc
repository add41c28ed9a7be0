#include "memtable/stream/stream_record.h"

#include <algorithm>
#include <bit>
#include <string>

#include "holdfast/check.h"
#include "memtable/stream/record_order.h"
#include "memtable/stream/stream_block.h"
#include "memtable/stream/stream_parts.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

static_assert(std::endian::native == std::endian::little, "fields are little-endian");

constexpr ItemKind kStreamKind = KindOf(ValueType::kStream);
constexpr size_t kPendingItemBytes = 1 + kPendingBytes;

// Of what follows the tag.
size_t PrefixBytes(RecordTag tag) {
  switch (tag) {
    case RecordTag::kHead:
    case RecordTag::kGroup:
      return 1;
    case RecordTag::kConsumerName:
      return 1 + sizeof(uint32_t);
    case RecordTag::kConsumer:
      return 1 + 2 * sizeof(uint32_t);
    case RecordTag::kPending:
      return 1 + sizeof(uint32_t) + sizeof(StreamId);
    case RecordTag::kEntries:
      return 1 + sizeof(StreamId);
    case RecordTag::kIndexed:
      return 1 + 2 * sizeof(uint32_t) + sizeof(StreamId);
  }
  HF_CHECK(false);
  return 0;
}

// Blocks come last, so that a new entry is always appended to the last record.
int OrderOf(RecordTag tag) {
  return tag == RecordTag::kEntries ? UINT8_MAX : static_cast<int>(tag);
}

// What of a record comes last in the order.
std::string_view NameIn(std::string_view record) {
  if (TagOf(record) == RecordTag::kGroup) return record.substr(kGroupBytes);
  if (TagOf(record) == RecordTag::kConsumerName) return record.substr(kConsumerNameBytes);
  return {};
}

// The first bytes of a name as a number that sorts like them.
uint64_t LeadOf(std::string_view name) {
  uint64_t lead = 0;
  name.copy(reinterpret_cast<char*>(&lead), sizeof(lead));
  return __builtin_bswap64(lead);
}

// Compares eight bytes of two records as memcmp would.
int CompareWords(std::string_view one, std::string_view other, size_t at) {
  const uint64_t left = __builtin_bswap64(FieldAt<uint64_t>(one, at));
  const uint64_t right = __builtin_bswap64(FieldAt<uint64_t>(other, at));
  return left == right ? 0 : left < right ? -1 : 1;
}

// This is not inlined, so that the comparison of the other records needs no stack frame.
[[gnu::noinline]] int CompareNamed(std::string_view record, std::string_view prefix,
                                   std::string_view name) {
  if (TagOf(record) == RecordTag::kConsumerName && NumberAt(record, 1) != NumberAt(prefix, 1))
    return NumberAt(record, 1) < NumberAt(prefix, 1) ? -1 : 1;
  return NameIn(record).compare(name);
}

bool StandsBeforeRecord(const char* item, const RecordKey& key, bool behind) {
  const int order = key.Compare(RecordOf(item));
  return order < 0 || (order == 0 && behind);
}

// Pending entries and their copies in the index have one length, so a page that has nothing else
// is an array. Only blocks can follow them, and a block is longer.
bool HasOnlyPending(std::string_view run) {
  return run.size() == kRunHeaderBytes + ItemsOfRun(run) * kPendingItemBytes &&
         ItemsOfRun(run) > 0 && IsPendingEntry(RecordOf(run.data() + kRunHeaderBytes));
}

// Returns how many pending entries and copies follow each other from the bound on. Only blocks can
// come after them, and the first byte of a block's item differs because a block is longer.
size_t PendingBehind(const RecordBound& bound) {
  const size_t items = ItemsOfRun(bound.run) - bound.before;
  if (bound.next + items * kPendingItemBytes == bound.run.data() + bound.run.size()) return items;
  size_t count = 1;
  while (count < items && bound.next[count * kPendingItemBytes] == *bound.next) ++count;
  return count;
}

// Moves the bound, which is at a pending entry, by a binary search. Returns whether it passed them
// all.
bool PassPending(RecordBound& bound, const RecordKey& key, bool behind) {
  const size_t count = PendingBehind(bound);
  size_t low = 0;
  for (size_t high = count; low < high;) {
    const size_t middle = (low + high) / 2;
    if (StandsBeforeRecord(bound.next + middle * kPendingItemBytes, key, behind)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  bound.before += low;
  bound.next += low * kPendingItemBytes;
  if (low > 0) bound.last = bound.next - kPendingItemBytes;
  return low == count;
}

void FindRecordBound(RecordBound& bound, const RecordKey& key, bool behind) {
  if (bound.run.empty()) return;
  bound.next = bound.run.data() + kRunHeaderBytes;
  const char* end = bound.run.data() + bound.run.size();
  while (bound.next != end && StandsBeforeRecord(bound.next, key, behind)) {
    const std::string_view record = RecordOf(bound.next);
    if (IsPendingEntry(record)) {
      if (!PassPending(bound, key, behind)) return;
    } else {
      bound.last = bound.next;
      bound.next = record.data() + record.size();
      ++bound.before;
    }
  }
}

}  // namespace

RecordKey RecordKey::Group(std::string_view name) {
  RecordKey key(RecordTag::kGroup);
  key.name_ = name;
  return key;
}

RecordKey RecordKey::ConsumerName(uint32_t group, std::string_view name) {
  RecordKey key(RecordTag::kConsumerName);
  PutNumber(key.prefix_, 1, group);
  key.prefix_bytes_ = static_cast<uint8_t>(PrefixBytes(RecordTag::kConsumerName));
  key.name_ = name;
  return key;
}

RecordKey RecordKey::Consumer(uint32_t group, uint32_t number) {
  RecordKey key(RecordTag::kConsumer);
  PutNumber(key.prefix_, 1, group);
  PutNumber(key.prefix_, 1 + sizeof(group), number);
  key.prefix_bytes_ = static_cast<uint8_t>(PrefixBytes(RecordTag::kConsumer));
  return key;
}

RecordKey RecordKey::Pending(uint32_t group, const StreamId& id) {
  RecordKey key(RecordTag::kPending);
  PutNumber(key.prefix_, 1, group);
  PutId(key.prefix_, 1 + sizeof(group), id);
  key.prefix_bytes_ = static_cast<uint8_t>(PrefixBytes(RecordTag::kPending));
  return key;
}

RecordKey RecordKey::Indexed(uint32_t group, uint32_t consumer, const StreamId& id) {
  RecordKey key(RecordTag::kIndexed);
  PutNumber(key.prefix_, 1, group);
  PutNumber(key.prefix_, 1 + sizeof(group), consumer);
  PutId(key.prefix_, 1 + sizeof(group) + sizeof(consumer), id);
  key.prefix_bytes_ = static_cast<uint8_t>(PrefixBytes(RecordTag::kIndexed));
  return key;
}

RecordKey RecordKey::Entries(const StreamId& id) {
  RecordKey key(RecordTag::kEntries);
  PutId(key.prefix_, 1, id);
  key.prefix_bytes_ = static_cast<uint8_t>(PrefixBytes(RecordTag::kEntries));
  return key;
}

RecordKey RecordKey::Of(std::string_view record) {
  RecordKey key(TagOf(record));
  const size_t bytes = PrefixBytes(TagOf(record));
  HF_CHECK(record.size() >= bytes);
  record.copy(key.prefix_, bytes);
  key.prefix_bytes_ = static_cast<uint8_t>(bytes);
  key.name_ = NameIn(record);
  return key;
}

// A prefix without a name has one to three words behind its tag. The last two may overlap.
int RecordKey::Compare(std::string_view record) const {
  constexpr size_t kWord = sizeof(uint64_t);
  HF_DCHECK(record.size() >= PrefixBytes(TagOf(record)));
  if (record[0] != prefix_[0]) return OrderOf(TagOf(record)) - OrderOf(tag());
  const std::string_view prefix(prefix_, prefix_bytes_);
  if (prefix.size() < 1 + kWord) return CompareNamed(record, prefix, name_);
  if (const int order = CompareWords(record, prefix, 1); order != 0 || prefix.size() == 1 + kWord)
    return order;
  if (const int order = CompareWords(record, prefix, 1 + kWord); order != 0) return order;
  return CompareWords(record, prefix, prefix.size() - kWord);
}

// Three bits of tag, then, where there is a group, 16 of its number, then as much as there is room.
// What does not fit is as large as can be; ties are decided by the records.
uint64_t RecordKey::number() const {
  constexpr int kTagShift = 61;
  constexpr int kGroupShift = 45;
  constexpr uint64_t kMostRest = (uint64_t{1} << kTagShift) - 1;
  constexpr uint64_t kMostInGroup = (uint64_t{1} << kGroupShift) - 1;
  const std::string_view prefix(prefix_, prefix_bytes_);
  const uint64_t lead = static_cast<uint64_t>(tag()) << kTagShift;
  const auto in_group = [&](uint64_t rest) {
    const uint64_t group = std::min<uint64_t>(NumberAt(prefix, 1), UINT16_MAX);
    // All groups from the highest number on share one key, so that their records stay in order.
    if (group == UINT16_MAX) rest = kMostInGroup;
    return lead | group << kGroupShift | std::min(rest, kMostInGroup);
  };
  switch (tag()) {
    case RecordTag::kHead:
      return lead;
    case RecordTag::kGroup:
      return lead | LeadOf(name_) >> (64 - kTagShift);
    case RecordTag::kConsumerName:
      return in_group(LeadOf(name_) >> (64 - kGroupShift));
    case RecordTag::kConsumer:
      return in_group(NumberAt(prefix, 1 + sizeof(uint32_t)));
    case RecordTag::kPending:
      return in_group(IdAt(prefix, 1 + sizeof(uint32_t)).ms);
    case RecordTag::kEntries:
      return lead | std::min(IdAt(prefix, 1).ms, kMostRest);
    case RecordTag::kIndexed:  // They all share the highest number that a pending entry can have.
      return static_cast<uint64_t>(RecordTag::kPending) << kTagShift | kMostRest;
  }
  HF_CHECK(false);
  return 0;
}

// ---- finding

bool BeginsBeforeBound::BreakTie(const PageTree::Child& child, uint8_t level) const {
  return StandsBeforeRecord(PageTree::FirstPage(child, level).data() + kRunHeaderBytes, key_,
                            behind_);
}

RecordBound BoundAt(const CollectionView& stream, const RecordKey& key, bool behind) {
  RecordBound bound{.place = {}, .run = stream.pack()};
  if (const Collection* large = stream.object()) {
    if (RecordOrder::MayExceedFences(key) && large->pages.HasColdParts()) [[unlikely]] {
      bound.place = FenceSearch(large->pages, RecordOrder(key, behind)).Find();
    } else {
      bound.place = large->pages.Find(BeginsBeforeBound(key, behind));
    }
    if (bound.place) bound.run = large->pages.page(bound.place);
  }
  FindRecordBound(bound, key, behind);
  return bound;
}

RecordBound BoundAtRank(const CollectionView& stream, uint64_t rank) {
  HF_CHECK(rank < stream.size());
  RecordBound bound{.place = {}, .run = stream.pack(), .before = rank};
  if (const Collection* large = stream.object()) {
    bound.place = large->pages.AtRank(bound.before);
    bound.run = large->pages.page(bound.place);
  }
  bound.next = bound.run.data() + kRunHeaderBytes;
  for (uint64_t i = 0; i < bound.before; ++i) {
    bound.last = bound.next;
    bound.next += ElementBytes(bound.next);
  }
  return bound;
}

uint64_t RankOf(const CollectionView& stream, const RecordBound& bound) {
  const Collection* large = stream.object();
  return (large != nullptr && bound.place ? large->pages.ItemsBefore(bound.place) : 0) +
         bound.before;
}

std::string_view RecordAt(const CollectionView& stream, const RecordPlace& place) {
  const Collection* large = stream.object();
  const std::string_view run = large != nullptr ? large->pages.page(place.place) : stream.pack();
  HF_DCHECK(place.at >= kRunHeaderBytes && place.at < run.size());
  return RecordOf(run.data() + place.at);
}

std::optional<RecordPlace> FindRecord(const CollectionView& stream, const RecordKey& key) {
  const RecordBound bound = BoundAt(stream, key, true);
  if (bound.last == nullptr || key.Compare(RecordOf(bound.last)) != 0) return std::nullopt;
  return bound.LastPlace();
}

uint64_t RecordsBefore(const CollectionView& stream, const RecordKey& key) {
  return RankOf(stream, BoundAt(stream, key, false));
}

// ---- changes

RecordPlace FindOrInsert(CollectionEditor& stream, std::string_view record) {
  const RecordKey key = RecordKey::Of(record);
  const RecordBound bound = BoundAt(stream.view(), key, true);
  if (bound.last != nullptr && key.Compare(RecordOf(bound.last)) == 0) return bound.LastPlace();
  const ElementCode code(record);
  RecordPlace place = bound.NextPlace();
  code.CopyTo(stream.Splice(place.place, place.at, 0, code.size(), 1));
  SettleRecord(stream, place);
  return {};
}

void InsertRecord(CollectionEditor& stream, std::string_view record) {
  const RecordPlace there = FindOrInsert(stream, record);
  HF_CHECK(there.at == 0);
}

char* WritableRecord(CollectionEditor& stream, RecordPlace& place) {
  char* item = stream.Overwrite(place.place, place.at);
  return item + (RecordOf(item).data() - item);
}

char* SpliceRecord(CollectionEditor& stream, RecordPlace& place, size_t at, size_t erased,
                   size_t inserted) {
  const std::string_view record = RecordAt(stream.view(), place);
  HF_CHECK(at > 0 && at + erased <= record.size());
  const size_t size = record.size() - erased + inserted;
  const size_t old_head = StringHeadBytes(record.size());
  const size_t head = StringHeadBytes(size);
  if (head == old_head) {
    char* out = stream.Splice(place.place, place.at + head + at, erased, inserted, 0);
    PutStringHead(out - at - head, size);
    return out;
  }
  const std::string kept(record.substr(0, at));
  char* item =
      stream.Splice(place.place, place.at, old_head + at + erased, head + at + inserted, 0);
  PutStringHead(item, size);
  kept.copy(item + head, at);
  return item + head + at;
}

void SettleRecord(CollectionEditor& stream, const RecordPlace& place) {
  if (const Collection* large = stream.object()) {
    const std::string_view run = large->pages.page(place.place);
    if (run.size() <= kMostPageBytes || ItemsOfRun(run) == 1) return;
  }
  stream.Settle(place.place, place.at);
}

void EraseRecord(CollectionEditor& stream, const RecordPlace& place) {
  const std::string_view record = RecordAt(stream.view(), place);
  PageTree::Place page = place.place;
  stream.Splice(page, place.at, StringHeadBytes(record.size()) + record.size(), 0, -1);
  stream.Settle(page, place.at);
}

namespace {

// Returns the nearest rank, in the given direction, at which a page begins or the stream ends.
uint64_t PageBoundary(const PageTree& pages, uint64_t rank, bool forward) {
  if (rank == pages.items() || PartAtRank(pages, rank).first == rank) return rank;
  uint64_t index = rank;
  const PageTree::Place place = pages.AtRank(index);
  return rank - index + (forward && index > 0 ? ItemsOfRun(pages.page(place)) : 0);
}

}  // namespace

// The whole pages go first, because EraseItems would read the first of them.
void EraseRecords(CollectionEditor& stream, uint64_t first, uint64_t end) {
  HF_CHECK(first <= end && first > 0);  // the head stays
  if (first == end) return;
  if (Collection* large = stream.object()) {
    const uint64_t from = PageBoundary(large->pages, first, true);
    const uint64_t to = PageBoundary(large->pages, end, false);
    if (from < to) {
      large->pages.RemoveItems(from, to - from);
      end -= to - from;
    }
  }
  stream.EraseItems(first, end - first);
}

// ---- walks

std::string_view RecordWalk::Next() {
  while (next_ == run_.data() + run_.size()) {
    if (!place_ || !large_->pages.Next(place_)) return {};
    run_ = large_->pages.page(place_);
    next_ = run_.data() + kRunHeaderBytes;
  }
  const std::string_view record = RecordOf(next_);
  HF_DCHECK(!record.empty());
  next_ = record.data() + record.size();
  return record;
}

std::string_view RecordWalk::NextSliding() {
  if (place_ && next_ == run_.data() + run_.size()) {
    if (!NextPage(large_->pages, place_)) return {};
    run_ = large_->pages.page(place_);
    next_ = run_.data() + kRunHeaderBytes;
  }
  return Next();
}

std::string_view RecordWalk::Previous() {
  if (run_.empty()) return {};
  while (next_ == run_.data() + kRunHeaderBytes) {
    if (!place_ || !large_->pages.Previous(place_)) return {};
    run_ = large_->pages.page(place_);
    next_ = run_.data() + run_.size();
  }
  const char* item =
      HasOnlyPending(run_) ? next_ - kPendingItemBytes : run_.data() + kRunHeaderBytes;
  while (item + ElementBytes(item) != next_) item += ElementBytes(item);
  next_ = item;
  return RecordOf(item);
}

// ---- what comes from outside

namespace {

bool CheckRecord(std::string_view record) {
  if (record.empty()) return false;
  switch (TagOf(record)) {
    case RecordTag::kHead:
      return record.size() == kHeadBytes;
    case RecordTag::kGroup:
      return record.size() >= kGroupBytes;
    case RecordTag::kConsumerName:
      return record.size() >= kConsumerNameBytes;
    case RecordTag::kConsumer:
      return record.size() >= kConsumerBytes;
    case RecordTag::kPending:
    case RecordTag::kIndexed:
      return record.size() == kPendingBytes;
    case RecordTag::kEntries:
      return CheckBlock(record);
  }
  return false;
}

}  // namespace

bool CheckRecords(std::string_view run) {
  std::string_view before;
  for (const char* item : ItemsIn(run, kStreamKind)) {
    const auto first = static_cast<uint8_t>(*item);
    if (first < kShortString || first > kLongString || !CheckRecord(RecordOf(item))) return false;
    if (!before.empty() && RecordKey::Of(RecordOf(item)).Compare(before) >= 0) return false;
    before = RecordOf(item);
  }
  return true;
}

std::string_view FenceOfRecord(std::string_view record) {
  switch (TagOf(record)) {
    case RecordTag::kGroup:
      return record.substr(0, kGroupBytes + kMostFenceNameBytes);
    case RecordTag::kConsumerName:
      return record.substr(0, kConsumerNameBytes + kMostFenceNameBytes);
    case RecordTag::kConsumer:
      return record.substr(0, kConsumerBytes);
    case RecordTag::kEntries:
      return record.substr(0, PrefixBytes(RecordTag::kEntries));
    default:
      return record;
  }
}

bool CheckFenceOfRecord(std::string_view fence) {
  if (fence.empty() || TagOf(fence) != RecordTag::kEntries) return CheckRecord(fence);
  return fence.size() == PrefixBytes(RecordTag::kEntries);
}

uint64_t EntriesInRun(std::string_view run) {
  uint64_t entries = 0;
  for (const char* item : ItemsIn(run, kStreamKind)) {
    const std::string_view record = RecordOf(item);
    if (TagOf(record) == RecordTag::kEntries) entries += BlockHeader::Of(record).entries;
  }
  return entries;
}

}  // namespace holdfast::memtable
