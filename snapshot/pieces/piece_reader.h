// Reads pieces of one value from the piece tables, with one read of the file for each run of
// neighbours. A piece is used only if its key and its own checksum are right. Otherwise the reader
// asks RocksDB, which has the piece or reports the error.
//
// One thread uses a reader for one request. Errors are those of LiveTier. It is private to
// snapshot/.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/tree/tree_node.h"
#include "snapshot/pieces/piece_family.h"

namespace holdfast::snapshot {

class PieceReader {
 public:
  // With `only_cached`, it reads only from the kernel's page cache and never asks RocksDB.
  PieceReader(PieceFamily& family, uint64_t value_id, bool only_cached)
      : family_(family), value_id_(value_id), reading_{.file = {}, .only_cached = only_cached} {}

  // Returns the first of the pieces, which stays valid until the next call. The others are going to
  // be asked for next. The result is null if the tables do not have the piece, or if `only_cached`
  // kept it from being read.
  Result<std::optional<std::string_view>> Read(std::span<const memtable::PieceRef> pieces);

 private:
  bool UseTableOf(uint64_t number);
  std::optional<std::string_view> ReadDirectly(const PieceEntryKey& key,
                                               std::span<const memtable::PieceRef> following);
  EntryPlace WithNeighbours(EntryPlace place, std::span<const memtable::PieceRef> following);

  PieceFamily& family_;
  const uint64_t value_id_;
  PieceTables::Table table_;
  PieceTable::Reading reading_;
  EntryPlace buffered_;  // The buffer has these bytes of the table.
  std::string buffer_;
  std::string plain_;
};

}  // namespace holdfast::snapshot
