// The key and the value of a piece in the column family `pieces` (formats.md, "Piece tables").
//
// These are plain values and functions for any thread. Decoding trusts no byte. It is private to
// snapshot/.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "snapshot/compression/record_compressor.h"

namespace holdfast::snapshot {

class PieceEntryKey {
 public:
  static constexpr size_t kBytes = 16;
  // Stored on disk: the last entry of a table has this value id, and holds the table's offsets.
  static constexpr uint64_t kOffsetsId = UINT64_MAX;

  PieceEntryKey(uint64_t number, uint64_t value_id);
  static std::optional<PieceEntryKey> Parse(std::string_view bytes);

  uint64_t number() const { return Word(0); }
  uint64_t value_id() const { return Word(1); }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  uint64_t Word(size_t index) const;

  std::array<char, kBytes> bytes_{};
};

// Replaces `stored` with the piece as a compressed record, followed by its checksum.
void StorePiece(RecordCompressor& compressor, const PieceEntryKey& key, std::string_view piece,
                RecordMethod method, std::string& stored);
// Returns the compressed record, or null if the checksum does not match the key and the record.
std::optional<std::string_view> CheckedRecord(const PieceEntryKey& key, std::string_view stored);

// The next two functions describe an entry of a RocksDB block that is not compressed and whose keys
// share no prefixes. If RocksDB laid it out differently, reads would only become slower.
//
// Returns the number of bytes between the start of an entry and its value.
size_t EntryHeaderBytes(uint64_t value_bytes);
// Returns the value of the entry at the start of `bytes`, or null if it does not have that key.
std::optional<std::string_view> ValueOfEntry(const PieceEntryKey& key, std::string_view bytes);

}  // namespace holdfast::snapshot
