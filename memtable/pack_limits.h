// The size limits above which a collection changes from a pack to a tree (collection.h).
#pragma once

#include <cstddef>

#include "memtable/value_type.h"

namespace holdfast::memtable {

constexpr size_t MostPackItems(ValueType type) { return RowOf(type).pack.items; }
constexpr size_t MostPackBytes(ValueType type) { return RowOf(type).pack.bytes; }

// `bytes`: of its run.
constexpr bool FitsPack(ValueType type, size_t items, size_t bytes) {
  return items <= MostPackItems(type) && bytes <= MostPackBytes(type);
}

}  // namespace holdfast::memtable
