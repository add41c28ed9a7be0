// Finds the children of an array or an object (formats.md, "Index of a JSON container").
//
// A wide container has an *index*, whose records follow those of its children. Its *size tree* is a
// B-tree over the children's numbers of records, and gives the rank of the child at a position. An
// object also has a hash table from names to positions. The index has no absolute ranks, so it is
// copied, moved and deleted with its container. A container without one is searched linearly.
//
// Each hash table has a random key, so that nobody can choose names that collide. The tables of
// version 0.5.0 have no key, and get one at their first edit.
//
// These are plain values and functions for the thread of the reader. They fail only if the document
// is damaged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/json/reader.h"
#include "memtable/json/record.h"
#include "memtable/key.h"

namespace holdfast::memtable::json {

// An array's index takes at most about one byte for each child, and an object's about seven.
// Passing a large child costs a page, so fewer children suffice if there are many records.
constexpr bool IsWide(Kind kind, uint64_t children, uint64_t records = 0) {
  return children >= (records > 1024 ? 8U : kind == Kind::kArray ? 32U : 128U);
}

// Whether the object, which has an index, also has a key for its hash table.
bool HasHashKey(const Record& object);

// Whether an edit would build the container's index or its hash table. An array needs no index
// while each of its elements is a single record.
inline bool LacksIndex(const Record& record) {
  if (record.HasIndex()) return record.kind == Kind::kObject && !HasHashKey(record);
  return IsWide(record.kind, record.children, 1 + record.descendants) &&
         (record.kind == Kind::kObject || record.descendants > record.children);
}

// An entry of a node of the size tree. In a leaf, it stands for children that have `size` records
// each. Otherwise it stands for a subtree of `nodes` nodes, whose children have `size` in all.
struct SizeEntry {
  uint64_t children = 0;
  uint64_t size = 0;
  uint64_t nodes = 0;

  uint64_t records() const { return nodes == 0 ? children * size : size; }
};
using SizeEntries = std::vector<SizeEntry>;
void AppendSizeEntry(std::string& node, const SizeEntry& entry);
Result<SizeEntries> DecodeSizeNode(std::string_view node);

// An entry of a bucket of the hash table.
struct NameEntry {
  uint32_t hash = 0;
  uint64_t index = 0;
};
uint32_t HashOfMember(const HashSeed& key, std::string_view name);
uint64_t BucketOfHash(uint32_t hash, uint64_t buckets);
void AppendNameEntry(std::string& bucket, const NameEntry& entry);
[[nodiscard]] bool TakeNameEntry(std::string_view& bucket, NameEntry& entry);

// Returns the bytes of a node or a bucket, which are valid until the next read.
Result<std::string_view> ReadIndexRecord(Reader& reader, uint64_t rank);

struct ChildRange {
  uint64_t index = 0;  // This is the child's position in its container.
  uint64_t rank = 0;
  uint64_t records = 0;

  uint64_t end() const { return rank + records; }
};

// What the record of a container says. It holds no pointer into the document.
struct Container {
  static Result<Container> Of(uint64_t rank, const Record& record);
  static Result<Container> At(Reader& reader, uint64_t rank);

  // The index may be the number of children, which gives the rank behind the last child.
  Result<uint64_t> RankOf(Reader& reader, uint64_t index) const;
  // If these two find a child, its first record is the last that the reader has read.
  Result<ChildRange> ChildAt(Reader& reader, uint64_t index) const;
  // The cost of a search through the index is added to `steps` (step_budget.h).
  Result<std::optional<ChildRange>> FindMember(Reader& reader, std::string_view name,
                                               uint64_t* steps = nullptr) const;

  // Returns the description of the index that belongs into the container's record.
  std::string EncodeIndex() const;

  bool HasIndex() const { return !root.empty(); }
  bool LacksHashKey() const { return buckets > 0 && hash_key == HashSeed(); }
  bool IsFlatArray() const { return kind == Kind::kArray && child_records == children; }
  uint64_t children_end() const { return rank + 1 + child_records; }
  uint64_t RankOfBucket(uint64_t bucket) const { return children_end() + nodes + bucket; }
  uint64_t end() const { return RankOfBucket(buckets); }

  uint64_t rank = 0;
  Kind kind = Kind::kArray;
  uint64_t children = 0;
  uint64_t child_records = 0;  // This counts the children and all that lies below them.
  uint64_t nodes = 0;          // This counts the nodes of the size tree, except for its root.
  uint64_t buckets = 0;
  HashSeed hash_key = {};
  std::string root = {};
};

}  // namespace holdfast::memtable::json
