#include "snapshot/rocks/expiry_index.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <utility>

#include "holdfast/check.h"
#include "memtable/types/field_expiry.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/value_reader.h"

namespace holdfast::snapshot {
namespace {

// The search looks beyond the due hints to learn when the next one is due. It passes at most this
// many tombstones there.
constexpr uint64_t kMostSkippedHints = 256;

Status CheckHintSize(std::string_view hint) {
  if (hint.size() >= sizeof(uint64_t)) return {};
  return MakeError(ErrorCode::kCorruption, "an entry in the expiry index is too short");
}

// Returns the iterator's hint. If that is not before `end`, it may return a lower key that is not
// before `end` either.
Result<std::string> SettleOnHint(rocksdb::Iterator& hints, std::string_view end) {
  constexpr std::string_view kDoing = "looking for cold keys that expire";
  while (hints.status().IsIncomplete()) {
    std::string next;
    HF_TRY_STATUS(FromRocks(hints.GetProperty("rocksdb.iterator.internal-key", &next), kDoing));
    next.push_back('\0');
    if (next >= end) return next;
    hints.Seek(ToSlice(next));
  }
  HF_TRY_STATUS(FromRocks(hints.status(), kDoing));
  if (!hints.Valid()) return std::string(ExpiryCursor::kEnd);
  HF_TRY_STATUS(CheckHintSize(ToView(hints.key())));
  return hints.key().ToString();
}

}  // namespace

Result<std::vector<LiveTier::ExpiryHint>> ExpiryIndex::DueHints(UnixMs now_ms, size_t at_most) {
  // On a full disk, the hints that are in tables still let keys expire.
  if (database_.hint_buffer.HasDueHints(now_ms)) static_cast<void>(database_.FlushHints());
  const MutexLock lock(database_.expiry.search_mutex());
  ExpiryCursor& cursor = database_.expiry.cursor();
  std::vector<ExpiryHint> hints;
  const std::optional<std::string> from = cursor.Begin(now_ms);
  if (!from) return hints;
  const std::string end = BigEndianKey(static_cast<uint64_t>(now_ms) + 1);
  rocksdb::ReadOptions options = database_.read;
  options.ignore_range_deletions = true;
  options.max_skippable_internal_keys = kMostSkippedHints;
  const std::unique_ptr<rocksdb::Iterator> row(
      database_.db->NewIterator(options, database_.family(kExpiries)));
  row->Seek(ToSlice(*from));
  std::string next = HF_TRY(SettleOnHint(*row, end));
  const std::string first = next;
  while (next < end && hints.size() < at_most) {
    HF_CHECK(FromBigEndian(next) <= static_cast<uint64_t>(now_ms));
    hints.push_back({static_cast<UnixMs>(FromBigEndian(next)),
                     HF_TRY(WithWholeName(std::string_view(next).substr(sizeof(uint64_t))))});
    row->Next();
    next = HF_TRY(SettleOnHint(*row, end));
  }
  cursor.Advance(hints.empty() ? ExpiryCursor::kEnd : first, std::move(next), now_ms);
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
  // A hint that has landed again is in the buffer too. If it stays there, it is only stale.
  if (std::ranges::any_of(hints, [this](const ExpiryHint& hint) {
        return database_.hint_buffer.HasDueHints(hint.expiry_ms);
      }))
    static_cast<void>(database_.FlushHints());
  Landing landing(database_);
  for (const ExpiryHint& hint : hints) {
    const auto key = DecodeColdKey(hint.cold_key);
    HF_CHECK(key);
    const std::string when = BigEndianKey(static_cast<uint64_t>(hint.expiry_ms));
    landing.Erase(kExpiries,
                  database_.PlaceOf(kExpiries, *key, when).value_or(when + EncodeColdKey(*key)));
  }
  HF_TRY_STATUS(landing.Write());
  const MutexLock lock(database_.ingestion_lock.mutex());
  if (!database_.ingestion_lock.MayDelete()) return SnapshotIsLinking();
  return landing.Ingest();
}

// Returns nothing if the times cannot be read, or only by reading a whole collection.
Result<std::optional<ExpiryIndex::RowTimes>> ExpiryIndex::TimesAt(std::string_view place) {
  const auto row = HF_TRY(rows_.ReadAt(place));
  if (!row) return RowTimes();
  if (!row->header.fields_expire) return RowTimes{.key_ms = row->header.expiry_ms};
  ColdKey key = HF_TRY(KeyAtPlace(place));
  if (!row->name.empty()) key.name = row->name;
  // The block has just been read, so an error here is no evidence of damage: the row may belong to
  // a flushed space whose dictionary is gone.
  const auto read = ValueReader(database_).Read({&key, 1}, ReadDepth::kRow);
  if (!read) return std::nullopt;
  const std::optional<ColdValue>& hash = read->front();
  if (!hash || !hash->header.fields_expire) return std::nullopt;
  if (hash->collection != nullptr) {
    return RowTimes{hash->header.expiry_ms,
                    memtable::FirstExpiry(memtable::CollectionView(*hash->collection))};
  }
  if (hash->header.value_id != 0) return std::nullopt;
  HF_TRY_STATUS(CheckInlineRun(hash->header, hash->payload));
  return RowTimes{hash->header.expiry_ms,
                  memtable::FirstExpiry(memtable::CollectionView(hash->payload))};
}

// The headers are read together. A row that needs more than its header is then in the page cache.
std::vector<std::optional<ExpiryIndex::RowTimes>> ExpiryIndex::TimesAtEach(
    std::span<const std::string> places) {
  const BackgroundReads background;
  const auto rows = rows_.ReadHeadersAt(places);
  std::vector<std::optional<RowTimes>> times(places.size());
  for (size_t i = 0; i < places.size(); ++i) {
    if (rows[i] && !*rows[i]) {
      times[i] = RowTimes();
    } else if (rows[i] && !(*rows[i])->header.fields_expire) {
      times[i] = RowTimes{.key_ms = (*rows[i])->header.expiry_ms};
    } else if (const auto read = TimesAt(places[i])) {
      times[i] = *read;
    } else {
      database_.errors->Note(read.error());
    }
  }
  return times;
}

// Returns indexes. Each row is read once, in the order of the rows. A row that cannot be read keeps
// its hints, and does not hold up the others.
std::vector<size_t> ExpiryIndex::StaleAmong(std::span<const std::string> hints) {
  const auto place_of = [&](size_t i) {
    return std::string_view(hints[i]).substr(sizeof(uint64_t));
  };
  std::vector<size_t> order(hints.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order, {}, place_of);
  std::vector<std::string> places;
  for (const size_t i : order) {
    if (places.empty() || places.back() != place_of(i)) places.emplace_back(place_of(i));
  }
  const std::vector<std::optional<RowTimes>> all_times = TimesAtEach(places);
  std::vector<size_t> stale;
  for (size_t at = 0, row = 0; at < order.size(); ++at) {
    if (places[row] != place_of(order[at])) ++row;
    const std::optional<RowTimes>& times = all_times[row];
    const auto hint_ms = static_cast<UnixMs>(FromBigEndian(hints[order[at]]));
    // A partly cold hash knows its first time only as exactly as a double does.
    if (times && hint_ms != times->key_ms &&
        static_cast<double>(hint_ms) != static_cast<double>(times->first_field_ms))
      stale.push_back(order[at]);
  }
  return stale;
}

Result<std::string> ExpiryIndex::SweepHints(const std::string& from, size_t at_most) {
  if (from.empty()) static_cast<void>(database_.FlushHints());
  return HF_TRY(Sweep(from, at_most)).next;
}

Result<ExpiryIndex::Swept> ExpiryIndex::Sweep(const std::string& from, size_t at_most) {
  HF_CHECK(at_most > 0);
  std::vector<std::string> hints;
  const auto hint = database_.Iterate(kExpiries, nullptr);
  for (hint->Seek(ToSlice(from)); hint->Valid() && hints.size() < at_most; hint->Next())
    HF_TRY_STATUS(CheckHintSize(hints.emplace_back(ToView(hint->key()))));
  HF_TRY_STATUS(FromRocks(hint->status(), "looking for stale entries in the expiry index"));
  Swept swept{.next = std::string(hint->Valid() ? ToView(hint->key()) : std::string_view()),
              .kept = hints.size()};
  const ExpiryTracker::Watch watch(database_.expiry, hints);
  {
    // N7: once the mutex was free, the rows of all hints that landed before the watch are visible.
    const MutexLock lock(database_.ingestion_lock.mutex());
    if (!database_.ingestion_lock.MayDelete()) return SnapshotIsLinking();
  }
  const std::vector<size_t> stale = StaleAmong(hints);
  Landing landing(database_);
  const MutexLock lock(database_.ingestion_lock.mutex());
  if (!database_.ingestion_lock.MayDelete()) return SnapshotIsLinking();
  for (const size_t index : stale) {
    if (watch.HasLanded(index)) continue;
    landing.Erase(kExpiries, hints[index]);
    --swept.kept;
  }
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(landing.Ingest());
  return swept;
}

}  // namespace holdfast::snapshot
