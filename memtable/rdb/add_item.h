// Adds an item that was read from Redis's serialization format to a collection of any type.
#pragma once

#include "memtable/rdb/rdb_collection.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {

// Adds it behind those that are there, or where it belongs. False: a name is there twice.
bool AddItem(CollectionEditor& editor, ValueType type, const CollectionItem& item);

}  // namespace holdfast::memtable
