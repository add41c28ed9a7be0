#include "snapshot/sstable/table_block.h"

#include <zstd.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/block_compressor.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/sstable/table_checksum.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kRestartBytes = 4;
constexpr uint64_t kHashIndexFlag = uint64_t{1} << 31;  // It is part of the number of restarts.
// No sum of two offsets below this one overflows.
constexpr uint64_t kTableOffsetEnd = uint64_t{1} << 60;

// Reads the two lengths of a key. The key itself follows later.
bool ParseKeyLengths(ByteParser& parser, const std::string& previous, uint64_t& shared,
                     uint64_t& rest) {
  return parser.Varint(shared) && parser.Varint(rest) && shared <= previous.size();
}

}  // namespace

std::optional<BlockPlace> ParseBlockPlace(ByteParser& parser) {
  BlockPlace place;
  if (!parser.Varint(place.at) || !parser.Varint(place.bytes) || place.at >= kTableOffsetEnd ||
      place.bytes >= kTableOffsetEnd)
    return std::nullopt;
  return place;
}

void AppendBlockPlace(std::string& out, const BlockPlace& place) {
  AppendVarint(out, place.at);
  AppendVarint(out, place.bytes);
}

std::string_view WithoutKeySuffix(std::string_view key) {
  return key.substr(0, key.size() - std::min(key.size(), kKeySuffixBytes));
}

bool IsIntactBlock(std::string_view stored) {
  if (stored.size() < kBlockTrailerBytes) return false;
  const size_t bytes = stored.size() - kBlockTrailerBytes;
  uint64_t sum = 0;
  HF_CHECK(ByteParser(stored.substr(bytes + 1)).Fixed(sum, sizeof(uint32_t)));
  return sum == TableBlockChecksum(stored.substr(0, bytes), stored[bytes]);
}

std::optional<std::string> UnpackBlock(std::string_view stored) {
  if (!IsIntactBlock(stored)) return std::nullopt;
  const std::string_view body = stored.substr(0, stored.size() - kBlockTrailerBytes);
  const auto compression = static_cast<BlockCompression>(stored[body.size()]);
  if (compression == BlockCompression::kNone) return std::string(body);
  ByteParser parser(body);
  uint64_t bytes = 0;
  if (!parser.Varint(bytes) || bytes > BlockCompressor::kMostBytes) return std::nullopt;
  std::string contents;
  if (compression == BlockCompression::kLz4) {
    if (!BlockCompressor::AppendFromLz4(contents, parser.rest(), bytes)) return std::nullopt;
    return contents;
  }
  if (compression != BlockCompression::kZstd) return std::nullopt;
  contents.resize(bytes);
  if (ZSTD_decompress(contents.data(), bytes, parser.rest().data(), parser.rest().size()) != bytes)
    return std::nullopt;
  return contents;
}

std::string SealBlock(std::string bytes, BlockCompression compression) {
  const uint32_t sum = TableBlockChecksum(bytes, static_cast<char>(compression));
  bytes.push_back(static_cast<char>(compression));
  AppendFixed(bytes, sum, sizeof(sum));
  return bytes;
}

// The result has to be shorter than what RocksDB has written with a fast setting.
std::string SealWithZstd(std::string_view contents) {
  constexpr int kThoroughLevel = 16;
  std::string body;
  AppendVarint(body, contents.size());
  const size_t at = body.size();
  body.resize(at + ZSTD_compressBound(contents.size()));
  const size_t bytes = ZSTD_compress(body.data() + at, body.size() - at, contents.data(),
                                     contents.size(), kThoroughLevel);
  if (ZSTD_isError(bytes) != 0) return SealBlock(std::string(contents));
  body.resize(at + bytes);
  return SealBlock(std::move(body), BlockCompression::kZstd);
}

