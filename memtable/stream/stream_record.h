// A stream is a collection whose items are records: its metadata, its groups with their consumers
// and pending entries, and blocks of a few dozen entries. All records are sorted in one order, so
// they share the same pages (formats.md, "Records of a stream").
//
// This header defines that order, and finds, inserts, changes and erases records. stream_block.h
// and stream_groups.h define their contents. The functions take a view or an editor, and run under
// the lock of the key's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "memtable/stream/stream_id.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {

// Stored on disk: never renumber. A record's first byte, by which they are in order, except that
// kIndexed comes before kEntries.
enum class RecordTag : uint8_t {
  kHead = 1,          // the stream; there always is one
  kGroup = 2,         // in the order of names
  kConsumerName = 3,  // of one group in the order of names
  kConsumer = 4,      // in the order of numbers
  kPending = 5,       // an entry that a consumer got and has not acknowledged
  kEntries = 6,
  kIndexed = 7,  // A copy of a pending entry, ordered by group, consumer and ID.
};

// ---- fields of fixed length. Those that decide about the order are big-endian.
template <typename T>
T FieldAt(std::string_view record, size_t at) {
  T value;
  std::memcpy(&value, record.data() + at, sizeof(T));
  return value;
}
template <typename T>
void PutField(char* record, size_t at, T value) {
  std::memcpy(record + at, &value, sizeof(T));
}
inline uint32_t NumberAt(std::string_view record, size_t at) {
  return __builtin_bswap32(FieldAt<uint32_t>(record, at));
}
inline StreamId IdAt(std::string_view record, size_t at) {
  return {__builtin_bswap64(FieldAt<uint64_t>(record, at)),
          __builtin_bswap64(FieldAt<uint64_t>(record, at + sizeof(uint64_t)))};
}
inline void PutNumber(char* record, size_t at, uint32_t number) {
  PutField(record, at, __builtin_bswap32(number));
}
inline void PutId(char* record, size_t at, const StreamId& id) {
  PutField(record, at, __builtin_bswap64(id.ms));
  PutField(record, at + sizeof(uint64_t), __builtin_bswap64(id.seq));
}

inline constexpr size_t kHeadBytes = 57;
// Behind these stands a name.
inline constexpr size_t kGroupBytes = 41;
inline constexpr size_t kConsumerNameBytes = 9;
inline constexpr size_t kConsumerBytes = 33;
inline constexpr size_t kPendingBytes = 41;  // A kIndexed record has the same length.
inline constexpr size_t kBlockBytes = 45;    // of a block, before its fields

// Where a record belongs. A name is the caller's.
class RecordKey {
 public:
  static RecordKey Group(std::string_view name);
  static RecordKey ConsumerName(uint32_t group, std::string_view name);
  static RecordKey Consumer(uint32_t group, uint32_t number);
  static RecordKey Pending(uint32_t group, const StreamId& id);
  static RecordKey Indexed(uint32_t group, uint32_t consumer, const StreamId& id);
  static RecordKey Entries(const StreamId& id);
  static RecordKey Of(std::string_view record);

  // Below 0, 0 or above: the record stands before this place, there, or behind it.
  int Compare(std::string_view record) const;
  // Grows with the order: what pages are found by.
  uint64_t number() const;
  std::string_view name() const { return name_; }  // It is empty unless the key has one.

 private:
  explicit RecordKey(RecordTag tag) : prefix_{static_cast<char>(tag)} {}
  RecordTag tag() const { return static_cast<RecordTag>(prefix_[0]); }

  char prefix_[25];
  uint8_t prefix_bytes_ = 1;
  std::string_view name_;
};

// Of an item in a run.
inline std::string_view RecordOf(const char* item) {
  const auto first = static_cast<uint8_t>(*item);
  HF_DCHECK(first >= kShortString && first <= kLongString);
  if (first < kMediumString) return {item + 1, static_cast<size_t>(first - kShortString)};
  const size_t head = first < kLongString ? 2 : 5;
  return {item + head, ElementBytes(item) - head};
}
inline RecordTag TagOf(std::string_view record) { return static_cast<RecordTag>(record[0]); }
// Whether the record is a pending entry or its copy in the index.
inline bool IsPendingEntry(std::string_view record) {
  return !record.empty() &&
         (TagOf(record) == RecordTag::kPending || TagOf(record) == RecordTag::kIndexed);
}

