// The rows and pieces of the live tier, for the model of collections. MemoryRows keeps them in
// maps, lands and sweeps them with the product's PieceWriter and PieceSweep in separate steps, and
// can plant faults. DiskRows is the live tier itself. A saved state stands for a checkpoint.
//
// The test owns them, and uses them on one thread. The errors are those of LiveTier.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/tier/cold_rows.h"
#include "holdfast/random.h"
#include "snapshot/pieces/piece_writer.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/piece_collector.h"
#include "tests/model/collection_fault.h"
#include "tests/model/map_pieces.h"
#include "tests/model/piece_tables.h"

namespace holdfast::model {

// How often each event that is worth testing has happened.
using Events = std::map<std::string, uint64_t, std::less<>>;

class ModelRows : public ColdRows {
 public:
  bool Congested() const override { return false; }
  // The model has no long strings, and no rows of version 2 with pieces.
  Result<std::optional<snapshot::ColdValue>> ReadLong(const snapshot::ColdKey&,
                                                      const snapshot::ColdHeader&) override;
  Result<BlockRef> ReadValue(const snapshot::ColdHeader&) override;
  Result<memtable::PageTree> ReadPages(const snapshot::ColdHeader&) override;
  Result<std::optional<snapshot::ColdValue>> ReadOne(const snapshot::ColdKey& key,
                                                     snapshot::ReadDepth depth);

  virtual std::shared_ptr<memtable::StoredValue> NewValue() = 0;
  // Numbers the parts that the next call of Land, or of LandPieces if `ahead`, is going to store.
  virtual void Number(const memtable::CollectionImage& /*image*/, bool /*ahead*/) {}
  // The landing for which parts were numbered fails.
  virtual void FailToLand(SeededRandom& /*random*/) {}
  virtual void Freeze() = 0;  // R21
  virtual void Thaw() = 0;
  // Reads a row of the checkpoint that Save would make. The spill log is frozen.
  virtual Result<std::optional<snapshot::ColdValue>> ReadToSave(const snapshot::ColdKey& key) = 0;
  virtual void SweepStep(SeededRandom& random) = 0;
  // Sweeps every value to the end, and reports any piece that is left although no row reaches it.
  virtual void SweepAll(SeededRandom& random) = 0;
  // Returns true if the tier has the piece, or if it cannot tell.
  virtual bool MayHave(uint64_t /*number*/) const { return true; }
  // Returns the numbers of the pieces that a hold's base reaches, or nothing if it cannot tell.
  virtual std::optional<std::set<uint64_t>> ReachedBy(const memtable::TreeHold& /*hold*/) const {
    return std::nullopt;
  }
  virtual uint64_t Faults() const = 0;
  // Returns the spaces below `end` that have rows.
  virtual std::set<snapshot::SpaceId> Spaces(snapshot::SpaceId end) = 0;
  virtual int Save() = 0;
  virtual void Restore(int saved) = 0;  // 0 stands for an empty tier.
  virtual void Forget(int saved) = 0;

  ReportViolation report;  // It is set before the first call of Restore.
  Events events;
};

class MemoryRows final : public ModelRows {
 public:
  explicit MemoryRows(Fault fault) : fault_(fault) {}

  Status Land(std::span<const snapshot::ColdWrite> writes) override;
  Result<bool> LandPieces(const memtable::CollectionImage& image) override;
  Status DropSpace(snapshot::SpaceId space) override;
  Result<std::vector<std::optional<snapshot::ColdValue>>> Read(
      std::span<const snapshot::ColdKey> keys, snapshot::ReadDepth depth) override;

  std::shared_ptr<memtable::StoredValue> NewValue() override {
    return pieces_->Value(next_value_id_++);
  }
  void Number(const memtable::CollectionImage& image, bool ahead) override;
  void FailToLand(SeededRandom& random) override;
  void Freeze() override;
  void Thaw() override { frozen_.reset(); }
  Result<std::optional<snapshot::ColdValue>> ReadToSave(const snapshot::ColdKey& key) override;
  void SweepStep(SeededRandom& random) override;
  void SweepAll(SeededRandom& random) override;
  bool MayHave(uint64_t number) const override { return pieces_->stored().contains(number); }
  std::optional<std::set<uint64_t>> ReachedBy(const memtable::TreeHold& hold) const override;
  uint64_t Faults() const override { return pieces_->faults(); }
  std::set<snapshot::SpaceId> Spaces(snapshot::SpaceId end) override;
  int Save() override;
  void Restore(int saved) override;
  void Forget(int saved) override { saved_.erase(saved); }

