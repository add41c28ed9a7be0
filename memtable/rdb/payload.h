// The payload of DUMP and RESTORE, byte for byte Redis's: type byte, value, RDB version (2 bytes,
// little-endian), CRC64 of all before it (8 bytes, little-endian). formats.md has the layout.
//
// Plain functions; any thread (the entry's shard locked).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/entry.h"
#include "memtable/rdb/module_fields.h"
#include "memtable/rdb/rdb_collection.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {

// Stored on disk: Redis 7.0's, 7.2's of a whole stream, and 7.4's of a hash whose fields expire.
// Any other is read as well. Valkey counts for itself since its version 9, from here on.
inline constexpr uint16_t kPayloadVersion = 10;
inline constexpr uint16_t kPayloadVersion72 = 11;
inline constexpr uint16_t kPayloadVersion74 = 12;
inline constexpr uint16_t kValkeyPayloadVersion = 80;

// CRC-64 with Jones's polynomial, reflected, nothing inverted: Redis's crc64(). 0 to begin with.
uint64_t Crc64(uint64_t crc, std::string_view bytes);

// A value on its way from a payload into a table. `type` says which members hold it.
struct DecodedValue {
  ValueType type = ValueType::kString;
  std::string bytes;  // kString
  // Of a collection, for DecodeCollection, or DecodeStream: of its value nothing has been read yet.
  // The view is into the payload.
  uint8_t rdb_type = 0;
  bool of_valkey = false;
  std::string_view value;
  uint16_t version = 0;  // of the payload
  ModuleId module = {};  // If the type has a codec, `value` begins behind this ID.
};

// `seed`: the data set's, by which large collections are in order. `compress`: Redis's
// rdbcompression. Fields of a hash that are due are left out (field_expiry.h); it has others.
std::string EncodePayload(const Entry& entry, const HashSeed& seed, bool compress = true,
                          UnixMs due_ms = kNoExpiry);
std::string EncodePayload(const CollectionView& view, const PageOrder& order, ValueType type,
                          bool compress = true, UnixMs due_ms = kNoExpiry);
// The two functions above do not take a type that has a codec (type_codec.h), and this one takes no
// other. It returns kNoSpace if the system has no memory for the payload.
Result<std::string> EncodeModulePayload(ValueType type, const CollectionView& value,
                                        bool compress = true);
// With all that this version knows of a stream: redis-server 7.0 does not read it.
std::string EncodeWholeStream(const CollectionView& stream);
std::string EncodeStringPayload(std::string_view bytes, bool compress = true);
std::string EncodeCollectionPayload(const CollectionForm& form, const EachItem& each,
                                    bool compress = true);

// Accepts any bytes. Errors:
//   kCorruption       version too new or checksum wrong (RESTORE: "DUMP payload version or checksum
//                     are wrong")
//   kInvalidArgument  the checksum is right, what it covers is not a value (RESTORE: "Bad data
//                     format", as for any error of DecodeCollection); `message` says why
//   kUnsupported      a type that Redis has and this version does not, by name
// As in Redis, bytes between value and footer are ignored, and a length may reach into the footer.
Result<DecodedValue> DecodePayload(std::string_view payload);
// Makes the value of a type that has a codec. Its errors are those of DecodePayload.
Result<CollectionValue> DecodeModuleValue(const DecodedValue& decoded);
// Redis has another meaning for the first byte of Valkey's path hash.
bool IsPathHashPayload(std::string_view payload);
// Returns the ID of a module's value without checking the rest of the payload.
std::optional<ModuleId> ModuleOfPayload(std::string_view payload);

// The payload of FUNCTION DUMP: libraries by their code, in the same frame.
std::string EncodeLibraries(std::span<const std::string_view> codes, bool compress = true);
// Errors as above, with Redis's texts of FUNCTION RESTORE for kInvalidArgument.
Result<std::vector<std::string>> DecodeLibraries(std::string_view payload);

}  // namespace holdfast::memtable
