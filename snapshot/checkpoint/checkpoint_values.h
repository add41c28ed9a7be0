// Reads the values of a checkpoint that lie outside their rows, for a reader that goes through the
// keys in order. Such values are scattered over the tables, so this class requests them from the
// disk ahead of their use: those of the next rows together, and the next pages of a large one.
//
// The CheckpointReader and the trees that it opens share it, and must not outlive the arguments of
// the constructor. One thread uses it. Errors are those of LiveTier and of the callbacks. Requests
// report none, because the read that follows does.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/pieces/piece_store.h"

namespace holdfast::snapshot {

class CheckpointTables;
struct TierDatabase;

class CheckpointValues final : public PieceStore {
 public:
  // Request asks for at most about so much of one value.
  static constexpr uint64_t kMostRequestedBytes = uint64_t{1} << 20;

  CheckpointValues(TierDatabase& database, const CheckpointTables& tables);

  // The callback learns how many bytes of values have been read since its last call. It may be
  // null.
  void SetOnRead(std::function<Status(uint64_t bytes)> on_read) { on_read_ = std::move(on_read); }
  // Starts the reads of these rows' values, except for the parts in unchanged tables.
  void Request(std::span<const ColdRow> rows);

  Result<std::shared_ptr<memtable::Collection>> OpenTrees(const ColdRow& row);
  // The string is not paged.
  Status ReadString(const ColdHeader& header, const std::function<Status(std::string_view)>& take);
  // Returns the row with its value in `buffer`, if that is short and separate.
  Result<ColdRow> WithShortValue(const ColdRow& row, std::string& buffer);

  // These two leave out what lies in tables that CheckpointTables knows to be unchanged.
  bool IsUnchanged(const ColdRow& row) const;
  Status VerifyChangedPieces(const ColdRow& paged_row);

  Result<std::vector<memtable::TreePart>> Read(const memtable::TreeHold& hold,
                                               std::span<const memtable::PieceRef> pieces,
                                               memtable::ReadExtent extent) override;
  Status Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
             const TakeBytes& take) override;
  Result<std::string> GetChunk(uint64_t value_id, uint64_t index) override;

 private:
  struct WantedPiece {
    uint64_t owner = 0;
    memtable::PieceRef piece;
  };
  struct TreePieces {
    std::shared_ptr<const memtable::TreeHold> hold;
    std::vector<memtable::PieceRef> pieces;
  };

  bool IsUnchanged(uint64_t value_id, const memtable::PieceRef& piece) const;
  std::vector<memtable::PieceRef> ChangedChildren(const memtable::TreeHold& hold,
                                                  const memtable::TreePart& part) const;
  Status VerifyChanged(const memtable::TreeHold& hold, std::span<const memtable::PieceRef> pieces);
  void RequestTrees(std::vector<TreePieces> trees);
  void RequestPieces(std::span<const WantedPiece> wanted);
  void RequestLongString(uint64_t value_id, uint64_t first_chunk);
  Status NoteRead(uint64_t bytes) const { return on_read_ ? on_read_(bytes) : Status(); }

  TierDatabase& database_;
  const CheckpointTables& tables_;
  std::function<Status(uint64_t)> on_read_;
};

}  // namespace holdfast::snapshot
