#include "snapshot/rocks/expiry_index.h"

#include <mutex>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {

Result<std::vector<LiveTier::ExpiryHint>> ExpiryIndex::DueHints(UnixMs now_ms, size_t at_most) {
  HF_CHECK(now_ms >= 0);
  const std::string behind = BigEndianKey(static_cast<uint64_t>(now_ms) + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto row = database_.Iterate(kExpiries, &bound);
  std::vector<ExpiryHint> hints;
  for (row->SeekToFirst(); row->Valid() && hints.size() < at_most; row->Next()) {
    const std::string_view key = ToView(row->key());
    if (key.size() < sizeof(uint64_t))
      return MakeError(ErrorCode::kCorruption, "an entry in the expiry index is too short");
    HF_CHECK(FromBigEndian(key) <= static_cast<uint64_t>(now_ms));
    hints.push_back({static_cast<UnixMs>(FromBigEndian(key)),
                     HF_TRY(WithWholeName(key.substr(sizeof(uint64_t))))});
  }
  HF_TRY_STATUS(FromRocks(row->status(), "looking for cold keys that expire"));
  return hints;
}

// A hint has as much of a long name as the row's key. If there is no row it is of no use to
// anybody.
Result<std::string> ExpiryIndex::WithWholeName(std::string_view cold_key) {
  std::string whole(cold_key);
  if (cold_key.size() != kColdKeyNameOffset + kMostNameBytes) return whole;
  const auto row = HF_TRY(rows_.ReadAt(cold_key));
  if (!row || row->name.empty()) return whole;
  ColdKey key = HF_TRY(KeyAtPlace(cold_key));
  key.name = row->name;
  return EncodeWholeKey(key);
}

Status ExpiryIndex::ForgetHints(std::span<const ExpiryHint> hints) {
  Landing landing(database_);
  for (const ExpiryHint& hint : hints) {
    const auto key = DecodeColdKey(hint.cold_key);
    HF_CHECK(key);
    const std::string when = BigEndianKey(static_cast<uint64_t>(hint.expiry_ms));
    landing.Erase(kExpiries,
                  database_.PlaceOf(kExpiries, *key, when).value_or(when + EncodeColdKey(*key)));
  }
  HF_TRY_STATUS(landing.Write());
  const std::lock_guard lock(database_.landing_mutex);
  if (!database_.MayDelete()) return SnapshotIsLinking();
  return landing.Ingest();
}

// The hint for a field of a hash cannot be checked against the header of the row, so it stays.
Result<std::vector<std::string>> ExpiryIndex::StaleAmong(std::vector<std::string> hints) {
  std::vector<std::string> stale;
  for (std::string& hint : hints) {
    if (hint.size() < sizeof(uint64_t))
      return MakeError(ErrorCode::kCorruption, "an entry in the expiry index is too short");
    const std::string_view place = std::string_view(hint).substr(sizeof(uint64_t));
    if (const auto row = HF_TRY(rows_.ReadAt(place))) {
      const ColdHeader& header = row->header;
      if (header.fields_expire || static_cast<uint64_t>(header.expiry_ms) == FromBigEndian(hint))
        continue;
    }
    stale.push_back(std::move(hint));
  }
  return stale;
}

Result<std::string> ExpiryIndex::SweepHints(const std::string& from, size_t at_most) {
  HF_CHECK(at_most > 0);
  std::vector<std::string> hints;
  const auto hint = database_.Iterate(kExpiries, nullptr);
  for (hint->Seek(ToSlice(from)); hint->Valid() && hints.size() < at_most; hint->Next())
    hints.emplace_back(ToView(hint->key()));
  HF_TRY_STATUS(FromRocks(hint->status(), "looking for stale entries in the expiry index"));
  std::string next(hint->Valid() ? ToView(hint->key()) : std::string_view());
  hints = HF_TRY(StaleAmong(std::move(hints)));
  Landing landing(database_);
  // A row may have landed with the same hint since then, so they are checked again under the lock.
  const std::lock_guard lock(database_.landing_mutex);
  if (!database_.MayDelete()) return SnapshotIsLinking();
  hints = HF_TRY(StaleAmong(std::move(hints)));
  for (const std::string& stale : hints) landing.Erase(kExpiries, stale);
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(landing.Ingest());
  return next;
}

}  // namespace holdfast::snapshot
