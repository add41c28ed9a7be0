#include "tests/model/map_pieces.h"

#include <fmt/core.h>

namespace holdfast::model {
namespace {

class MapCursor final : public snapshot::PieceSweep::Cursor {
 public:
  MapCursor(const MapPieces::Pieces& pieces, uint64_t value_id)
      : pieces_(pieces), value_id_(value_id) {}

  Result<Piece> From(uint64_t number) override {
    for (auto at = pieces_.lower_bound(number); at != pieces_.end(); ++at) {
      if (at->second.value_id == value_id_)
        return Piece{.number = at->first, .bytes = at->second.bytes->size()};
    }
    return Piece();
  }

 private:
  const MapPieces::Pieces& pieces_;
  const uint64_t value_id_;
};

}  // namespace

Status MapPieces::Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                      const TakeBytes& take) {
  for (const memtable::PieceRef& piece : pieces) {
    auto found = stored_.find(piece.number);
    if (found == stored_.end()) {
      report_(fmt::format("the piece {} is read, but it is missing", piece.number));
      found = seen_.find(piece.number);
      if (found == seen_.end()) return MakeError(ErrorCode::kCorruption, "a piece never existed");
    }
    if (found->second.value_id != value_id)
      report_(fmt::format("the piece {} belongs to another value", piece.number));
    HF_TRY_STATUS(take(piece, *found->second.bytes));
  }
  return {};
}

void MapPieces::Announce(uint64_t value_id, uint64_t number, std::string_view bytes) {
  const auto [known, added] = seen_.try_emplace(number);
  if (added) {
    known->second = {value_id, std::make_shared<const std::string>(bytes)};
  } else if (known->second.value_id != value_id || *known->second.bytes != bytes) {
    report_(fmt::format("the number {} is used for two different pieces", number));
  }
}

MapPieces::Pieces MapPieces::Among(const std::set<uint64_t>& numbers) const {
  Pieces pieces;
  for (const uint64_t number : numbers) pieces.emplace_hint(pieces.end(), number, seen_.at(number));
  return pieces;
}

std::set<uint64_t> MapPieces::ValueIds() const {
  std::set<uint64_t> ids;
  for (const auto& [number, piece] : stored_) ids.insert(piece.value_id);
  return ids;
}

std::unique_ptr<snapshot::PieceSweep::Cursor> MapPieces::CursorOf(uint64_t value_id) const {
  return std::make_unique<MapCursor>(stored_, value_id);
}

}  // namespace holdfast::model