// Where one stands. Void after the next change, but for what says otherwise.
struct RecordPlace {
  PageTree::Place place;  // void: a pack
  size_t at = 0;          // the item's offset in the run
};

// A bound between two records.
struct RecordBound {
  PageTree::Place place;
  std::string_view run;
  const char* last = nullptr;  // of this run's items before the bound; null: there are none
  const char* next = nullptr;  // what stands behind the bound, be it the run's end
  uint64_t before = 0;         // so many of this run's items do not

  RecordPlace LastPlace() const { return {place, static_cast<size_t>(last - run.data())}; }
  RecordPlace NextPlace() const { return {place, static_cast<size_t>(next - run.data())}; }
};
// `behind`: a record that has this very place stands before the bound.
RecordBound BoundAt(const CollectionView& stream, const RecordKey& key, bool behind);
// Returns the bound before the record with this rank, in that record's page.
RecordBound BoundAtRank(const CollectionView& stream, uint64_t rank);
// Returns how many records stand before the bound.
uint64_t RankOf(const CollectionView& stream, const RecordBound& bound);

// The test with which BoundAt chooses among the children of a node. It reads no cold page, and is
// not exact for cold children if the key has a long name (record_order.h).
class BeginsBeforeBound {
 public:
  BeginsBeforeBound(const RecordKey& key, bool behind)
      : key_(key), number_(key.number()), behind_(behind) {}
  bool operator()(const PageTree::Child& child, uint8_t level) const {
    return child.key != number_ ? child.key < number_ : BreakTie(child, level);
  }

 private:
  bool BreakTie(const PageTree::Child& child, uint8_t level) const;

  const RecordKey& key_;
  const uint64_t number_;
  const bool behind_;
};

std::string_view RecordAt(const CollectionView& stream, const RecordPlace& place);
std::optional<RecordPlace> FindRecord(const CollectionView& stream, const RecordKey& key);
// How many stand before that place.
uint64_t RecordsBefore(const CollectionView& stream, const RecordKey& key);

// ---- changes
// There is none with that key.
void InsertRecord(CollectionEditor& stream, std::string_view record);
// The one that is there, which stays as it is; else the place is 0.
RecordPlace FindOrInsert(CollectionEditor& stream, std::string_view record);
// The record, to be written to. The place stays.
char* WritableRecord(CollectionEditor& stream, RecordPlace& place);
// Puts `inserted` bytes, which the caller writes at once, in the place of `erased` ones. The place
// stays.
char* SpliceRecord(CollectionEditor& stream, RecordPlace& place, size_t at, size_t erased,
                   size_t inserted);
// After a record has grown: its page may be too full now.
void SettleRecord(CollectionEditor& stream, const RecordPlace& place);
void EraseRecord(CollectionEditor& stream, const RecordPlace& place);
// Erases the records with the ranks from `first` to before `end`. It reads only pages that keep
// some of their records.
void EraseRecords(CollectionEditor& stream, uint64_t first, uint64_t end);

// Records one after the other, from a bound on. Nothing changes the stream meanwhile.
class RecordWalk {
 public:
  RecordWalk(const CollectionView& stream, const RecordBound& bound)
      : large_(stream.object()), place_(bound.place), run_(bound.run), next_(bound.next) {}
  std::string_view Next();      // empty: there are no more
  std::string_view Previous();  // the one before where the walk stands
  // The same as Next, but it may slide the stream's window (tree_window.h).
  std::string_view NextSliding();

 private:
  const Collection* const large_;
  PageTree::Place place_;
  std::string_view run_;
  const char* next_;
};

// What a run holds is records, in their order, and each is whole.
bool CheckRecords(std::string_view run);
// The leading part of a record that stands for it in a fence (formats.md, "Nodes").
std::string_view FenceOfRecord(std::string_view record);
bool CheckFenceOfRecord(std::string_view fence);
// How many entries a run has.
uint64_t EntriesInRun(std::string_view run);

}  // namespace holdfast::memtable
