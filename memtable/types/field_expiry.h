// The expiration times of hash fields. A time precedes the code of the value (element.h), so a
// field without one costs nothing, and code that iterates over items can ignore times. A large hash
// has a second tree of times and fields, ordered like a sorted set, so the next field to expire is
// at its front however many fields there are.
//
// A field is due once its time is reached. Reads skip due fields. Writes to the hash and the expire
// cycle remove them.
//
// These functions take a view or an editor, and run under the lock of the key's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "memtable/tree/collection.h"
#include "memtable/types/sorted_bound.h"

namespace holdfast::memtable {

// Of an item of a hash; kNoExpiry: it stays.
inline UnixMs ExpiryOfField(const char* item) {
  const char* value = item + ElementBytes(item);
  if (static_cast<uint8_t>(*value) != kExpiring) [[likely]]
    return kNoExpiry;
  UnixMs expiry_ms;
  std::memcpy(&expiry_ms, value + 1, sizeof(expiry_ms));
  return expiry_ms;
}
// `due_ms`, here and below: what expires then or before is due; kNoExpiry: nothing is.
inline bool IsDue(const char* item, UnixMs due_ms) {
  const UnixMs expiry_ms = ExpiryOfField(item);
  return expiry_ms != kNoExpiry && expiry_ms <= due_ms;
}

// ---- of a hash, or nothing of a collection of another type. O(log n), or a pack is walked.
UnixMs FirstExpiry(const CollectionView& hash);  // kNoExpiry: no field expires
uint64_t FieldsDue(const CollectionView& hash, UnixMs due_ms);
inline uint64_t FieldsLeft(const CollectionView& hash, UnixMs due_ms) {
  if (!hash.Has(kFieldsExpire)) [[likely]]
    return hash.size();
  return hash.size() - FieldsDue(hash, due_ms);
}
// There are fields, and all of them are due: the first that is not ends the search.
bool AllAreDue(const CollectionView& hash, UnixMs due_ms);
inline bool AllFieldsDue(const Entry& entry, UnixMs due_ms) {
  if (entry.type() != ValueType::kHash) return false;
  const CollectionView hash(&entry);
  return hash.Has(kFieldsExpire) && AllAreDue(hash, due_ms);
}
// It reads no page, so it may also be called for a key that is partly cold.
inline bool HasDueFields(const Entry& entry, UnixMs due_ms) {
  if (entry.type() != ValueType::kHash) return false;
  const CollectionView hash(&entry);
  if (!hash.Has(kFieldsExpire)) return false;
  const UnixMs first_ms = FirstExpiry(hash);
  return first_ms != kNoExpiry && first_ms <= due_ms;
}
// Those that are due, up to `most`; of a large hash the first of them.
std::vector<std::string> DueFields(const CollectionView& hash, UnixMs due_ms, size_t most);

// ---- the second tree
// Returns the cut behind the field with this time, whether the tree has that item or not.
SortedSpot FindExpiry(const PageTree& expiries, std::string_view field, UnixMs expiry_ms);
void FillExpiries(Collection& hash, const PageOrder& order);
// After a field was changed in the first: what it had before, and has now.
void NoteFieldExpiry(Collection& hash, const HashSeed& seed, std::string_view field,
                     UnixMs before_ms, UnixMs now_ms);

}  // namespace holdfast::memtable
