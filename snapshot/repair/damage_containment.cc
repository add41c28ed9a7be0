#include "snapshot/repair/damage_containment.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/repair/repair_landing.h"
#include "snapshot/repair/stored_parts.h"
#include "snapshot/repair/table_repairs.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_cursor.h"
#include "snapshot/rows/spill_log.h"
#include "snapshot/rows/spill_merge.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {
namespace {

using Phase = DamageLedger::Phase;

std::vector<PlaceRange> RangesOfSpans(const std::vector<LostSpan>& spans) {
  std::vector<PlaceRange> ranges;
  ranges.reserve(spans.size());
  for (const LostSpan& span : spans) {
    HF_CHECK(span.first <= span.last);
    ranges.push_back({.first = span.first, .last = span.last});
  }
  return ranges;
}

// Whether the error says that one value is damaged, although its tables are sound.
bool IsDamageOfValue(const Error& error) {
  return error.code == ErrorCode::kCorruption && TablesNamedIn(error.message).empty();
}

Result<std::vector<std::string>> SpilledPlacesIn(const SpillLog& log,
                                                 const std::vector<LostSpan>& spans) {
  std::vector<std::string> places;
  const std::shared_ptr<const SpillView> view = log.View();
  if (view == nullptr) return places;
  SpillMerge merge;
  for (const SpillView::Entry& entry : view->entries)
    merge.Add(entry, 0, entry.generation->segments());
  for (merge.Seek(0, 0); merge.Valid(); merge.Next()) {
    const std::string_view place = merge.row().place;
    const auto contains = [&](const LostSpan& span) {
      return span.first <= place && place <= span.last;
    };
    if (std::ranges::any_of(spans, contains)) places.emplace_back(place);
  }
  HF_TRY_STATUS(merge.status());
  return places;
}

// RocksDB 9 reads the existing tables to choose the level of a new one, so the flush can fail on
// the table that is to be repaired. The spill log is then read, and that comes first because rows
// move from it to the tables.
Result<std::vector<std::string>> PlacesOfNewerRows(TierDatabase& database,
                                                   const TableRepair& repair) {
  std::vector<std::string> places;
  if (const Status flushed = database.spill->Flush(); !flushed) {
    const Error& error = flushed.error();
    if (error.code == ErrorCode::kNoSpace || TablesNamedIn(error.message).empty())
      return std::unexpected(error);
    places = HF_TRY(SpilledPlacesIn(*database.spill, repair.spans));
  }
  std::vector<std::string> in_tables = HF_TRY(database.repairs->NewerKeys(repair));
  std::ranges::move(in_tables, std::back_inserter(places));
  return places;
}

}  // namespace

DamageContainment::DamageContainment(LiveTier& tier, const memtable::HashSeed& seed, Report report)
    : database_(*tier.database_), seed_(seed), report_(std::move(report)) {}

void DamageContainment::SuspectKey(const ColdKey& key) {
  const MutexLock lock(mutex_);
  suspect_keys_.insert(EncodeColdKey(key));
}

void DamageContainment::SuspectValue(uint64_t value_id) {
  HF_CHECK(value_id != 0);
  const MutexLock lock(mutex_);
  suspect_values_.insert(value_id);
}

DamageContainment::ValueIds DamageContainment::SuspectValues() const {
  const MutexLock lock(mutex_);
  return suspect_values_;
}

void DamageContainment::Begin() {
  for (const uint64_t value_id : database_.errors->TakeSuspectValues()) SuspectValue(value_id);
  const MutexLock lock(database_.ingestion_lock.mutex());
  HF_CHECK(!database_.ingestion_lock.frozen());
  database_.ingestion_lock.SetContainsDamage(true);
}

bool DamageContainment::Finish(bool succeeded) {
  HF_CHECK(!succeeded || (unmarked_.empty() && lost_hints_.empty()));
  {
    const MutexLock lock(database_.ingestion_lock.mutex());
    database_.ingestion_lock.SetContainsDamage(!lost_hints_.references.empty());
  }
  // A reader names its suspect before it reports the damage, so no report is forgotten unseen.
  if (!succeeded || !database_.repairs->ForgetDamage()) return false;
  const MutexLock lock(mutex_);
  suspect_values_.merge(database_.errors->TakeSuspectValues());
  return suspect_keys_.empty() && suspect_values_.empty();
}

