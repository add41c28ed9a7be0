// The types of values, and the one table that describes them. CONTRIBUTING.md says how to add one.
//
// Everything here is a constant. TypeRow has no defaults, so the compiler reports a row that lacks
// a field.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>

namespace holdfast::memtable {

enum class ValueType : uint8_t {
  kString = 0,
  kList,
  kSet,
  kSortedSet,
  kHash,
  kStream,
  kModule,
  kJson,
  kBloom,
};

// Each of these is defined in the folder of its type. See memtable/rdb/type_codec.h.
struct TypeCodec;
const TypeCodec& JsonCodec();
const TypeCodec& BloomCodec();

// The shape says how the store keeps a value, whatever its contents mean.
enum class ValueShape : uint8_t {
  kBytes,     // It is plain bytes, which are in pages only while a part of them is used.
  kSequence,  // It is a pack or a tree of items that are found by their position alone.
  kKeyed,     // It is a pack or a tree whose pages are found by a hash, a score or an ID.
};

// Describes what the items of a type consist of.
struct ItemKind {
  uint8_t elements = 1;  // Each item has this many elements.
  uint8_t name = 0;      // The element with this index is the item's name, which must be unique.
  bool scored = false;   // The first element is a score.
  bool hashed = false;   // The pages are ordered by the hashes of the names.
  bool expires = false;  // The second element may include an expiration time.
  bool records = false;  // The items are the records of a stream (stream_record.h).
  bool bytes = false;    // An item is one byte rather than an element.
};

// A collection is one run up to these limits, and a tree beyond them (collection.h).
struct PackLimits {
  uint32_t items;
  uint32_t bytes;
};
inline constexpr PackLimits kUsualPack{512, 16 << 10};
// Lists and streams are changed at their ends. A longer pack would mean that more is moved, or read
// to find the last item.
inline constexpr PackLimits kShortPack{128, 4 << 10};

// Describes a type that Redis implements in a module. Version 0.3.0 has none, so a checkpoint
// names it as a feature, and a cluster needs level 2 for it. All fields are empty for other types.
struct ModuleTraits {
  std::string_view name;  // MODULE LIST shows this name and version.
  int64_t version;
  std::string_view command_prefix;  // It is in lower case.
  std::string_view feature;         // Stored on disk: never rename.
  std::string_view plural;          // Messages call the values by this name.
  const TypeCodec& (*codec)();
};
inline constexpr ModuleTraits kNoModule{};

struct TypeRow {
  ValueType type;
  std::string_view name;  // TYPE answers this.
  ValueShape shape;
  ItemKind items;
  PackLimits pack;
  uint8_t stored_code;  // Stored on disk, in cold rows: never renumber.
  bool packs_rows;      // Its cold rows may be compressed. They have three bits for the code then.
  uint8_t digest_code;  // DEBUG DIGEST mixes in this number, which the type has in Redis.
  // OBJECT ENCODING answers these, without and with kLargeEncoding.
  std::string_view small_encoding;
  std::string_view large_encoding;
  // This command adds items as they are stored. It is empty if the type has no such command.
  std::string_view filling_command;
  ModuleTraits module;
};

// The rows are in the order of the enum.
inline constexpr TypeRow kValueTypes[] = {
    {.type = ValueType::kString,
     .name = "string",
     .shape = ValueShape::kBytes,
     .items = {},
     .pack = kUsualPack,
     .stored_code = 0,
     .packs_rows = true,
     .digest_code = 0,
     .small_encoding = "embstr",
     .large_encoding = "raw",
     .filling_command = "",
     .module = kNoModule},
    {.type = ValueType::kList,
     .name = "list",
     .shape = ValueShape::kSequence,
     .items = {},
     .pack = kShortPack,
     .stored_code = 1,
     .packs_rows = true,
     .digest_code = 1,
     .small_encoding = "listpack",
     .large_encoding = "quicklist",
     .filling_command = "RPUSH",
     .module = kNoModule},
    {.type = ValueType::kSet,
     .name = "set",
     .shape = ValueShape::kKeyed,
     .items = {.hashed = true},
     .pack = kUsualPack,
     .stored_code = 2,
     .packs_rows = true,
     .digest_code = 2,
     .small_encoding = "listpack",
     .large_encoding = "hashtable",
     .filling_command = "SADD",
     .module = kNoModule},
    {.type = ValueType::kSortedSet,
     .name = "zset",
     .shape = ValueShape::kKeyed,
     .items = {.elements = 2, .name = 1, .scored = true},
     .pack = kUsualPack,
     .stored_code = 3,
     .packs_rows = true,
     .digest_code = 3,
     .small_encoding = "listpack",
     .large_encoding = "skiplist",
     .filling_command = "ZADD",
     .module = kNoModule},
    {.type = ValueType::kHash,
     .name = "hash",
     .shape = ValueShape::kKeyed,
     .items = {.elements = 2, .hashed = true, .expires = true},
     .pack = kUsualPack,
     .stored_code = 4,
     .packs_rows = true,
     .digest_code = 4,
     .small_encoding = "listpack",
     .large_encoding = "hashtable",
     .filling_command = "HSET",
     .module = kNoModule},
    {.type = ValueType::kStream,
     .name = "stream",
     .shape = ValueShape::kKeyed,
     .items = {.records = true},
     .pack = kShortPack,
     .stored_code = 5,
     .packs_rows = true,
     .digest_code = 6,
     .small_encoding = "stream",
     .large_encoding = "stream",
     .filling_command = "",
     .module = kNoModule},
    // This code is reserved. No key in memory has this type.
    {.type = ValueType::kModule,
     .name = "module",
     .shape = ValueShape::kKeyed,
     .items = {},
     .pack = kUsualPack,
     .stored_code = 6,
     .packs_rows = false,
     .digest_code = 5,
     .small_encoding = "unknown",
     .large_encoding = "unknown",
     .filling_command = "",
     .module = kNoModule},
    {.type = ValueType::kJson,
     .name = "ReJSON-RL",
     .shape = ValueShape::kSequence,
     .items = {},
     .pack = {1024, 16 << 10},
     .stored_code = 7,
     .packs_rows = true,
     .digest_code = 5,
     .small_encoding = "raw",
     .large_encoding = "raw",
     .filling_command = "",
     .module = {.name = "ReJSON",
                .version = 80800,
                .command_prefix = "json.",
                .feature = "json",
                .plural = "JSON documents",
                .codec = JsonCodec}},
    {.type = ValueType::kBloom,
     .name = "MBbloom--",
     .shape = ValueShape::kSequence,
     .items = {.bytes = true},
     .pack = {4000, 4 << 10},
     .stored_code = 8,
     .packs_rows = false,
     .digest_code = 5,
     .small_encoding = "raw",
     .large_encoding = "raw",
     .filling_command = "",
     .module = {.name = "bf",
                .version = 80800,
                .command_prefix = "bf.",
                .feature = "bloom",
                .plural = "Bloom filters",
                .codec = BloomCodec}},
};
inline constexpr size_t kValueTypeCount = std::size(kValueTypes);

static_assert([] {
  constexpr size_t kMostTypes = 16;  // An entry has four bits for its type.
  constexpr uint8_t kMostPackedCode = 7;
  for (size_t i = 0; i < kValueTypeCount; ++i) {
    const TypeRow& row = kValueTypes[i];
    if (static_cast<size_t>(row.type) != i || row.stored_code != i ||
        (row.packs_rows && row.stored_code > kMostPackedCode))
      return false;
  }
  return kValueTypeCount == static_cast<size_t>(ValueType::kBloom) + 1 &&
         kValueTypeCount <= kMostTypes;
}());

constexpr const TypeRow& RowOf(ValueType type) { return kValueTypes[static_cast<size_t>(type)]; }
constexpr ItemKind KindOf(ValueType type) { return RowOf(type).items; }
constexpr bool IsModuleType(ValueType type) { return !RowOf(type).module.name.empty(); }

constexpr std::optional<ValueType> TypeOfStoredCode(uint8_t code) {
  return code < kValueTypeCount ? std::optional(kValueTypes[code].type) : std::nullopt;
}

// Returns whether a value is bytes rather than items. It compiles to a comparison, without a load.
constexpr bool IsPlainBytes(ValueType type) {
  constexpr uint32_t kTypes = [] {
    uint32_t types = 0;
    for (const TypeRow& row : kValueTypes)
      types |= row.shape == ValueShape::kBytes ? 1U << static_cast<uint32_t>(row.type) : 0U;
    return types;
  }();
  return (kTypes >> static_cast<uint32_t>(type) & 1U) != 0;
}

}  // namespace holdfast::memtable