// The padding is a frame that zstd skips.
std::optional<std::string> PadZstdBlock(std::string_view stored, uint64_t bytes) {
  constexpr size_t kFrameHeaderBytes = 8;
  HF_CHECK(stored.size() > kBlockTrailerBytes);
  std::string body(stored.substr(0, stored.size() - kBlockTrailerBytes));
  if (body.size() == bytes) return std::string(stored);
  if (body.size() + kFrameHeaderBytes > bytes ||
      static_cast<BlockCompression>(stored[body.size()]) != BlockCompression::kZstd)
    return std::nullopt;
  const uint64_t skipped = bytes - body.size() - kFrameHeaderBytes;
  AppendFixed(body, ZSTD_MAGIC_SKIPPABLE_START, sizeof(uint32_t));
  AppendFixed(body, skipped, sizeof(uint32_t));
  HF_CHECK(body.size() + skipped == bytes);
  body.resize(bytes);
  return SealBlock(std::move(body), BlockCompression::kZstd);
}

// RocksDB 7.8 crashes when it looks up a key in a block without restart points, and when a block
// without entries has any bytes before its restart points. So the block is filled with restart
// points, and a hash index whose buckets all say "search the block" takes the odd bytes.
std::optional<std::string> SealedEmptyBlock(uint64_t bytes, bool may_compress) {
  constexpr uint64_t kMostHashedBytes = uint64_t{64} << 10;
  constexpr size_t kCountsBytes = 6;
  constexpr char kCollision = '\xfe';
  if (bytes > kMostHashedBytes) {
    if (!may_compress) return std::nullopt;
    return PadZstdBlock(SealWithZstd(TableBlockBuilder(1).Finish()), bytes);
  }
  if (bytes <= kCountsBytes + kRestartBytes) return std::nullopt;
  const uint64_t restarts = (bytes - kCountsBytes - 1) / kRestartBytes;
  const uint64_t buckets = bytes - kCountsBytes - restarts * kRestartBytes;
  HF_CHECK(restarts > 0 && buckets > 0 && buckets <= kRestartBytes);
  std::string contents(restarts * kRestartBytes, '\0');
  contents.append(buckets, kCollision);
  AppendFixed(contents, buckets, sizeof(uint16_t));
  AppendFixed(contents, restarts | kHashIndexFlag, kRestartBytes);
  HF_CHECK(contents.size() == bytes);
  return SealBlock(std::move(contents));
}

bool ParseBlockEntries(std::string_view bytes, const TakeBlockEntry& take) {
  ByteParser parser(bytes);
  std::string key;
  while (!parser.rest().empty()) {
    uint64_t shared = 0;
    uint64_t rest_bytes = 0;
    uint64_t value_bytes = 0;
    std::string_view rest;
    std::string_view value;
    if (!ParseKeyLengths(parser, key, shared, rest_bytes) || shared + rest_bytes == 0 ||
        !parser.Varint(value_bytes) || !parser.Bytes(rest, rest_bytes) ||
        !parser.Bytes(value, value_bytes))
      return false;
    key.resize(shared);
    key += rest;
    take(key, value);
  }
  return true;
}

std::optional<std::string_view> EntriesOfBlock(std::string_view contents,
                                               std::vector<uint32_t>* restarts) {
  if (contents.size() < kLeastBlockBytes) return std::nullopt;
  uint64_t count = 0;
  HF_CHECK(ByteParser(contents.substr(contents.size() - kRestartBytes)).Fixed(count, 4));
  // Only an empty block has a hash index, and it has nothing but zeros before that.
  const bool is_hashed = (count & kHashIndexFlag) != 0;
  if (count == 0 ||
      (is_hashed && contents.find_first_not_of('\0') == (count - kHashIndexFlag) * kRestartBytes))
    return std::string_view();
  if (count >= contents.size() / kRestartBytes) return std::nullopt;
  const size_t end = contents.size() - (count + 1) * kRestartBytes;
  ByteParser parser(contents.substr(end));
  uint64_t first = 0;
  for (uint64_t i = 0, restart = 0; i < count; ++i) {
    if (!parser.Fixed(restart, kRestartBytes) || restart > end) return std::nullopt;
    if (i == 0) first = restart;
    if (restarts != nullptr) restarts->push_back(static_cast<uint32_t>(restart));
  }
  return contents.substr(first, end - first);
}

