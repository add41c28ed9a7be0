// Removes entries of a stream with regard to the consumer groups that refer to them. A group refers
// to an entry if it has not read it yet, or if the entry is pending.
//
// A removal is found first and applied later, so that a plan can make the same search as the
// handler, and the handler can log what has happened. These are plain functions on a view or an
// editor, which are used under the lock of the key's shard. None of them can fail.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_items.h"

namespace holdfast::memtable {

enum class References : uint8_t {
  kKeep,          // KEEPREF: a removed entry stays pending.
  kDelete,        // DELREF: a removed entry is no longer pending in any group.
  kAcknowledged,  // ACKED: an entry is removed only if no group refers to it.
};

struct StreamRemoval {
  struct OfGroup {
    std::string name;
    std::vector<StreamId> ids;
  };

  // This exact trim removes the first `trimmed` entries. Their IDs lie from `first` to `last`.
  StreamTrim trim;
  TrimPlan plan;
  uint64_t trimmed = 0;
  StreamId first;
  StreamId last;
  // These entries are removed one by one. Each of them exists and is listed once.
  std::vector<StreamId> entries;
  // These entries stop being pending. Each of them is pending and is listed once for its group.
  std::vector<OfGroup> pending;

  uint64_t Entries() const { return trimmed + entries.size(); }
  bool IsEmpty() const { return Entries() == 0 && pending.empty(); }
};

// Tells which entries the groups refer to. The stream must not change while the object is used.
class GroupReferences {
 public:
  GroupReferences(const CollectionView& stream, std::vector<StreamGroup> groups);

  const std::vector<StreamGroup>& groups() const { return groups_; }
  bool IsUnread(const StreamId& id) const { return id > read_by_all_; }
  bool IsPending(const StreamId& id, uint32_t except_in = kNoNumber) const;
  // No group refers to an ID from `first` to before the result.
  StreamId LowestFrom(const StreamId& first) const;

 private:
  const CollectionView stream_;
  const std::vector<StreamGroup> groups_;
  StreamId read_by_all_ = kLastStreamId;
};

// Finds the entries that a trim with DELREF or ACKED removes. As in Redis, such a trim does not
// stop at the end of a block if it is approximate, and only its limit differs from an exact one.
StreamRemoval FindTrimmed(const CollectionView& stream, const StreamHead& head,
                          const StreamTrim& trim, References references);
// Adds the pending entries that DELREF removes together with the trimmed entries.
void FindPendingOfTrimmed(const CollectionView& stream, StreamRemoval& removal);

// Changes `head`, which the caller writes back. It leaves the highest deleted ID as it is.
void ApplyRemoval(CollectionEditor& stream, StreamHead& head, const StreamRemoval& removal);

}  // namespace holdfast::memtable
