// Lists the values that lie outside their rows, in the order of their ids: those in the column
// family `chunks`, those that have pages in the piece tables, and the separate strings.
//
// One thread uses it for one call, and the database outlives it. It reports an error to the
// database and goes on behind what it cannot read. It is private to snapshot/.
#pragma once

#include <rocksdb/iterator.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace holdfast::snapshot {

struct TierDatabase;

class StoredValueList {
 public:
  struct Value {
    uint64_t id = 0;
    bool in_chunks = false;
    bool has_pieces = false;  // It has pages or nodes, wherever they lie.
  };

  explicit StoredValueList(TierDatabase& database);

  // Appends up to `at_most` values from the id `from` on. Returns where to go on, or 0 at the end.
  uint64_t Append(uint64_t from, size_t at_most, std::vector<Value>& values);

 private:
  uint64_t NextInChunks(uint64_t from);

  TierDatabase& database_;
  std::unique_ptr<rocksdb::Iterator> chunks_;
};

}  // namespace holdfast::snapshot
