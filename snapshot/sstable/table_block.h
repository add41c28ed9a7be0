// The blocks of RocksDB's block-based table format, version 5 with XXH3 checksums. RocksDB refuses
// a damaged table, so the repair reads and writes the format itself (formats.md, "Repaired
// tables").
//
// A *stored* block is what the file has: the possibly compressed *contents* and a trailer. These
// are plain values and functions for any thread. Parsing trusts no byte. It is private to
// snapshot/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::snapshot {

// The trailer has the kind of compression and the checksum.
inline constexpr size_t kBlockTrailerBytes = 5;
inline constexpr size_t kLeastBlockBytes = 8;
// In a data block, a sequence number and a type follow each key.
inline constexpr size_t kKeySuffixBytes = 8;

// Stored on disk by RocksDB.
enum class BlockCompression : char { kNone = 0, kLz4 = 4, kZstd = 7 };

struct BlockPlace {
  uint64_t at = 0;
  uint64_t bytes = 0;  // This leaves out the trailer.

  uint64_t stored_bytes() const { return bytes + kBlockTrailerBytes; }
  uint64_t end() const { return at + stored_bytes(); }
};

class ByteParser;
std::optional<BlockPlace> ParseBlockPlace(ByteParser& parser);
void AppendBlockPlace(std::string& out, const BlockPlace& place);

// The key of an entry in a data block, without its suffix. It is empty if the key is too short.
std::string_view WithoutKeySuffix(std::string_view key);

bool IsIntactBlock(std::string_view stored);
// Returns the contents, or null if the block is not intact.
std::optional<std::string> UnpackBlock(std::string_view stored);
// Appends the trailer.
std::string SealBlock(std::string bytes, BlockCompression compression = BlockCompression::kNone);
// Returns the contents as a stored block, compressed with zstd.
std::string SealWithZstd(std::string_view contents);
// Lengthens such a block to `bytes` and its trailer. Returns null if that is impossible.
std::optional<std::string> PadZstdBlock(std::string_view stored, uint64_t bytes);
// Returns a stored data block of that size without entries. It is null if there is no such block,
// as for more than 64 KiB in a table whose blocks cannot be compressed.
std::optional<std::string> SealedEmptyBlock(uint64_t bytes, bool may_compress);

using TakeBlockEntry = std::function<void(std::string_view key, std::string_view value)>;
// Passes on the entries from the start of `bytes` until one is invalid. Returns true if they fill
// all of the bytes.
bool ParseBlockEntries(std::string_view bytes, const TakeBlockEntry& take);
// The same for the contents of any block but an index or a filter.
bool ParseBlock(std::string_view contents, const TakeBlockEntry& take);
// Returns the bytes of the entries, and optionally the offsets in `contents` of those that have
// their whole key. It is null if the end of the contents is invalid.
std::optional<std::string_view> EntriesOfBlock(std::string_view contents,
                                               std::vector<uint32_t>* restarts = nullptr);

// No key of the block is above the separator, and no key of a later block is below it.
struct TableIndexEntry {
  std::string separator;
  BlockPlace place;
};
// If the index has the suffixes of its keys, the result leaves them out.
std::optional<std::vector<TableIndexEntry>> ParseIndexBlock(std::string_view contents,
                                                            bool has_suffixes);

class TableBlockBuilder {
 public:
  // One entry in `restart_interval` has its whole key.
  explicit TableBlockBuilder(size_t restart_interval) : restart_interval_(restart_interval) {}

  // The keys ascend. A block has only one of the two kinds of entries.
  void Add(std::string_view key, std::string_view value);
  void AddToIndex(std::string_view separator, const BlockPlace& place);

  uint64_t bytes() const;
  // Returns the contents. If they are shorter than `least_bytes`, zeros precede the entries.
  // A data block must then have an entry.
  std::string Finish(uint64_t least_bytes = 0) const;

 private:
  size_t AppendKeyLengths(std::string_view key, bool restart);

  const size_t restart_interval_;
  std::string entries_;
  std::vector<uint64_t> restarts_;
  size_t since_restart_ = 0;
  std::string last_key_;
  BlockPlace last_place_;
};

}  // namespace holdfast::snapshot
