// The file of one name list (formats.md, "Name lists"), and its index in memory. The index has the
// checksum of each block, so a read notices any change of the file.
//
// Any thread may read a list, and one thread uses a writer. A list keeps no file open. Its errors
// have no message, because the table then answers instead. It is private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "snapshot/format/cold_key.h"

namespace holdfast::snapshot {

class RowCodec;

// Both texts refer to a block.
struct NameEntry {
  std::string_view place;
  std::string_view row;  // It is for ParseListedRow, and is empty for a deletion.
};
// Takes the first entry off the bytes of intact blocks.
NameEntry TakeNameEntry(std::string_view& blocks);

class NameList {
 public:
  // The keys of one space and order lie in the same block.
  struct Block {
    std::array<char, kColdKeyNameOffset + 1> first = {};  // The last byte is padding.
    uint32_t end = 0;
    uint32_t checksum = 0;

    std::string_view first_position() const { return {first.data(), kColdKeyNameOffset}; }
  };
  using Index = std::vector<Block>;
  // One read takes at most so many blocks.
  static constexpr size_t kMostBlocks = 32;

  // The result is not verified. Compare its checksum with a known one.
  static std::optional<Index> ReadIndex(rocksdb::FileSystem& disk, const std::string& path);
  static uint32_t ChecksumOf(const Index& index);

  NameList(rocksdb::FileSystem& disk, std::string path, Index index);

  const std::string& path() const { return path_; }
  const Index& index() const { return index_; }
  uint64_t disk_bytes() const;
  uint64_t memory_bytes() const { return index_.capacity() * sizeof(Block); }
  // A read of the list has failed.
  bool is_broken() const { return is_broken_.load(); }

  // Returns the first block that may have the place or a later one.
  size_t BlockOf(std::string_view place) const;
  // Replaces the buffer with these blocks. Returns false if the list is broken.
  bool Read(size_t first, size_t end, std::string& buffer) const;
  // Calls `take` for those of the ascending places that have an entry, in any order. It reads their
  // blocks together. If the list is broken, it may miss some.
  using TakeFound = std::function<void(size_t index, std::string_view row)>;
  void Find(std::span<const std::string_view> places, const TakeFound& take) const;

 private:
  std::unique_ptr<rocksdb::FSRandomAccessFile> Open() const;
  uint32_t StartOf(size_t block) const { return block == 0 ? 0 : index_[block - 1].end; }
  bool ReadFrom(const rocksdb::FSRandomAccessFile& file, size_t first, size_t end, bool only_cached,
                std::string& buffer) const;

  rocksdb::FileSystem& disk_;
  const std::string path_;
  const Index index_;
  mutable std::atomic<bool> is_broken_{false};
};

class NameListWriter {
 public:
  NameListWriter(rocksdb::FileSystem& disk, const RowCodec& codec, std::string path);
  // It removes the file, unless Finish has succeeded.
  ~NameListWriter();
  NameListWriter(const NameListWriter&) = delete;
  NameListWriter& operator=(const NameListWriter&) = delete;

  // The places ascend. Only the first entry of a place counts, which is a table's newest.
  // `stored` is the row as the table has it, or nothing for a deletion.
  void Add(std::string_view place, std::optional<std::string_view> stored);
  // Returns nothing if a write has failed or a row was invalid.
  std::optional<NameList::Index> Finish();
  const std::string& path() const { return path_; }

 private:
  void EndBlock();
  void WriteBuffer();

  rocksdb::FileSystem& disk_;
  const RowCodec& codec_;
  const std::string path_;
  std::unique_ptr<rocksdb::FSWritableFile> file_;  // It is null after an error.
  bool is_finished_ = false;
  NameList::Index index_;
  uint64_t written_bytes_ = 0;
  std::string buffer_;
  size_t block_at_ = 0;  // The open block begins here in the buffer.
  std::string last_place_;
  std::string row_;
};

}  // namespace holdfast::snapshot
