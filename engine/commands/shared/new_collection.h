// Builds a whole collection before it is stored under a key, for RESTORE and SORT with STORE. That
// key may also be the source of the items. An object lives on the stack of one execution.
#pragma once

#include <optional>

#include "engine/commands/context.h"
#include "holdfast/result.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/rdb/add_item.h"
#include "memtable/table.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands {

class NewCollection {
 public:
  NewCollection(CommandContext& ctx, memtable::ValueType type);
  ~NewCollection() { Finish(); }
  NewCollection(const NewCollection&) = delete;
  NewCollection& operator=(const NewCollection&) = delete;

  // Behind those that are there, or where it belongs. False: a name is there twice.
  bool Add(const memtable::CollectionItem& item);
  // Instead, all of a stream (memtable/rdb/stream_rdb.h).
  Status ReadStream(uint8_t rdb_type, memtable::RdbDecoder& in);
  // Nothing is added any more. From then on the context that it was made with may have gone.
  const memtable::Entry& Finish();
  // Ends it. `existing` is what the key has; there are items.
  memtable::Entry* StoreIn(keyspace::KeyAccess& access, const keyspace::KeyHandle& key,
                           memtable::Entry* existing, UnixMs expiry_ms);

 private:
  CommandContext& ctx_;
  const memtable::ValueType type_;
  memtable::Table table_{{}};
  const memtable::KeyRef key_;
  memtable::Entry* entry_;
  std::optional<memtable::CollectionEditor> editor_;
};

}  // namespace holdfast::commands
