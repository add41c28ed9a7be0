// Streams in Redis's serial form, as they stand behind a type byte in DUMP payloads and RDB files:
// the three forms that Redis has written are read, that of redis-server 7.0 is written, and the one
// of 7.2, which also knows when a consumer last got something. docs/formats.md has the layouts.
//
// Plain functions; any thread that may use the stream. Errors:
//   kCorruption  the bytes are no such value
//   any other    of the decoder's source
#pragma once

#include <cstdint>
#include <string>

#include "holdfast/result.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/collection.h"

namespace holdfast::memtable {

constexpr bool IsStreamRdbType(uint8_t type) {
  return type == static_cast<uint8_t>(RdbType::kStreamListpacks) ||
         type == static_cast<uint8_t>(RdbType::kStreamListpacks2) ||
         type == static_cast<uint8_t>(RdbType::kStreamListpacks3);
}

// `form`: kStreamListpacks2 or kStreamListpacks3. Appends type byte and value.
void EncodeStream(std::string& out, const CollectionView& stream, RdbType form, bool compress);

// Reads a value behind its type byte into an empty collection. After an error that has some of it.
Status DecodeStream(uint8_t rdb_type, RdbDecoder& in, CollectionEditor& stream);

}  // namespace holdfast::memtable
