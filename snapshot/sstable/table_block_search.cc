#include "snapshot/sstable/table_block_search.h"

#include <lz4.h>
#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/sstable/table_block.h"

namespace holdfast::snapshot {
namespace {

// This is more than the entries that follow a long one in its block.
constexpr uint64_t kBytesAfterLongEntry = uint64_t{64} << 10;

MeasuredBlock BlockIfIntact(std::string_view bytes, uint64_t length, BlockCompression compression) {
  const uint64_t stored = length + kBlockTrailerBytes;
  if (stored > bytes.size()) return {.needed_bytes = stored};
  if (length < kLeastBlockBytes || bytes[length] != static_cast<char>(compression) ||
      !IsIntactBlock(bytes.substr(0, stored)))
    return {};
  return {.stored_bytes = stored};
}

bool HasWordAt(std::string_view bytes, uint64_t at, uint64_t wanted) {
  uint64_t word = 0;
  return at <= bytes.size() && ByteParser(bytes.substr(at)).Fixed(word, sizeof(uint32_t)) &&
         word == wanted;
}

// The entries are followed by the offsets of some of them, the first included, and by their number.
MeasuredBlock MeasurePlainBlock(std::string_view bytes, uint64_t first) {
  ByteParser parser(bytes.substr(first));
  uint64_t key_bytes = 0;
  for (uint64_t entries = 0;; ++entries) {
    const uint64_t at = bytes.size() - parser.rest().size();
    for (uint64_t count = 1; count <= entries && HasWordAt(bytes, at, first); ++count) {
      if (!HasWordAt(bytes, at + 4 * count, count)) continue;
      const MeasuredBlock found = BlockIfIntact(bytes, at + 4 * count + 4, BlockCompression::kNone);
      if (found.stored_bytes != 0) return found;
    }
    uint64_t shared = 0;
    uint64_t rest = 0;
    uint64_t value = 0;
    std::string_view skipped;
    if (!parser.Varint(shared) || shared > key_bytes || !parser.Varint(rest) || rest == 0 ||
        !parser.Varint(value) || std::max(rest, value) > UINT32_MAX ||
        shared + rest < kKeySuffixBytes)
      return {.needed_bytes = at + kBytesAfterLongEntry};
    if (!parser.Bytes(skipped, rest + value))
      return {.needed_bytes = at + rest + value + kBytesAfterLongEntry};
    key_bytes = shared + rest;
  }
}

// In LZ4, a length of 15 is continued by further bytes.
bool ExtendLz4Length(ByteParser& parser, uint64_t& length) {
  if (length != 15) return true;
  for (uint64_t more = 255; more == 255; length += more) {
    if (!parser.Fixed(more, 1)) return false;
  }
  return true;
}

MeasuredBlock MeasureLz4Block(std::string_view bytes, ByteParser parser, uint64_t plain_bytes) {
  const MeasuredBlock cut{.needed_bytes = plain_bytes + kBytesAfterLongEntry};
  for (uint64_t made = 0, token = 0; parser.Fixed(token, 1);) {
    uint64_t literals = token >> 4;
    uint64_t match = token & 15;
    uint64_t distance = 0;
    std::string_view skipped;
    if (!ExtendLz4Length(parser, literals) || !parser.Bytes(skipped, literals)) break;
    made += literals;
    if (made == plain_bytes)
      return BlockIfIntact(bytes, bytes.size() - parser.rest().size(), BlockCompression::kLz4);
    if (!parser.Fixed(distance, 2) || !ExtendLz4Length(parser, match)) break;
    if (distance == 0 || distance > made) return {};
    made += match + 4;
    if (made >= plain_bytes) return {};
  }
  return cut;
}

MeasuredBlock MeasureCompressedBlock(std::string_view bytes) {
  ByteParser parser(bytes);
  uint64_t plain_bytes = 0;
  if (!parser.Varint(plain_bytes) || plain_bytes < kLeastBlockBytes || plain_bytes > UINT32_MAX)
    return {};
  const std::string_view rest = parser.rest();
  if (!HasWordAt(rest, 0, ZSTD_MAGICNUMBER)) return MeasureLz4Block(bytes, parser, plain_bytes);
  const size_t frame = ZSTD_findFrameCompressedSize(rest.data(), rest.size());
  if (ZSTD_getErrorCode(frame) == ZSTD_error_srcSize_wrong)
    return {.needed_bytes = plain_bytes + kBytesAfterLongEntry};
  if (ZSTD_isError(frame) != 0) return {};
  uint64_t length = bytes.size() - rest.size() + frame;
  // An earlier repair may have padded the block.
  if (uint64_t skipped = 0; HasWordAt(bytes, length, ZSTD_MAGIC_SKIPPABLE_START) &&
                            ByteParser(bytes.substr(length + 4)).Fixed(skipped, 4))
    length += 8 + skipped;
  return BlockIfIntact(bytes, length, BlockCompression::kZstd);
}

// An empty block has 7 to 10 bytes after its zeros. The first entry after padding begins with one.
MeasuredBlock MeasurePaddedBlock(std::string_view bytes) {
  const size_t zeros = bytes.find_first_not_of('\0');
  if (zeros == std::string_view::npos) return {};
  HF_CHECK(zeros > 0);
  for (size_t extra = 7; extra <= 10; ++extra) {
    const MeasuredBlock empty = BlockIfIntact(bytes, zeros + extra, BlockCompression::kNone);
    if (empty.stored_bytes != 0) return empty;
  }
  return MeasurePlainBlock(bytes, zeros - 1);
}

// Up to one damaged block in 30,000 has a wrong flip that the checksum accepts.
// That is good enough for names, which the caller verifies, but not for values.
bool UndoOneFlip(std::string& stored) {
  for (char& byte : stored) {
    const char before = byte;
    for (int bit = 0; bit < 8; ++bit) {
      byte = static_cast<char>(before ^ (1 << bit));
      if (IsIntactBlock(stored)) return true;
    }
    byte = before;
  }
  return false;
}

// Both libraries leave in the buffer what they have decompressed before an error.
std::string DecompressAnyway(std::string_view body) {
  constexpr uint64_t kMostGuessedBytes = uint64_t{1} << 20;
  ByteParser parser(body);
  uint64_t bytes = 0;
  if (!parser.Varint(bytes) || std::max(bytes, body.size()) > kMostGuessedBytes) return {};
  std::string contents(bytes, '\0');
  const std::string_view packed = parser.rest();
  if (HasWordAt(packed, 0, ZSTD_MAGICNUMBER)) {
    ZSTD_decompress(contents.data(), bytes, packed.data(), packed.size());
  } else {
    LZ4_decompress_safe_partial(packed.data(), contents.data(), static_cast<int>(packed.size()),
                                static_cast<int>(bytes), static_cast<int>(bytes));
  }
  return contents;
}

void GuessKeysOfContents(std::string_view contents, std::vector<std::string>& keys) {
  constexpr size_t kMostGuessedRestarts = 256;
  std::vector<uint32_t> restarts = {0};
  EntriesOfBlock(contents, &restarts);
  restarts.resize(std::min(restarts.size(), kMostGuessedRestarts));
  std::ranges::sort(restarts);
  for (size_t i = 0; i < restarts.size(); ++i) {
    const size_t end = i + 1 < restarts.size() ? restarts[i + 1] : contents.size();
    ParseBlockEntries(contents.substr(restarts[i], end - restarts[i]),
                      [&](std::string_view key, std::string_view) {
                        if (key.size() > kKeySuffixBytes) keys.emplace_back(WithoutKeySuffix(key));
                      });
  }
}

}  // namespace

MeasuredBlock MeasureBlock(std::string_view bytes, bool may_be_padded) {
  if (bytes.empty()) return {};
  if (bytes.front() != 0) return MeasureCompressedBlock(bytes);
  return may_be_padded ? MeasurePaddedBlock(bytes) : MeasurePlainBlock(bytes, 0);
}

std::vector<std::string> GuessKeysOfBlock(std::string stored, bool try_flips) {
  constexpr size_t kMostFlippedBytes = size_t{16} << 10;
  std::vector<std::string> keys;
  if (stored.size() <= kBlockTrailerBytes) return keys;
  const auto guess = [&] {
    const auto body = std::string_view(stored).substr(0, stored.size() - kBlockTrailerBytes);
    GuessKeysOfContents(body, keys);
    GuessKeysOfContents(DecompressAnyway(body), keys);
  };
  guess();
  if (try_flips && stored.size() <= kMostFlippedBytes && UndoOneFlip(stored)) guess();
  return keys;
}

}  // namespace holdfast::snapshot