Status DamageContainment::ContainFiles(const std::string& aside_directory) {
  HF_TRY_STATUS(ContainSpillLog());
  while (const std::optional<TableRepair> repair = HF_TRY(database_.repairs->Prepare()))
    HF_TRY_STATUS(ContainTable(*repair, aside_directory));
  for (; !unmarked_.empty(); unmarked_.erase(unmarked_.begin()))
    HF_TRY_STATUS(MarkLostRows(unmarked_.begin()->first, unmarked_.begin()->second));
  if (!lost_hints_.empty()) HF_TRY_STATUS(RestoreHints(database_, lost_hints_));
  lost_hints_ = {};
  return {};
}

// The index knows the position of a lost record, and no two keys in practice share a position.
Status DamageContainment::ContainSpillLog() {
  const std::vector<SpillLog::Unreadable> records = HF_TRY(database_.spill->FindUnreadable());
  if (records.empty()) return {};
  report_(fmt::format("{} records of the spill log are damaged", records.size()));
  RowLoss loss{.ranges = {}};
  {
    const MutexLock lock(database_.ingestion_lock.mutex());
    for (const SpillLog::Unreadable& record : records) {
      const PlaceRange range = PlaceRange::OfOrders(
          {.space = record.space, .from = record.order, .end = record.order + 1});
      database_.damage.Recount(range);
      if (database_.spill->IsNewest(record)) loss.ranges.push_back(range);
    }
    if (!loss.ranges.empty()) {
      loss.entries = loss.ranges.size();
      const DamageLedger::LossId id = database_.damage.Add(std::move(loss));
      database_.damage.SetPhase(id, Phase::kHiding);
      unmarked_[id] = {};
    }
  }
  for (const SpillLog::Unreadable& record : records) database_.spill->GiveUp(record);
  return {};
}

Status DamageContainment::ContainTable(const TableRepair& repair,
                                       const std::string& aside_directory) {
  if (repair.family == kRows && !repair.spans.empty()) {
    HF_TRY_STATUS(ContainRows(repair, aside_directory));
  } else {
    HF_TRY_STATUS(database_.repairs->Install(repair, aside_directory));
  }
  if (repair.family == kExpiries || repair.family == kReferences) {
    auto& lost = repair.family == kExpiries ? lost_hints_.expiries : lost_hints_.references;
    for (PlaceRange& range : RangesOfSpans(repair.spans)) lost.push_back(std::move(range));
  }
  for (const uint64_t value_id : repair.value_ids) SuspectValue(value_id);
  report_(repair.reason + ". A repaired copy has replaced it");
  return {};
}

// D1: a row that is newer than the lost ones is either seen by the ledger when it lands, or is
// found by PlacesOfNewerRows.
Status DamageContainment::ContainRows(const TableRepair& repair,
                                      const std::string& aside_directory) {
  HF_CHECK(repair.family == kRows && !repair.spans.empty());
  DamageLedger& ledger = database_.damage;
  Places known = Verified(repair.guessed_keys);
  const bool all_known = repair.lost_entries == known.size();
  RowLoss loss{.ranges = RangesOfSpans(repair.spans), .filter = repair.filter};
  if (all_known) {
    if (known.empty()) return database_.repairs->Install(repair, aside_directory);
    loss = {.ranges = DamageRecord{.keys = known, .losses = {}}.Ranges()};
  }
  // An intact key passes the filter, so it would be counted in the place of a lost one.
  const bool can_count = !loss.filter.empty() && !repair.spans_may_have_intact_keys;
  if (all_known || (can_count && repair.lost_entries != 0U)) loss.entries = repair.lost_entries;
  const DamageLedger::LossId id = ledger.Add(std::move(loss));
  const Result<std::vector<std::string>> newer = PlacesOfNewerRows(database_, repair);
  if (!newer) {
    ledger.Remove(id);
    return std::unexpected(newer.error());
  }
  ledger.Settle(id, *newer);
  ledger.SetPhase(id, Phase::kHiding);
  // The loss stays after an error too, because the file may have been replaced all the same.
  unmarked_[id] = std::move(known);
  return database_.repairs->Install(repair, aside_directory);
}

// A place begins with 40 bits of the keyed hash of its name, so damaged bytes do not pass.
Places DamageContainment::Verified(const std::vector<std::string>& guessed_places) const {
  Places places;
  for (const std::string& place : guessed_places) {
    const std::optional<ColdKey> key = DecodeColdKey(place);
    if (key && memtable::MakeKeyRef(seed_, key->name).order() == key->order) places.insert(place);
  }
  return places;
}

