// A row of the live tier: what is to be known of a key without its value (the header), and the
// value (formats.md, "Cold row"). A value over kInlineBytes does not stand in the row: the row
// names a value id, whose bytes lie in immutable chunks, so that MOVE, COPY, RENAME and EXPIRE of a
// huge value write a row of some bytes. The row of a large collection is *paged*: it names the
// roots of its trees, whose pages and nodes are pieces. So is that of a long string after a part of
// it was used. A shorter value may have a value id too, if it is *separate*: its chunks lie in a
// piece table, so that compactions and scans move only its small row. The piece tables treat the
// run of such a collection as a string.
//
// Plain values and functions; any thread. Decoding trusts no byte: kCorruption, or kUnsupported for
// a row of a newer version, with a reason that lacks key and file (the caller knows them).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "memtable/damaged_value.h"
#include "memtable/entry.h"
#include "snapshot/format/cold_key.h"

namespace holdfast::snapshot {

// Stored on disk: never renumber. Of strings, of collections, and of either if they are paged.
inline constexpr uint8_t kStringRowVersion = 1;
inline constexpr uint8_t kColdRowVersion = 2;
inline constexpr uint8_t kPagedRowVersion = 3;
inline constexpr uint8_t kSeparateRunRowVersion = 4;
inline constexpr size_t kInlineBytes = size_t{64} << 10;
inline constexpr size_t kChunkBytes = size_t{64} << 10;
// Stored on disk: never change. A string above this size is large. Versions up to 0.6.0 have stored
// those in the column family `chunks`, and cannot read them in a piece table.
inline constexpr size_t kLargeStringBytes = size_t{1} << 20;
constexpr uint64_t ChunksOf(uint64_t bytes) { return (bytes + kChunkBytes - 1) / kChunkBytes; }
// Of a row, what is not payload: four bytes, two numbers of 8, two of up to 10, and what it says of
// pieces.
inline constexpr size_t kMostRowHeaderBytes = 4 + 2 * 8 + 2 * 10 + 9;

struct ColdHeader {
  memtable::ValueType type = memtable::ValueType::kString;
  bool raw_string = false;  // memtable::kRawString
  bool integer = false;     // a string that is held as an integer: other such texts are not
  uint8_t rank = 0;         // how hot it was when it was written: 0 cold, 255 hot
  UnixMs expiry_ms = memtable::kNoExpiry;
  uint64_t size = 0;           // of a string its length, of a collection the number of its elements
  uint64_t value_id = 0;       // 0: the value stands in the row
  uint64_t payload_bytes = 0;  // wherever it stands
  // Of a collection with a value id: its shape (memtable/run.h). Unless it is paged, also the sum
  // of the checksums of its pieces, which tells whether they are those of the row.
  uint8_t shape = 0;
  uint64_t pieces_sum = 0;
  bool paged = false;  // The payload of the row is the roots (piece_format.h).
  // Of a row that was read: a hash with fields that expire, as its shape says wherever it stands.
  bool fields_expire = false;
  bool separate_run = false;  // The value id names a collection's run, which is one chunk.

  friend bool operator==(const ColdHeader&, const ColdHeader&) = default;
};

// The value lies outside its row, although it would fit. Readers get it as if the row held it, so
// nothing but its row ever names it.
inline bool IsShortAndSeparate(const ColdHeader& header) {
  return header.value_id != 0 && !header.paged &&
         (IsPlainBytes(header.type) || header.separate_run) && header.payload_bytes <= kInlineBytes;
}

// The row of a damaged key.
inline ColdHeader MarkerHeader() {
  return {.size = memtable::kMarkerBytes,
          .value_id = memtable::kMarkerValueId,
          .payload_bytes = memtable::kMarkerBytes};
}
inline bool IsMarker(const ColdHeader& header) {
  return header.value_id == memtable::kMarkerValueId;
}

// Both texts refer to the row.
struct ColdRow {
  ColdHeader header;
  std::string_view payload;    // empty with a value id, unless the row is paged
  std::string_view name = {};  // of the key, if that has not all of it (IsCut); else empty
};

// The key of a row that was read, with all of its name.
inline ColdKey WholeKey(ColdKey key, const ColdRow& row) {
  if (!row.name.empty()) key.name = row.name;
  return key;
}

// Comes before the row of a key whose name is cut.
void AppendRowName(std::string& out, std::string_view name);
// Without a value id, payload_bytes is the size of `payload`.
void AppendColdRow(std::string& out, const ColdHeader& header, std::string_view payload);
// Appends all of that row but the payload, which ends it.
void AppendColdHeader(std::string& out, const ColdHeader& header, std::string_view payload);
Result<ColdRow> DecodeColdRow(std::string_view bytes);
// Of a collection whose value stands in the row: whether that is a run of such a type and size.
Status CheckInlineRun(const ColdHeader& header, std::string_view payload);

}  // namespace holdfast::snapshot
