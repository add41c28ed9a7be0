// Reads and changes hashes and sets, whose items have unique names. In a hash, each name has a
// value and may have an expiration time (field_expiry.h).
//
// These functions take a view or an editor, and run under the lock of the key's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "memtable/tree/collection.h"

namespace holdfast::memtable {

struct FieldValue {
  Element value;
  UnixMs expiry_ms = kNoExpiry;
};
// Null: the hash has no such field, or it is due.
std::optional<FieldValue> FindField(const CollectionView& hash, const HashSeed& seed,
                                    std::string_view field, UnixMs due_ms);
std::optional<Element> ValueOfField(const CollectionView& hash, const HashSeed& seed,
                                    std::string_view field, UnixMs due_ms);
bool HasName(const CollectionView& items, const PageOrder& order, std::string_view name);

// True: the field is new. It has that expiry then, whatever it had.
bool PutField(CollectionEditor& hash, std::string_view field, std::string_view value,
              UnixMs expiry_ms = kNoExpiry);
// Of a field that is there.
void SetFieldExpiry(CollectionEditor& hash, std::string_view field, UnixMs expiry_ms);
// False: it was there, and nothing has changed.
bool AddMember(CollectionEditor& set, std::string_view member);
// One that is known not to be there.
void AddNewMember(CollectionEditor& set, std::string_view member);
// False: there was none.
bool EraseName(CollectionEditor& items, std::string_view name);

// Items by their rank in the order of hash and name: the same in every form, so that a random pick
// is too. Nothing changes the collection meanwhile.
class RankedItems {
 public:
  RankedItems(const CollectionView& items, const PageOrder& order) : items_(items), order_(order) {}
  const char* At(uint64_t rank);  // below items.size()

 private:
  const CollectionView items_;
  const PageOrder order_;
  std::vector<PlacedItem> page_;  // those of one run, in that order
  uint64_t first_ = 0;            // the rank of its first
};
// The ranks of a hash's fields that are due, ascending.
std::vector<uint64_t> RanksDue(const CollectionView& hash, const PageOrder& order, UnixMs due_ms);

// Returns the hash at which a scan continues, or null if no scan can have returned this cursor.
std::optional<uint64_t> HashAtCursor(uint64_t cursor);
// A step of HSCAN or SSCAN: shows items from `cursor` on, `count` or a few more, and returns the
// next cursor; 0: that were all. A pack is shown whole. Who is there all the while is shown, also
// if the pack becomes a tree, or the key another one, in between.
uint64_t ScanHashed(const CollectionView& items, const PageOrder& order, uint64_t cursor,
                    uint64_t count, const std::function<void(const char* item)>& show);
uint64_t ScanPages(const PageTree& pages, const PageOrder& order, uint64_t cursor, uint64_t count,
                   const std::function<void(const char* item)>& show);

}  // namespace holdfast::memtable
