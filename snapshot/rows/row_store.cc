#include "snapshot/rows/row_store.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/compaction/index_memory.h"
#include "snapshot/env/key_lookups.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/names/name_lists.h"
#include "snapshot/rows/row_database.h"
#include "snapshot/rows/spill_log.h"

namespace holdfast::snapshot {

std::unexpected<Error> NotCached() { return MakeError(ErrorCode::kUnavailable, "not cached"); }

Result<ColdKey> KeyAtPlace(std::string_view place) {
  if (const auto key = DecodeColdKey(place)) return *key;
  return MakeError(ErrorCode::kCorruption, "a cold row has an invalid key");
}

Error WithKey(Error error, const ColdKey& key) {
  error.message = fmt::format("{} (key of {} bytes, slot {}, database ID {})", error.message,
                              key.name.size(), key.order >> memtable::kStoredHashBits, key.space);
  return error;
}

std::shared_ptr<const SpillView> RowStore::Spilled() const {
  return database_.spill != nullptr ? database_.spill->View() : nullptr;
}

// D2: the ledger changes before a repair changes a table.
std::shared_ptr<const NameView> RowStore::Listed() const {
  if (database_.name_lists == nullptr || database_.damage.version() != 0) return nullptr;
  return database_.name_lists->View();
}

KeyLookups RowStore::LookUpStored(std::span<const rocksdb::Slice> places, bool only_cached) const {
  const bool paged = database_.index_memory != nullptr && database_.index_memory->HasPagedTables();
  return {{.db = *database_.db, .handle = database_.family(kRows), .has_paged_indexes = paged},
          places,
          only_cached};
}

Result<std::string> RowStore::PlaceOf(const ColdKey& key) const {
  if (const auto spilled = IsCut(key.name) ? Spilled() : nullptr) [[unlikely]] {
    std::string whole = EncodeWholeKey(key);
    std::string buffer;
    if (const auto found = HF_TRY(spilled->Find(whole, /*only_cached=*/false, buffer)))
      return found->erased ? EncodeColdKey(key) : std::move(whole);
  }
  return database_.PlaceOf(kRows, key);
}

Result<std::vector<std::optional<ColdValue>>> RowStore::Read(std::span<const ColdKey> keys,
                                                             bool with_payloads) const {
  std::vector<std::string> places;
  places.reserve(keys.size());
  for (const ColdKey& key : keys) places.push_back(HF_TRY(PlaceOf(key)));
  std::vector<std::optional<ColdValue>> values;
  values.reserve(keys.size());
  for (auto& found : ReadEach(keys, places, with_payloads, /*only_cached=*/false))
    values.push_back(HF_TRY(std::move(found)));
  return values;
}

std::vector<Result<std::optional<ColdValue>>> RowStore::ReadCached(
    std::span<const ColdKey> keys) const {
  std::vector<std::string> places;
  places.reserve(keys.size());
  for (const ColdKey& key : keys) places.push_back(EncodeColdKey(key));
  auto found = ReadEach(keys, places, /*with_payloads=*/true, /*only_cached=*/true);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (IsCut(keys[i].name)) found[i] = NotCached();  // A long name may have another place.
  }
  return found;
}

// In the order of their places, neighbours share the read of a block.
std::vector<Result<std::optional<ColdValue>>> RowStore::ReadHeadersAt(
    std::span<const std::string> places) const {
  constexpr size_t kRowsAtOnce = ReadBatch::kMostItems;  // Their blocks are in memory together.
  std::vector<size_t> order(places.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order, {}, [&](size_t i) { return std::string_view(places[i]); });
  std::vector<Result<std::optional<ColdValue>>> found(places.size());
  for (size_t from = 0; from < order.size(); from += kRowsAtOnce) {
    const auto some = std::span(order).subspan(from, std::min(kRowsAtOnce, order.size() - from));
    std::vector<ColdKey> keys;
    std::vector<std::string> sorted;
    for (const size_t i : some) {
      keys.push_back(DecodeColdKey(places[i]).value_or(ColdKey()));
      sorted.push_back(places[i]);
    }
    auto read = ReadEach(keys, sorted, /*with_payloads=*/false, /*only_cached=*/false);
    for (size_t at = 0; at < some.size(); ++at) found[some[at]] = std::move(read[at]);
  }
  for (size_t i = 0; i < places.size(); ++i) {
    if (const Result<ColdKey> key = KeyAtPlace(places[i]); !key)
      found[i] = std::unexpected(key.error());
  }
  return found;
}