bool ParseBlock(std::string_view contents, const TakeBlockEntry& take) {
  const std::optional<std::string_view> entries = EntriesOfBlock(contents);
  return entries && ParseBlockEntries(*entries, take);
}

// An entry that shares a part of its key has only the difference to the previous block's size.
std::optional<std::vector<TableIndexEntry>> ParseIndexBlock(std::string_view contents,
                                                            bool has_suffixes) {
  const std::optional<std::string_view> bytes = EntriesOfBlock(contents);
  if (!bytes) return std::nullopt;
  std::vector<TableIndexEntry> entries;
  std::string key;
  for (ByteParser parser(*bytes); !parser.rest().empty();) {
    uint64_t shared = 0;
    uint64_t rest_bytes = 0;
    std::string_view rest;
    if (!ParseKeyLengths(parser, key, shared, rest_bytes) || !parser.Bytes(rest, rest_bytes))
      return std::nullopt;
    key.resize(shared);
    key += rest;
    std::optional<BlockPlace> place;
    if (shared == 0) {
      place = ParseBlockPlace(parser);
    } else if (uint64_t step = 0; parser.Varint(step)) {
      HF_CHECK(!entries.empty());
      const BlockPlace& previous = entries.back().place;
      place = {previous.end(), previous.bytes + ((step & 1) != 0 ? ~(step >> 1) : step >> 1)};
    }
    if (!place || place->at >= kTableOffsetEnd || place->bytes >= kTableOffsetEnd)
      return std::nullopt;
    entries.push_back({has_suffixes ? std::string(WithoutKeySuffix(key)) : key, *place});
  }
  return entries;
}

size_t TableBlockBuilder::AppendKeyLengths(std::string_view key, bool restart) {
  HF_CHECK(!key.empty());
  size_t shared = 0;
  if (restart || restarts_.empty() || since_restart_ == restart_interval_) {
    restarts_.push_back(entries_.size());
    since_restart_ = 0;
  } else {
    shared = static_cast<size_t>(std::ranges::mismatch(key, last_key_).in1 - key.begin());
  }
  ++since_restart_;
  last_key_ = key;
  AppendVarint(entries_, shared);
  AppendVarint(entries_, key.size() - shared);
  return shared;
}

void TableBlockBuilder::Add(std::string_view key, std::string_view value) {
  const size_t shared = AppendKeyLengths(key, /*restart=*/false);
  AppendVarint(entries_, value.size());
  entries_ += key.substr(shared);
  entries_ += value;
}

void TableBlockBuilder::AddToIndex(std::string_view separator, const BlockPlace& place) {
  HF_CHECK(place.at >= last_place_.end() || restarts_.empty());
  const size_t shared = AppendKeyLengths(separator, /*restart=*/place.at != last_place_.end());
  entries_ += separator.substr(shared);
  if (shared == 0) {
    AppendBlockPlace(entries_, place);
  } else {
    const uint64_t step = place.bytes - last_place_.bytes;
    AppendVarint(entries_, place.bytes < last_place_.bytes ? ~step << 1 | 1 : step << 1);
  }
  last_place_ = place;
}

uint64_t TableBlockBuilder::bytes() const {
  return entries_.size() + (std::max<size_t>(restarts_.size(), 1) + 1) * kRestartBytes;
}

std::string TableBlockBuilder::Finish(uint64_t least_bytes) const {
  std::string contents(std::max(least_bytes, bytes()) - bytes(), '\0');
  if (restarts_.empty()) {
    const bool is_padded = !contents.empty();
    AppendFixed(contents, 0, kRestartBytes);
    AppendFixed(contents, is_padded ? 0 : 1, kRestartBytes);
    return contents;
  }
  const size_t padding = contents.size();
  contents += entries_;
  HF_CHECK(contents.size() <= UINT32_MAX && restarts_.front() == 0);
  for (const uint64_t restart : restarts_) AppendFixed(contents, padding + restart, kRestartBytes);
  AppendFixed(contents, restarts_.size(), kRestartBytes);
  HF_CHECK(contents.size() == padding + bytes());
  return contents;
}

}  // namespace holdfast::snapshot
