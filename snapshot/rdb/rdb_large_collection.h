// Writes the value of a list, set, sorted set or hash to an RDB file, one page at a time.
//
// An RdbWriter makes one for each such key, and uses it on its own thread. Errors are those of the
// output and of the pages' source, or kCorruption if the pages do not match what is said of them.
#pragma once

#include <cstdint>

#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "memtable/codec/listpack.h"
#include "memtable/entry.h"
#include "memtable/run.h"
#include "snapshot/rdb/rdb_output.h"

namespace holdfast::snapshot {

class RdbLargeCollection {
 public:
  RdbLargeCollection(RdbOutput& out, memtable::ValueType type, bool valkey_format)
      : out_(out), type_(type), kind_(memtable::KindOf(type)), valkey_format_(valkey_format) {}

  // Call this first for a hash whose fields may expire. It reads all pages and writes nothing.
  Status FindFirstExpiry(const EachPart& pages);
  bool has_field_expiry() const { return first_expiry_ms_ != memtable::kNoExpiry; }
  memtable::RdbType rdb_type() const;
  // Writes what follows the type and the key.
  Status Write(uint64_t items, const EachPart& pages);

 private:
  void PutItem(const char* item);
  void PutField(const char* item);
  void PutElement(const char* code);
  void AddToListNode(const char* code);
  void EndListNode();

  RdbOutput& out_;
  const memtable::ValueType type_;
  const memtable::ItemKind kind_;
  const bool valkey_format_;
  UnixMs first_expiry_ms_ = memtable::kNoExpiry;
  memtable::ListpackWriter list_node_;
  uint64_t list_nodes_ = 0;
};

}  // namespace holdfast::snapshot
