// Builds and changes the index of one container (container.h).
//
// A writer changes the records of the index and the fields that describe it. Its caller changes the
// children and their counts first, and the container's record afterwards. A writer lives on the
// stack of the store's thread, and fails only if the document is damaged.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/json/container.h"
#include "memtable/json/record_store.h"

namespace holdfast::memtable::json {

// Appends children with so many records each to the entries of a leaf.
void AppendSizes(SizeEntries& leaf, uint64_t children, uint64_t size);

class IndexWriter {
 public:
  IndexWriter(RecordStore& store, Container& container) : store_(store), container_(container) {}

  // Gives the container its index. It reads the first record of each child.
  Status Build();
  // Gives an object's hash table a new key. It reads the first record of each member. The number of
  // buckets stays, so every record keeps its rank.
  Status RebuildTable();
  // Replaces the sizes of `count` children. It reads no node that lies wholly within that range.
  Status ReplaceSizes(uint64_t first, uint64_t count, std::span<const SizeEntry> added);
  Status AddName(const NameEntry& entry);
  // Gives an entry another position, or else removes it.
  Status MoveName(const NameEntry& entry, std::optional<uint64_t> to);
  // Call this after each member that is added or removed.
  Status ResizeTable();

 private:
  struct SizeEdit {
    uint64_t first;
    uint64_t end;
    std::span<const SizeEntry> added;
  };

  void Put(uint64_t rank, uint64_t replaced, std::string_view bytes);
  Result<SizeEntries> EditNode(std::string_view node, uint64_t rank, SizeEdit edit);
  uint64_t PutNodes(std::span<const SizeEntry> entries, uint64_t rank, uint64_t replaced,
                    SizeEntries& parent);

  RecordStore& store_;
  Container& container_;
};

// A plan calls these two to read the records that a writer is going to touch.
//
// The first is for changing or removing the child at `index`, or inserting `added` children there.
// It returns false if a node may split in a way that touches further records.
Result<bool> ReadSizesToEdit(Reader& reader, const Container& container, uint64_t index,
                             uint64_t added);
// The second is for ResizeTable, once the object has so many members.
Status ReadBucketsToResize(Reader& reader, const Container& object, uint64_t members);

}  // namespace holdfast::memtable::json
