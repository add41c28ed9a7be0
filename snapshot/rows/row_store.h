// Looks rows up by their keys, first in the spill log and then in RocksDB. It reads nothing that a
// row only names, such as chunks or pieces. The *place* of a row is its key as RocksDB has it. The
// functions that take several keys read them together (read_batch.h).
//
// It has no state of its own, and the database outlives it. Any thread may call it. Errors are
// those of LiveTier. It is private to snapshot/.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/format/live_tier_types.h"

namespace rocksdb {
class Slice;
}  // namespace rocksdb

namespace holdfast::snapshot {

class KeyLookups;
struct NameView;
struct RowDatabase;
struct SpillView;

Result<ColdKey> KeyAtPlace(std::string_view place);
// Returns the error of a read that would have to wait for the disk.
std::unexpected<Error> NotCached();
// Adds to the message which key it concerns, without the key's name.
Error WithKey(Error error, const ColdKey& key);

class RowStore {
 public:
  explicit RowStore(const RowDatabase& database) : database_(database) {}
  const RowDatabase& database() const { return database_; }

  // Returns null if RocksDB has all rows.
  std::shared_ptr<const SpillView> Spilled() const;
  // Returns null if the tables have no name lists that can be used. Call it after Spilled.
  std::shared_ptr<const NameView> Listed() const;

  // Looks the places up in RocksDB alone.
  KeyLookups LookUpStored(std::span<const rocksdb::Slice> places, bool only_cached) const;
  // Returns the place at which the key's row is, or is going to be.
  Result<std::string> PlaceOf(const ColdKey& key) const;
  // Returns one result for each key, which is empty if the key has no row. It fails if a key is
  // damaged (memtable/damaged_value.h).
  Result<std::vector<std::optional<ColdValue>>> Read(std::span<const ColdKey> keys,
                                                     bool with_payloads) const;
  // Does the same with payloads, but reads only from the kernel's page cache.
  std::vector<Result<std::optional<ColdValue>>> ReadCached(std::span<const ColdKey> keys) const;

  // Returns the header or the error for each place. A damaged key is an error.
  std::vector<Result<std::optional<ColdValue>>> ReadHeadersAt(
      std::span<const std::string> places) const;

  struct Found {
    ColdHeader header;
    std::string name;  // It is empty unless the place has only a part of the name.
  };
  // These two show markers, and rows that the ledger of damage hides.
  Result<std::optional<Found>> ReadAt(std::string_view place) const;
  Result<std::optional<std::string>> BytesAt(std::string_view place) const;

 private:
  std::vector<Result<std::optional<ColdValue>>> ReadEach(std::span<const ColdKey> keys,
                                                         std::span<const std::string> places,
                                                         bool with_payloads,
                                                         bool only_cached) const;
  std::vector<Result<std::optional<ColdValue>>> ReadStored(std::span<const ColdKey> keys,
                                                           std::span<const std::string> places,
                                                           bool with_payloads,
                                                           bool only_cached) const;
  Result<std::optional<ColdValue>> ValueOf(const ColdKey& key, std::string_view stored,
                                           bool with_payload, std::string& scratch) const;

  const RowDatabase& database_;
};

}  // namespace holdfast::snapshot
