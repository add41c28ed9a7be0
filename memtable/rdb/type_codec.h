// The functions with which a type converts its values to and from other forms: RDB files, the
// payloads of DUMP, commands and digests. A type has a codec if Redis keeps it in a module. Its row
// in value_type.h names the codec, and the compiler reports a function that is missing.
//
// Any thread may call these functions. A value that is passed to them may have cold pages, so they
// read it only with ForEachRunOf. A view without an object is one run, which may be a small tree
// that was joined. Errors of callbacks, readers and writers are passed on.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/rdb/module_fields.h"
#include "memtable/table.h"
#include "memtable/tree/collection.h"
#include "memtable/value_type.h"

namespace holdfast::memtable {

using TakeCommand = std::function<Status(std::span<const std::string_view> args)>;

// Turns one value of an RDB file into the commands that create it, one at a time.
class ValueCommands {
 public:
  virtual ~ValueCommands() = default;
  // Returns the next command, which is valid until the next call. It has at least three arguments,
  // and the second is the key. The result is empty after the last one, when all fields of the value
  // have been read. There is at least one command. Invalid input is kCorruption.
  virtual Result<std::span<const std::string_view>> Next() = 0;
};

struct TypeCodec {
  // The names of the module types that `read_commands` and `read_value` accept. These two check the
  // version themselves, and return kUnsupported for an unknown one.
  std::span<const std::string_view> module_names;
  // Calls `out.Begin`, and then writes the fields. The caller writes the end marker.
  Status (*write)(const CollectionView& value, ModuleWriter& out);
  // For RDB files. `in` and `key` outlive the result. The caller reads the end marker.
  Result<std::unique_ptr<ValueCommands>> (*read_commands)(const ModuleId& id, ModuleReader& in,
                                                          std::string_view key);
  // For RESTORE. The result has an item, and owns its bytes as a block or as an object.
  Result<CollectionValue> (*read_value)(const ModuleId& id, ModuleReader& in);
  // Gives the commands that create the value under an absent key, without its expiry. They serve
  // the rewrite of the log, exports and the moves of slots.
  Status (*rewrite)(std::string_view key, const CollectionView& value, const TakeCommand& take);
  // Gives parts that identify the value. Neither their bytes nor their boundaries may depend on how
  // the value is divided into pages.
  Status (*digest)(const CollectionView& value, const TakePart& take);
  // Whether a logged command of this type has an effect that Redis's module cannot reproduce.
  bool (*needs_holdfast)(std::span<const std::string_view> args);
};

// Returns null for a type that Redis has without a module.
inline const TypeCodec* CodecOf(ValueType type) {
  const auto codec = RowOf(type).module.codec;
  return codec != nullptr ? &codec() : nullptr;
}

// Returns the type whose codec reads the values of this module type.
std::optional<ValueType> TypeOfModule(std::string_view name);
// Returns the module type that a command belongs to, or that the payload of a RESTORE has.
std::optional<ValueType> ModuleTypeOfCommand(std::span<const std::string_view> args);
// Whether Redis cannot apply this logged command of that type, even with the module.
bool NeedsHoldfast(ValueType type, std::span<const std::string_view> args);

// Calls `take` for each run of the value in order, until it fails. Cold pages are read a few at a
// time on this thread, and are not kept.
Status ForEachRunOf(const CollectionView& value, const TakePart& take);

}  // namespace holdfast::memtable