// The flush answers the probes that may have met an older row (D5).
Status DamageContainment::MarkLostRows(DamageLedger::LossId id, const Places& known) {
  DamageLedger& ledger = database_.damage;
  const RowLoss loss = ledger.Losses().at(id);
  HF_CHECK(!loss.ranges.empty());
  RepairLanding markers(database_, [&](std::string_view place) { return ledger.Hides(place); });
  for (const std::string& place : known)
    HF_TRY_STATUS(markers.PutMarker(HF_TRY(KeyAtPlace(place))));
  HF_TRY_STATUS(MarkOlderRows(id, loss, markers));
  HF_TRY_STATUS(markers.Finish());
  HF_TRY_STATUS(database_.spill->Flush());
  for (const PlaceRange& range : loss.ranges) ledger.Recount(range);
  ledger.SetPhase(id, Phase::kOpen);
  return {};
}

Status DamageContainment::MarkOlderRows(DamageLedger::LossId id, const RowLoss& loss,
                                        RepairLanding& markers) {
  const RowStore rows(database_);
  RowCursor cursor(rows, std::numeric_limits<SpaceId>::max(), memtable::kOrderEnd);
  for (const PlaceRange& range : loss.ranges) {
    const ColdKey first = DecodeColdKey(range.first).value_or(ColdKey());
    for (cursor.Seek(first.space, first.order); cursor.Valid() && cursor.place() <= range.last;
         cursor.Next()) {
      const std::string place(cursor.place());
      if (loss.MayHaveLost(place)) {
        HF_TRY_STATUS(markers.PutMarker(WholeKey(HF_TRY(cursor.Key()), HF_TRY(cursor.Header()))));
      } else if (!loss.settled.contains(place)) {
        database_.damage.Settle(id, {&place, 1});  // This counts it among the rejected places.
      }
    }
    HF_TRY_STATUS(cursor.Finish("looking for the keys of a damaged block"));
  }
  return {};
}

Result<DamageContainment::ValueIds> DamageContainment::MarkDamagedValues() {
  Places keys;
  ValueIds values;
  {
    const MutexLock lock(mutex_);
    keys = suspect_keys_;
    values = suspect_values_;
  }
  Places places = keys;
  for (const uint64_t value_id : values) places.merge(HF_TRY(PlacesOfValue(value_id)));
  for (const std::string& place : places) HF_TRY_STATUS(MarkIfDamaged(place));
  const MutexLock lock(mutex_);
  for (const std::string& place : keys) suspect_keys_.erase(place);
  for (const uint64_t value_id : values) suspect_values_.erase(value_id);
  return std::exchange(damaged_values_, {});
}

// The result may include keys that have had another value since.
Result<Places> DamageContainment::PlacesOfValue(uint64_t value_id) const {
  Places places;
  HF_CHECK(value_id != 0);
  if (value_id == memtable::kMarkerValueId) return places;
  const std::string behind = BigEndianKey(value_id + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto hint = database_.Iterate(kReferences, &bound);
  for (hint->Seek(ToSlice(BigEndianKey(value_id))); hint->Valid(); hint->Next())
    places.emplace(ToView(hint->key()).substr(sizeof(uint64_t)));
  HF_TRY_STATUS(FromRocks(hint->status(), "looking for the keys of a damaged value"));
  return places;
}

Status DamageContainment::MarkIfDamaged(const std::string& place) {
  const RowStore rows(database_);
  const std::optional<std::string> stored = HF_TRY(rows.BytesAt(place));
  if (!stored || database_.damage.IsDamaged(place)) return {};
  std::string scratch;
  const Result<ColdRow> row = database_.codec->Decode(*stored, scratch);
  if (row && IsMarker(row->header)) return {};
  const Status checked = row ? CheckStoredValue(database_, *row) : std::unexpected(row.error());
  if (checked || !IsDamageOfValue(checked.error())) return checked;
  const uint64_t value_id = row ? row->header.value_id : 0;
  if (value_id != 0) damaged_values_.insert(value_id);
  RepairLanding marker(database_, [&](std::string_view) -> Result<bool> {
    if (value_id == 0) return HF_TRY(rows.BytesAt(place)) == stored;
    const std::optional<RowStore::Found> now = HF_TRY(rows.ReadAt(place));
    return now && now->header.value_id == value_id;
  });
  const ColdKey key = HF_TRY(KeyAtPlace(place));
  HF_TRY_STATUS(marker.PutMarker(row ? WholeKey(key, *row) : key));
  return marker.Finish();
}

}  // namespace holdfast::snapshot