 private:
  static constexpr uint64_t kMostBytesAhead = uint64_t{24} << 10;
  using Key = std::pair<snapshot::SpaceId, std::string>;
  using Rows = std::map<Key, std::shared_ptr<const std::string>>;
  struct Saved {
    Rows rows;
    MapPieces::Pieces pieces;
    std::vector<PieceTables::Table> tables;
    uint64_t counter = 1;
  };
  struct Frozen {
    Rows rows;  // The sealed generations and the tables have these.
    uint64_t counter = 1;
  };
  // A sweep whose value has been chosen.
  struct Sweeping {
    std::shared_ptr<memtable::StoredValue> value;
    std::vector<memtable::HeldPieces> early_rows;  // These were its rows when it was chosen.
    std::optional<snapshot::SweepRoots> roots = std::nullopt;
    int patience = 0;  // It waits for up to so many steps until IsOvertaken.
  };

  static Key KeyOf(const snapshot::ColdKey& key) { return {key.space, std::string(key.name)}; }
  snapshot::PieceWriter& Writer();
  void IngestPieces();
  void TakeInPieces();
  void PutRow(const snapshot::ColdWrite& write);

  Result<std::optional<snapshot::ColdValue>> ReadFrom(const Rows& rows,
                                                      const snapshot::ColdKey& key,
                                                      snapshot::ReadDepth depth);

  std::vector<memtable::HeldPieces> RootsOfRows(uint64_t value_id) const;
  void Mark(uint64_t number);
  void Clean(SeededRandom& random);
  void BeginSweep(uint64_t value_id);
  bool IsOvertaken() const;
  void TakeRoots();
  void FindGarbage(SeededRandom& random, bool may_fail);
  void DeleteGarbage(size_t most);
  void FreeUnnamedValues();
  void AddReached(const memtable::HeldPieces& root, std::set<uint64_t>& reached) const;

  const Fault fault_;
  Rows rows_;  // These have landed. The snapshot model has the steps of the spill log.
  std::optional<Frozen> frozen_;
  // A marked piece counts as missing here, because the cleaner may remove it at any time.
  std::shared_ptr<MapPieces> pieces_;
  PieceTables tables_{fault_};
  uint64_t stored_counter_ = 1;
  uint64_t next_value_id_ = 1;
  std::map<int, Saved> saved_;
  int last_saved_ = 0;

  std::optional<snapshot::PieceWriter> writer_;
  std::vector<uint64_t> numbered_;  // The writer has put these pieces, and they have not landed.
  std::optional<Sweeping> sweeping_;
  std::vector<uint64_t> garbage_;  // These pieces are yet to be deleted.

  // Only planted faults use these.
  Rows flushed_rows_;
  std::set<uint64_t> overlooked_values_;
  std::vector<uint64_t> late_pieces_;
  std::vector<snapshot::RootHolds> leaked_holds_;
};

class DiskRows final : public ModelRows {
 public:
  explicit DiskRows(std::filesystem::path folder);
  ~DiskRows() override;

  Status Land(std::span<const snapshot::ColdWrite> writes) override { return tier_->Land(writes); }
  Result<bool> LandPieces(const memtable::CollectionImage& image) override {
    return tier_->LandPieces(image);
  }
  Status DropSpace(snapshot::SpaceId space) override { return tier_->DropSpace(space); }
  Result<std::vector<std::optional<snapshot::ColdValue>>> Read(
      std::span<const snapshot::ColdKey> keys, snapshot::ReadDepth depth) override {
    return tier_->Read(keys, depth);
  }

  std::shared_ptr<memtable::StoredValue> NewValue() override { return tier_->NewValue(); }
  void Freeze() override;
  void Thaw() override;
  Result<std::optional<snapshot::ColdValue>> ReadToSave(const snapshot::ColdKey& key) override;
  void SweepStep(SeededRandom& random) override;
  // It cannot look for pieces that are left.
  void SweepAll(SeededRandom& random) override;
  uint64_t Faults() const override { return tier_->Figures().faults; }
  std::set<snapshot::SpaceId> Spaces(snapshot::SpaceId end) override;
  int Save() override;
  void Restore(int saved) override;
  void Forget(int saved) override;

 private:
  std::string PathOf(int saved) const { return folder_ / std::to_string(saved); }

  const std::filesystem::path folder_;
  std::unique_ptr<snapshot::LiveTier> tier_;
  std::unique_ptr<snapshot::LiveTier> to_save_;  // It is opened from a checkpoint of tier_.
  bool frozen_ = false;
  int last_saved_ = 0;
};

}  // namespace holdfast::model
