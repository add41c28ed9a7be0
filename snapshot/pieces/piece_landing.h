// This class builds the piece table that one cold tier write adds to the column family `pieces`.
//
// A Landing owns it, and only one Landing at a time has pieces. Errors are those of LiveTier, and
// the caller removes the file. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class PieceFamily;

class PieceLanding {
 public:
  explicit PieceLanding(PieceFamily& family) : family_(family) {}

  // The bytes stay where they are until Write has returned. This returns false and takes nothing if
  // a table already has a higher number, which can happen to a piece of a failed landing (N1).
  bool Add(uint64_t value_id, uint64_t number, std::string_view bytes);
  bool empty() const { return pieces_.empty(); }
  Status Write(const std::string& path);
  // RocksDB has ingested the file, and the caller still holds the ingestion lock.
  void NoteIngested();

 private:
  struct Piece {
    uint64_t number;
    uint64_t value_id;
    std::string_view bytes;
  };

  bool GainsFromZstd() const;

  PieceFamily& family_;
  std::vector<Piece> pieces_;
  std::string summary_;
};

}  // namespace holdfast::snapshot
