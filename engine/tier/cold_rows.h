// The rows of cold keys as the queue of writes and the read pool use them: snapshot::LiveTier, or
// what a test puts in its place to see what a slow or broken disk does.
//
// Any thread; Land by one at a time. Calls may take seconds. Errors as of LiveTier.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast {

inline keyspace::ColdFacts FactsOf(const snapshot::ColdHeader& header) {
  return {.type = header.type,
          .raw_string = header.raw_string,
          .integer = header.integer,
          .rank = header.rank,
          .expiry_ms = header.expiry_ms,
          .size = header.size,
          .stored_bytes = header.payload_bytes};
}

inline snapshot::ColdHeader HeaderOf(const keyspace::ColdFacts& facts) {
  return {.type = facts.type,
          .raw_string = facts.raw_string,
          .integer = facts.integer,
          .rank = facts.rank,
          .expiry_ms = facts.expiry_ms,
          .size = facts.size};
}

inline snapshot::ColdKey RowKeyOf(const keyspace::ColdAddress& key) {
  return {key.space, key.order, key.name};
}

class ColdRows {
 public:
  virtual ~ColdRows() = default;
  virtual Status Land(std::span<const snapshot::ColdWrite> writes) = 0;
  // LiveTier::LandPieces. Who does nothing gets them together with the row.
  virtual Result<bool> LandPieces(const memtable::CollectionImage& image) {
    static_cast<void>(image);
    return true;
  }
  virtual bool Congested() const = 0;
  virtual Status DropSpace(snapshot::SpaceId space) = 0;
  virtual Result<std::vector<std::optional<snapshot::ColdValue>>> Read(
      std::span<const snapshot::ColdKey> keys, snapshot::ReadDepth depth) = 0;
  // See LiveTier::ReadCached. By default nothing can be read without waiting.
  using CachedRows = std::vector<Result<std::optional<snapshot::ColdValue>>>;
  virtual CachedRows ReadCached(std::span<const snapshot::ColdKey> keys, uint64_t /*long_bytes*/) {
    return CachedRows(keys.size(), MakeError(ErrorCode::kUnavailable, "not cached"));
  }
  virtual bool IsOpeningTable() const { return false; }
  // See LiveTier::StartReading.
  virtual bool StartReading(std::span<const snapshot::ColdHeader> /*headers*/) { return true; }
  virtual Result<std::optional<snapshot::ColdValue>> ReadLong(
      const snapshot::ColdKey& key, const snapshot::ColdHeader& header) = 0;
  virtual Result<BlockRef> ReadValue(const snapshot::ColdHeader& header) = 0;
  virtual Result<memtable::PageTree> ReadPages(const snapshot::ColdHeader& header) = 0;
};

// The value that a header names: of a row that may have gone since.
inline Result<snapshot::ColdValue> ReadNamed(ColdRows& rows, const snapshot::ColdHeader& header) {
  snapshot::ColdValue value{.header = header, .payload = {}};
  if (IsPlainBytes(header.type)) {
    value.block = HF_TRY(rows.ReadValue(header));
  } else {
    value.pages = HF_TRY(rows.ReadPages(header));
  }
  return value;
}

class LiveTierRows final : public ColdRows {
 public:
  explicit LiveTierRows(snapshot::LiveTier& tier) : tier_(tier) {}

  Status Land(std::span<const snapshot::ColdWrite> writes) override { return tier_.Land(writes); }
  Result<bool> LandPieces(const memtable::CollectionImage& image) override {
    return tier_.LandPieces(image);
  }
  bool Congested() const override { return tier_.Congested(); }
  Status DropSpace(snapshot::SpaceId space) override { return tier_.DropSpace(space); }
  Result<std::vector<std::optional<snapshot::ColdValue>>> Read(
      std::span<const snapshot::ColdKey> keys, snapshot::ReadDepth depth) override {
    return tier_.Read(keys, depth);
  }
  CachedRows ReadCached(std::span<const snapshot::ColdKey> keys, uint64_t long_bytes) override {
    return tier_.ReadCached(keys, long_bytes);
  }
  bool IsOpeningTable() const override { return tier_.IsOpeningTable(); }
  bool StartReading(std::span<const snapshot::ColdHeader> headers) override {
    return tier_.StartReading(headers);
  }
  Result<std::optional<snapshot::ColdValue>> ReadLong(const snapshot::ColdKey& key,
                                                      const snapshot::ColdHeader& header) override {
    return tier_.ReadLong(key, header);
  }
  Result<BlockRef> ReadValue(const snapshot::ColdHeader& header) override {
    return tier_.ReadValue(header);
  }
  Result<memtable::PageTree> ReadPages(const snapshot::ColdHeader& header) override {
    return tier_.ReadPages(header);
  }

 private:
  snapshot::LiveTier& tier_;
};

}  // namespace holdfast
