// A PieceStore over a map, for the model of collections.
//
// The product ends the process if a running command misses a piece. This store reports the loss
// instead and supplies the bytes all the same, so that a test can plant faults and survive them.
// One thread uses it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "snapshot/pieces/piece_store.h"
#include "snapshot/pieces/piece_sweep.h"

namespace holdfast::model {

// It is called when something has happened that the rules forbid.
using ReportViolation = std::function<void(std::string)>;

class MapPieces final : public snapshot::PieceStore {
 public:
  struct Piece {
    uint64_t value_id = 0;
    std::shared_ptr<const std::string> bytes;  // Checkpoints share them.
  };
  using Pieces = std::map<uint64_t, Piece>;  // The key is the number of the piece.

  MapPieces(Pieces stored, uint64_t next_number, ReportViolation report)
      : PieceStore(next_number),
        stored_(stored),
        seen_(std::move(stored)),
        report_(std::move(report)) {}

  Status Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
             const TakeBytes& take) override;
  Result<std::string> GetChunk(uint64_t, uint64_t) override {
    return MakeError(ErrorCode::kUnsupported, "the model has no long strings");
  }

  // A landing has produced this piece. A number must always stand for the same bytes (N1).
  void Announce(uint64_t value_id, uint64_t number, std::string_view bytes);
  void Store(uint64_t number) { stored_[number] = seen_.at(number); }
  void Erase(uint64_t number) { stored_.erase(number); }
  // Returns pieces that have been announced, even if they were erased since.
  Pieces Among(const std::set<uint64_t>& numbers) const;

  const Pieces& stored() const { return stored_; }
  std::set<uint64_t> ValueIds() const;
  std::unique_ptr<snapshot::PieceSweep::Cursor> CursorOf(uint64_t value_id) const;

 protected:
  void NoteDamage(const Error& error, uint64_t) override { report_(error.message); }

 private:
  Pieces stored_;
  Pieces seen_;  // It also has the pieces that were deleted or have never landed.
  const ReportViolation report_;
};

}  // namespace holdfast::model
