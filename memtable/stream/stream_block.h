// A block holds a few dozen consecutive entries of a stream in one record (stream_record.h). It
// stores the field names of its first entry once, and entries with the same names omit them.
//
//   tag 1 | first id 16 | last id 16 | entries 4 | deleted 4 | listpack bytes 4 | names | entries
//
// Redis's approximate trimming removes whole nodes, which clients can observe. A block therefore
// ends where Redis's node would, and records that node's size, including its deleted entries.
//
// Any thread may call these functions. Only CheckBlock validates the block that it reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "memtable/element.h"
#include "memtable/stream/stream_id.h"

namespace holdfast::memtable {

struct BlockHeader {
  StreamId first;  // what ids are differences from: the first that was in it
  StreamId last;   // that was ever in it
  uint32_t entries = 0;
  uint32_t deleted = 0;
  uint32_t listpack_bytes = 0;  // of Redis's node, but for the two numbers above

  static BlockHeader Of(std::string_view block);
  void PutTo(char* block) const;
  uint64_t ListpackBytes() const;
};

// Refers to the block.
struct StreamEntry {
  StreamId id;
  uint64_t fields = 0;
  const char* names = nullptr;   // null: each stands before its value
  const char* values = nullptr;  // codes of elements
  size_t at = 0;                 // in the block
  size_t end = 0;
};

// Calls `take(name, value)`, two codes, for each field.
template <typename Take>
void ForEachField(const StreamEntry& entry, const Take& take) {
  const char* name = entry.names;
  const char* value = entry.values;
  for (uint64_t i = 0; i < entry.fields; ++i) {
    if (entry.names == nullptr) {
      name = value;
      value += ElementBytes(value);
    }
    take(name, value);
    name += ElementBytes(name);
    value += ElementBytes(value);
  }
}

// Goes through the entries of a block in their order.
class BlockReader {
 public:
  explicit BlockReader(std::string_view block);
  const BlockHeader& header() const { return header_; }
  // Codes of the names that stand there once, and how many.
  std::pair<const char*, uint64_t> names() const { return {names_, fields_}; }
  bool Next(StreamEntry& entry);

 private:
  std::string_view block_;
  BlockHeader header_;
  uint64_t fields_ = 0;
  const char* names_ = nullptr;
  const char* next_ = nullptr;
};

// Without entries; ids are differences from `first`.
std::string EmptyBlock(const StreamId& first, std::span<const std::string_view> names);
// `fields`: names and values in turn.
std::string BlockOf(const StreamId& id, std::span<const std::string_view> fields);
// What is to be put behind the last entry of a block; `header` becomes that of the longer block.
class NextEntry {
 public:
  NextEntry(std::string_view block, BlockHeader& header, const StreamId& id,
            std::span<const std::string_view> fields);
  NextEntry(const NextEntry&) = delete;
  NextEntry& operator=(const NextEntry&) = delete;
  std::string_view view() const { return {bytes_, size_}; }

 private:
  char short_[248];               // most entries need no memory of their own
  std::unique_ptr<char[]> long_;  // else here
  char* bytes_;
  size_t size_;
};

// Whether that is a block as this version would write it.
bool CheckBlock(std::string_view block);

}  // namespace holdfast::memtable
