// The consumer groups of a stream: their consumers, their read positions, and the entries that were
// delivered but not acknowledged. A group's consumers and pending entries are found by the group's
// number, and a consumer's pending entries by the consumer's number.
//
// Each pending entry is stored twice: in the group's list, which is ordered by ID, and in the
// index, which is ordered by consumer and ID. Earlier versions wrote no index, so an entry may lack
// its copy until it is put again. The group's list is always complete.
//
// These functions take a view or an editor, and run under the lock of the key's shard. They return
// copies, which the caller writes back after a change. Names are valid only until the next change.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "memtable/stream/stream_items.h"
#include "memtable/stream/stream_record.h"

namespace holdfast::memtable {

inline constexpr int64_t kUnknownReads = -1;
inline constexpr int64_t kNeverActive = -1;
inline constexpr uint32_t kNoNumber = UINT32_MAX;  // No group or consumer has this number.

// Stored on disk: never rename. XNACK releases a pending entry from its consumer, but the stored
// formats and older versions of Redis need an owner for each. So a consumer with this name holds
// the released entries, and replies do not show it. It numbers them in the order of their release:
// the delivery time of an entry is its number, and `seen_ms` of the consumer is the highest one.
inline constexpr std::string_view kReleasedName = "holdfast:released";

struct StreamGroup {
  uint32_t number = 0;
  StreamId last_id;  // the highest that was given to a consumer
  int64_t entries_read = kUnknownReads;
  uint64_t pending = 0;
  uint32_t consumers = 0;
  std::string_view name;

  static StreamGroup Of(std::string_view record);
};

struct StreamConsumer {
  uint32_t group = 0;
  uint32_t number = 0;
  int64_t seen_ms = 0;
  int64_t active_ms = kNeverActive;
  uint64_t pending = 0;
  std::string_view name;

  static StreamConsumer Of(std::string_view record);
  bool HoldsReleased() const { return name == kReleasedName; }
  // Returns the number for the next entry that is released to this consumer.
  int64_t NextReleaseNumber() const { return std::clamp<int64_t>(seen_ms, 0, INT64_MAX - 1) + 1; }
};

struct PendingEntry {
  StreamId id;
  int64_t delivered_ms = 0;
  uint64_t deliveries = 1;
  uint32_t consumer = 0;

  static PendingEntry Of(std::string_view record);
  // The count stays at the highest signed number, with which XNACK FATAL marks an entry.
  uint64_t NextDeliveries() const { return std::min<uint64_t>(deliveries, INT64_MAX - 1) + 1; }
};

// ---- groups
std::optional<StreamGroup> FindGroup(const CollectionView& stream, std::string_view name);
// There is none of that name.
StreamGroup AddGroup(CollectionEditor& stream, std::string_view name, const StreamId& last_id,
                     int64_t entries_read);
void PutGroup(CollectionEditor& stream, const StreamGroup& group);
// The records from one key to before another.
struct RecordRange {
  RecordKey from;
  RecordKey to;
};
// Where the consumers' names, the consumers, the pending entries and the index of a group are, in
// this order.
std::array<RecordRange, 4> RecordsOfGroup(uint32_t group);
// Of the pages in those ranges, it reads only the ones at their ends.
void EraseGroup(CollectionEditor& stream, const StreamGroup& group);
// In the order of their names, as consumers.
std::vector<StreamGroup> GroupsOf(const CollectionView& stream);

// ---- consumers
std::optional<StreamConsumer> FindConsumer(const CollectionView& stream, uint32_t group,
                                           std::string_view name);
std::optional<StreamConsumer> ConsumerAt(const CollectionView& stream, uint32_t group,
                                         uint32_t number);
// Returns the number of the consumer that holds the released entries, or else kNoNumber.
uint32_t ReleasedOwner(const CollectionView& stream, uint32_t group);
// The number that AddConsumer would assign.
uint32_t NextConsumerNumber(const CollectionView& stream, uint32_t group);
// There is none of that name. Counted in `group`, which the caller puts back.
StreamConsumer AddConsumer(CollectionEditor& stream, StreamGroup& group, std::string_view name,
                           int64_t seen_ms);
void PutConsumer(CollectionEditor& stream, const StreamConsumer& consumer);
// Subtracts from a consumer's number of pending entries.
void CountOffPending(CollectionEditor& stream, uint32_t group, uint32_t consumer, uint64_t entries);
// With what he has pending.
void EraseConsumer(CollectionEditor& stream, StreamGroup& group, const StreamConsumer& consumer);
std::vector<StreamConsumer> ConsumersOf(const CollectionView& stream, uint32_t group);

// ---- pending entries. Counts of groups and consumers are kept by who changes them.
std::optional<PendingEntry> FindPending(const CollectionView& stream, uint32_t group,
                                        const StreamId& id);
// Returns what was pending under its id before.
std::optional<PendingEntry> PutPending(CollectionEditor& stream, uint32_t group,
                                       const PendingEntry& entry);
// Does what PutPending does for each of the IDs, which ascend, with the other fields of `entry`. It
// searches once for each page that it fills, and it reads only pages that PutPending would read.
// Returns the entries that were pending before.
std::vector<PendingEntry> PutAllPending(CollectionEditor& stream, uint32_t group,
                                        std::span<const StreamId> ids, PendingEntry entry);
// Returns the entry that it erased, if there was one.
std::optional<PendingEntry> ErasePending(CollectionEditor& stream, uint32_t group,
                                         const StreamId& id);
std::optional<PendingEntry> LastPending(const CollectionView& stream, uint32_t group);

// Pending entries in the order of their ids, from one on. Nothing changes the stream meanwhile.
class PendingWalk {
 public:
  PendingWalk(const CollectionView& stream, uint32_t group, const StreamId& from)
      : group_(group), records_(stream, BoundAt(stream, RecordKey::Pending(group, from), false)) {}
  bool Next(PendingEntry& entry);

 private:
  const uint32_t group_;
  RecordWalk records_;
};

// The part of the index that belongs to a consumer.
RecordRange IndexOfConsumer(const StreamConsumer& consumer);
// Whether the index has all pending entries of the consumer. It reads the pages at the two ends of
// the consumer's part.
bool IsIndexed(const CollectionView& stream, const StreamConsumer& consumer);

// Walks through the pending entries of one consumer from `first` to `last`, in the order of their
// IDs. It reads the index if the consumer IsIndexed, and otherwise filters the group's list. For a
// consumer without pending entries it reads nothing. The stream must not change meanwhile.
class ConsumerPendingWalk {
 public:
  ConsumerPendingWalk(const CollectionView& stream, const StreamConsumer& consumer,
                      const StreamId& first = {}, const StreamId& last = kLastStreamId);
  bool Next(PendingEntry& entry);

 private:
  const uint32_t consumer_;
  uint64_t unseen_;
  RecordKey last_;
  std::optional<RecordWalk> records_;
};

// How many entries there ever were up to that one, itself included; kUnknownReads if that cannot be
// told. As Redis estimates it: entries that XDEL took leave no trace but the highest. `first` is
// the first entry's id, 0 if there is none.
int64_t EntriesUpTo(const StreamHead& head, const StreamId& first, const StreamId& id);
// XDEL took that entry or one behind it, so far as the highest of them tells.
bool HasGapBehind(const StreamHead& head, const StreamId& id);

}  // namespace holdfast::memtable
