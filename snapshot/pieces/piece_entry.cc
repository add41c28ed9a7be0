#include "snapshot/pieces/piece_entry.h"

#include <bit>
#include <cstring>

#include "aof/format/crc32c.h"
#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/pieces/piece_marks.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kPieceSumBytes = 4;
// RocksDB appends a sequence number and a type to each key.
constexpr size_t kEntryKeyBytes = PieceEntryKey::kBytes + 8;

uint64_t SwapWithBigEndian(uint64_t word) {
  return std::endian::native == std::endian::big ? word : std::byteswap(word);
}

uint32_t SumOfPiece(const PieceEntryKey& key, std::string_view record) {
  return aof::Crc32c(aof::Crc32c(0, key.view()), record);
}

}  // namespace

PieceEntryKey::PieceEntryKey(uint64_t number, uint64_t value_id) {
  const std::array words = {SwapWithBigEndian(number), SwapWithBigEndian(value_id)};
  std::memcpy(bytes_.data(), words.data(), kBytes);
}

std::optional<PieceEntryKey> PieceEntryKey::Parse(std::string_view bytes) {
  if (bytes.size() != kBytes) return std::nullopt;
  PieceEntryKey key(0, 0);
  bytes.copy(key.bytes_.data(), kBytes);
  return key;
}

uint64_t PieceEntryKey::Word(size_t index) const {
  uint64_t word = 0;
  std::memcpy(&word, bytes_.data() + index * sizeof(word), sizeof(word));
  return SwapWithBigEndian(word);
}

void StorePiece(RecordCompressor& compressor, const PieceEntryKey& key, std::string_view piece,
                RecordMethod method, std::string& stored) {
  // Nearly all shorter pieces are nodes, which are read often and hardly shrink.
  constexpr size_t kLeastCompressedBytes = 512;
  HF_CHECK(!piece.empty() && key.value_id() != PieceEntryKey::kOffsetsId);
  stored.clear();
  compressor.Compress(piece, piece.size() < kLeastCompressedBytes ? RecordMethod::kPlain : method,
                      stored, /*group=*/IsChunkOwner(key.value_id()) ? 1 : 0);
  AppendFixed(stored, SumOfPiece(key, stored), kPieceSumBytes);
}

std::optional<std::string_view> CheckedRecord(const PieceEntryKey& key, std::string_view stored) {
  if (stored.size() <= kPieceSumBytes) return std::nullopt;
  const std::string_view record = stored.substr(0, stored.size() - kPieceSumBytes);
  uint64_t sum = 0;
  HF_CHECK(ByteParser(stored.substr(record.size())).Fixed(sum, kPieceSumBytes));
  if (sum != SumOfPiece(key, record)) return std::nullopt;
  return record;
}

// An entry begins with three varints: the lengths of the shared prefix, the key and the value.
size_t EntryHeaderBytes(uint64_t value_bytes) {
  return 2 + (static_cast<size_t>(std::bit_width(value_bytes | 1)) + 6) / 7 + kEntryKeyBytes;
}

std::optional<std::string_view> ValueOfEntry(const PieceEntryKey& key, std::string_view bytes) {
  ByteParser parser(bytes);
  uint64_t shared = 0;
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  std::string_view found;
  std::string_view value;
  if (!parser.Varint(shared) || !parser.Varint(key_bytes) || !parser.Varint(value_bytes) ||
      shared != 0 || key_bytes != kEntryKeyBytes || !parser.Bytes(found, key_bytes) ||
      !found.starts_with(key.view()) || !parser.Bytes(value, value_bytes))
    return std::nullopt;
  return value;
}

}  // namespace holdfast::snapshot