// D2: the ledger is asked before the tables, and must not have begun to hide more meanwhile.
std::vector<Result<std::optional<ColdValue>>> RowStore::ReadEach(
    std::span<const ColdKey> keys, std::span<const std::string> places, bool with_payloads,
    bool only_cached) const {
  const DamageLedger& ledger = database_.damage;
  while (true) {
    const uint64_t version = ledger.version();
    std::vector<size_t> hidden;
    for (size_t i = 0; version != 0 && i < places.size(); ++i) {
      if (ledger.Hides(places[i])) hidden.push_back(i);
    }
    auto found = ReadStored(keys, places, with_payloads, only_cached);
    for (const size_t i : hidden) found[i] = memtable::DamagedKey();
    if (ledger.version() == version) [[likely]]
      return found;
  }
}

std::vector<Result<std::optional<ColdValue>>> RowStore::ReadStored(
    std::span<const ColdKey> keys, std::span<const std::string> places, bool with_payloads,
    bool only_cached) const {
  HF_CHECK(keys.size() == places.size());
  std::vector<Result<std::optional<ColdValue>>> found(keys.size());
  std::vector<rocksdb::Slice> asked;  // These places are not in the spill log.
  std::vector<size_t> askers;
  asked.reserve(keys.size());
  askers.reserve(keys.size());
  std::string scratch;
  const auto take = [&](size_t i, const Result<std::optional<SpilledRow>>& logged) {
    if (!logged) {
      found[i] = std::unexpected(logged.error());
    } else if (!logged->has_value()) {
      asked.emplace_back(places[i]);
      askers.push_back(i);
    } else if (!(*logged)->erased) {
      found[i] = ValueOf(keys[i], (*logged)->row, with_payloads, scratch);
    }
  };
  if (const std::shared_ptr<const SpillView> spilled = Spilled()) {
    const auto place_of = [places](size_t i) { return std::string_view(places[i]); };
    spilled->FindEach(places.size(), place_of, only_cached, std::cref(take));
  } else {
    for (size_t i = 0; i < keys.size(); ++i) take(i, std::nullopt);
  }
  const KeyLookups rows = LookUpStored(asked, only_cached);
  for (size_t at = 0; at < asked.size(); ++at) {
    const size_t i = askers[at];
    const rocksdb::Status& status = rows.status(at);
    HF_CHECK(!status.IsIncomplete());
    if (status.ok()) {
      found[i] = ValueOf(keys[i], ToView(rows.value(at)), with_payloads, scratch);
    } else if (only_cached && status.IsTimedOut()) {
      found[i] = NotCached();
    } else if (!status.IsNotFound()) {
      found[i] = std::unexpected(FromRocks(status, "reading a cold key").error());
    }
  }
  return found;
}

Result<std::optional<ColdValue>> RowStore::ValueOf(const ColdKey& key, std::string_view stored,
                                                   bool with_payload, std::string& scratch) const {
  const RowCodec& codec = *database_.codec;
  const auto row =
      with_payload ? codec.Decode(stored, scratch) : codec.DecodeHeader(stored, scratch);
  if (!row) return std::unexpected(WithKey(row.error(), key));
  if (IsMarker(row->header)) [[unlikely]]
    return memtable::DamagedKey();
  return ColdValue{.header = row->header,
                   .payload = std::string(with_payload ? row->payload : std::string_view())};
}

Result<std::optional<RowStore::Found>> RowStore::ReadAt(std::string_view place) const {
  const std::optional<std::string> stored = HF_TRY(BytesAt(place));
  if (!stored) return std::nullopt;
  std::string scratch;
  const ColdRow row = HF_TRY(database_.codec->DecodeHeader(*stored, scratch));
  return Found{.header = row.header, .name = std::string(row.name)};
}

Result<std::optional<std::string>> RowStore::BytesAt(std::string_view place) const {
  std::string bytes;
  if (const auto spilled = Spilled()) {
    if (const auto logged = HF_TRY(spilled->Find(place, /*only_cached=*/false, bytes)))
      return logged->erased ? std::nullopt : std::optional(std::string(logged->row));
  }
  const rocksdb::Status status =
      database_.db->Get(database_.read, database_.family(kRows), ToSlice(place), &bytes);
  if (status.IsNotFound()) return std::nullopt;
  HF_TRY_STATUS(FromRocks(status, "reading a cold key"));
  return bytes;
}

}  // namespace holdfast::snapshot
