// Writes an RDB file that Redis and Valkey load (formats.md, "Writing an RDB file"). The file
// has version 10, unless a hash field expires. Values are given as the store keeps them, and large
// ones in parts, so the memory does not depend on the size of a key.
//
// One thread owns and uses it. Errors are those of the file, of `on_progress` and of a value's
// source, or kCorruption if the parts of a value contradict each other. After an error the file is
// useless, and the writer must not be used again.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "memtable/entry.h"
#include "memtable/tree/collection.h"
#include "snapshot/rdb/rdb_output.h"

namespace holdfast::snapshot {

struct RdbWriteOptions {
  bool valkey_format = false;  // It matters only if a hash field expires.
  bool compress = true;
  std::function<Status()> on_progress = {};  // It is called after each key and each part.
};

struct RdbKey {
  uint32_t database = 0;
  std::string_view name;
  memtable::ValueType type = memtable::ValueType::kString;
  UnixMs expiry_ms = memtable::kNoExpiry;
};

struct RdbSummary {
  uint64_t bytes = 0;
  bool has_field_expiry = false;
  bool has_module_types = false;
  bool has_own_types = false;  // Only Holdfast can load the file.
};

class RdbWriter {
 public:
  // `file` is empty, and outlives the writer.
  RdbWriter(File& file, const RdbWriteOptions& options);

  // Auxiliary fields and libraries come before the first key.
  Status AddAuxiliaryField(std::string_view name, std::string_view value);
  Status AddLibrary(std::string_view code);
  // Lets the reader size its tables. It is optional, and precedes the keys of the database.
  void AddSizeHint(uint32_t database, uint64_t keys, uint64_t expiring);

  // `value` is the bytes of a string, or the one run that holds a collection (memtable/run.h).
  Status AddValue(const RdbKey& key, std::string_view value);
  Status AddLongString(const RdbKey& key, uint64_t size, const EachPart& pieces);
  // `shape` is the collection's RunShape. `items` is ignored for a stream.
  Status AddPages(const RdbKey& key, uint8_t shape, uint64_t items, const EachPart& pages);
  // A large value of a type that has a codec is added with this instead. It may have cold pages.
  Status AddModuleValue(const RdbKey& key, const memtable::CollectionView& value);

  uint64_t keys() const { return keys_; }

  // Settles the version and appends the checksum. It does not sync the file.
  Result<RdbSummary> Finish();

 private:
  void Select(uint32_t database);
  void BeginKey(const RdbKey& key, memtable::RdbType type);
  Status AddEncoded(const RdbKey& key, std::string_view type_and_value);
  Status AddStream(const RdbKey& key, const EachPart& pages);
  Status AddSmallStream(const RdbKey& key, const memtable::CollectionView& stream);

  RdbOutput out_;
  const bool valkey_format_;
  std::optional<uint32_t> database_;
  uint64_t keys_ = 0;
  bool has_field_expiry_ = false;
  bool has_module_types_ = false;
  bool has_own_types_ = false;
};

}  // namespace holdfast::snapshot
