// The rows and pieces of the live tier, for the model of collections: in memory, where the rules
// about them can be left out, or the live tier itself on a disk. What is saved is a checkpoint.
//
// Owned by the test; one thread. Errors as of LiveTier.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/tier/cold_rows.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::model {

class ModelRows : public ColdRows {
 public:
  bool Congested() const override { return false; }
  // As Land, but that the disk is full.
  virtual void FailToLand(std::span<const snapshot::ColdWrite> /*writes*/) {}
  // Frees values that no row names and nobody holds.
  virtual void Sweep(const std::function<bool(uint64_t value_id)>& is_held) = 0;
  // Spaces below `end` that have rows.
  virtual std::set<snapshot::SpaceId> Spaces(snapshot::SpaceId end) = 0;
  virtual int Save() = 0;
  virtual void Restore(int saved) = 0;  // 0: nothing
  virtual void Forget(int saved) = 0;
};

class MemoryRows final : public ModelRows {
 public:
  // R20 left out: a landing that fails has written pieces; who reads a long value goes by the row
  // that it saw before.
  bool lands_by_halves = false;
  bool reads_twice = false;

  Status Land(std::span<const snapshot::ColdWrite> writes) override;
  Result<uint64_t> LandPieces(const memtable::CollectionImage& image,
                              memtable::PageTree::Place& next) override;
  void FailToLand(std::span<const snapshot::ColdWrite> writes) override;
  uint64_t NewValueId() override { return next_value_id_++; }
  Status DropSpace(snapshot::SpaceId space) override;
  Result<std::vector<std::optional<snapshot::ColdValue>>> Read(
      std::span<const snapshot::ColdKey> keys, snapshot::ReadDepth depth) override;
  Result<std::optional<snapshot::ColdValue>> ReadLong(const snapshot::ColdKey& key,
                                                      const snapshot::ColdHeader& header) override;
  Result<BlockRef> ReadValue(const snapshot::ColdHeader& header) override;
  Result<memtable::PageTree> ReadPages(const snapshot::ColdHeader& header) override;

  void Sweep(const std::function<bool(uint64_t value_id)>& is_held) override;
  std::set<snapshot::SpaceId> Spaces(snapshot::SpaceId end) override;
  int Save() override;
  void Restore(int saved) override;
  void Forget(int saved) override { saved_.erase(saved); }

 private:
  using Key = std::pair<snapshot::SpaceId, std::string>;
  struct Row {
    snapshot::ColdHeader header;
    std::string payload;
  };
  struct Contents {
    std::map<Key, Row> rows;
    // By value id and place; shared with what is saved.
    std::map<std::pair<uint64_t, uint64_t>, std::shared_ptr<const std::string>> pieces;
  };
  static Key KeyOf(const snapshot::ColdKey& key) { return {key.space, std::string(key.name)}; }
  void PutPieces(const memtable::CollectionImage& image, snapshot::ColdHeader& header);

  Contents now_;
  uint64_t next_value_id_ = 1;
  std::map<int, Contents> saved_;
  int last_saved_ = 0;
};

class DiskRows final : public ModelRows {
 public:
  explicit DiskRows(std::filesystem::path folder);
  ~DiskRows() override;

  Status Land(std::span<const snapshot::ColdWrite> writes) override { return tier_->Land(writes); }
  Result<uint64_t> LandPieces(const memtable::CollectionImage& image,
                              memtable::PageTree::Place& next) override {
    return tier_->LandPieces(image, next);
  }
  uint64_t NewValueId() override { return tier_->NewValueId(); }
  Status DropSpace(snapshot::SpaceId space) override { return tier_->DropSpace(space); }
  Result<std::vector<std::optional<snapshot::ColdValue>>> Read(
      std::span<const snapshot::ColdKey> keys, snapshot::ReadDepth depth) override {
    return tier_->Read(keys, depth);
  }
  Result<std::optional<snapshot::ColdValue>> ReadLong(const snapshot::ColdKey& key,
                                                      const snapshot::ColdHeader& header) override {
    return tier_->ReadLong(key, header);
  }
  Result<BlockRef> ReadValue(const snapshot::ColdHeader& header) override {
    return tier_->ReadValue(header);
  }
  Result<memtable::PageTree> ReadPages(const snapshot::ColdHeader& header) override {
    return tier_->ReadPages(header);
  }

  void Sweep(const std::function<bool(uint64_t value_id)>& is_held) override;
  std::set<snapshot::SpaceId> Spaces(snapshot::SpaceId end) override;
  int Save() override;
  void Restore(int saved) override;
  void Forget(int saved) override;

 private:
  std::string PathOf(int saved) const { return folder_ / std::to_string(saved); }

  const std::filesystem::path folder_;
  std::unique_ptr<snapshot::LiveTier> tier_;
  int last_saved_ = 0;
};

}  // namespace holdfast::model
