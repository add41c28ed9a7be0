// Reads pieces of one value from the piece tables, with one read of the file for each run of
// neighbours. After a miss of the page cache, the following pieces are requested together. A piece
// is used only if its key and its own checksum are right. Otherwise the reader asks RocksDB, which
// has the piece or reports the error.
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
  // Tells the thread's ReadBatch which of the first pieces the page cache lacks, without copying
  // them. Returns true if all are cached or on their way. The reader must be `only_cached`.
  bool Request(std::span<const memtable::PieceRef> pieces);
  // The same for the chunks of a separate string. It returns true for any other value.
  static bool RequestString(PieceFamily& family, uint64_t value_id, uint64_t chunks);

 private:
  // Request looks at so many pieces, which take at most a few megabytes.
  static constexpr size_t kMostRequestedPieces = 64;

  bool UseTableOf(uint64_t number);
  bool FillBuffer(EntryPlace place, std::span<const memtable::PieceRef> following);
  std::optional<std::string_view> ReadDirectly(const PieceEntryKey& key,
                                               std::span<const memtable::PieceRef> following);
  EntryPlace WithNeighbours(EntryPlace place, std::span<const memtable::PieceRef> following);

  PieceFamily& family_;
  const uint64_t value_id_;
  PieceTables::Table table_;
  PieceTable::Reading reading_;
  EntryPlace buffered_;  // The buffer has these bytes of the table.
  std::string buffer_;
  size_t requested_ahead_ = 0;  // So many of the next pieces are on their way from the disk.
  std::string plain_;
};

}  // namespace holdfast::snapshot
