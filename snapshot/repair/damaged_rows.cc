#include "snapshot/repair/damaged_rows.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/repair/repair_landing.h"
#include "snapshot/repair/stored_parts.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_cursor.h"

namespace holdfast::snapshot {
namespace {

// The pieces keep their numbers, so their nodes need not change. They go to `chunks`, because the
// piece tables take only new numbers (N10).
class StoredValueCopy {
 public:
  StoredValueCopy(TierDatabase& target, uint64_t value_id) : target_(target), value_id_(value_id) {}

  Status Add(std::string_view name, std::string_view bytes) {
    constexpr size_t kMostCopiedBytes = size_t{4} << 20;
    HF_CHECK(value_id_ != 0 && !name.empty());
    parts_.emplace_back(BigEndianKey(value_id_, name), bytes);
    bytes_ += bytes.size();
    return bytes_ < kMostCopiedBytes ? Status() : Land();
  }

  Status Land() {
    Landing landing(target_);
    for (const auto& [key, bytes] : parts_) landing.Put(kChunks, key, bytes);
    const MutexLock lock(target_.ingestion_lock.mutex());
    landing.PutPieceCounter();
    HF_TRY_STATUS(landing.Write());
    HF_TRY_STATUS(landing.Ingest());
    parts_.clear();
    bytes_ = 0;
    return {};
  }

 private:
  TierDatabase& target_;
  const uint64_t value_id_;
  std::vector<std::pair<std::string, std::string>> parts_;
  size_t bytes_ = 0;
};

class RowRebuild {
 public:
  RowRebuild(TierDatabase& target, TierDatabase& source, const DamagedRows::Source& options)
      : target_(target),
        source_(source),
        options_(options),
        landing_(target, [&target](std::string_view at) { return target.damage.IsDamaged(at); }) {}

  Result<uint64_t> Run() {
    first_free_number_ = source_.pieces->NextNumber();
    target_.pieces->RaiseNextNumber(first_free_number_);
    for (const auto& [id, loss] : target_.damage.Losses()) {
      bool whole = true;
      for (const PlaceRange& range : loss.ranges) whole &= HF_TRY(CopyRange(range));
      HF_TRY_STATUS(landing_.Finish());
      if (whole) target_.damage.Remove(id);
    }
    for (const std::string& place : target_.damage.Record().keys) {
      found_ = false;
      if (HF_TRY(CopyRange({.first = place, .last = place})) && !found_)
        HF_TRY_STATUS(landing_.Erase(place));
    }
    HF_TRY_STATUS(landing_.Finish());
    return rebuilt_;
  }

 private:
  // Returns false if the source cannot tell which keys the range has.
  Result<bool> CopyRange(const PlaceRange& range) {
    bool whole = true;
    for (const auto& [space, source_space] : options_.spaces) {
      if (const std::optional<OrderRange> orders = range.In(space))
        whole &= HF_TRY(CopyOrders(range, *orders, source_space));
    }
    return whole;
  }

  Result<bool> CopyOrders(const PlaceRange& range, const OrderRange& orders, SpaceId source_space) {
    HF_CHECK(orders.from < orders.end);
    const RowStore rows(source_);
    RowCursor cursor(rows, source_space, orders.end);
    for (cursor.Seek(source_space, orders.from); cursor.Valid(); cursor.Next()) {
      const Result<ColdKey> key = cursor.Key();
      const Result<ColdRow> row = cursor.Row();
      if (!key || !row) return false;
      const std::string place = EncodeWholeKey({orders.space, key->order, key->name});
      if (!range.Has(place) || !target_.damage.IsDamaged(place)) continue;
      found_ = true;
      ColdKey own_key = WholeKey(*key, *row);
      own_key.space = orders.space;
      HF_TRY_STATUS(CopyRow(own_key, *row));
    }
    const Status read = cursor.Finish("reading the rebuilt keys");
    if (!read && read.error().code != ErrorCode::kCorruption) return std::unexpected(read.error());
    return read && !SourceHasLost(range, orders, source_space);
  }

  bool SourceHasLost(const PlaceRange& range, const OrderRange& orders,
                     SpaceId source_space) const {
    if (range.first == range.last) {
      const ColdKey key = DecodeColdKey(range.first).value_or(ColdKey());
      return source_.damage.Hides(EncodeWholeKey({source_space, key.order, key.name}));
    }
    return std::ranges::any_of(source_.damage.LostRanges(), [&](const PlaceRange& lost) {
      const std::optional<OrderRange> there = lost.In(source_space);
      return there && there->from < orders.end && orders.from < there->end;
    });
  }

  // A key that the source cannot read either is known by name from now on.
  Status CopyRow(const ColdKey& key, ColdRow row) {
    const Status intact = IsMarker(row.header) ? MakeError(ErrorCode::kCorruption, "a marker")
                                               : CheckStoredValue(source_, row);
    if (!intact && intact.error().code != ErrorCode::kCorruption) return intact;
    options_.before_row(key.space, key.order);
    if (!intact) return landing_.PutMarker(key);
    ++rebuilt_;
    std::string buffer;
    row = HF_TRY(source_.WithShortValue(row, buffer));
    const UnixMs first_field_expiry_ms = HF_TRY(FirstFieldExpiry(source_, row));
    if (row.header.value_id == 0) return landing_.Put(key, row, first_field_expiry_ms);
    // The sweep leaves the value alone while this object exists.
    const std::shared_ptr<memtable::StoredValue> held = target_.pieces->Value(target_.NewValueId());
    StoredValueCopy copy(target_, held->id());
    HF_TRY_STATUS(VisitStoredParts(
        source_, row, [&copy](auto name, auto bytes) { return copy.Add(name, bytes); }));
    HF_TRY_STATUS(copy.Land());
    HF_CHECK(target_.pieces->NextNumber() >= first_free_number_);
    row.header.value_id = held->id();
    HF_TRY_STATUS(landing_.Put(key, row, first_field_expiry_ms));
    return landing_.Finish();
  }

  TierDatabase& target_;
  TierDatabase& source_;
  const DamagedRows::Source& options_;
  RepairLanding landing_;
  uint64_t first_free_number_ = 0;  // All copied pieces have lower numbers.
  bool found_ = false;
  uint64_t rebuilt_ = 0;
};

}  // namespace

Result<uint64_t> DamagedRows::RebuildFrom(const Source& source) {
  HF_CHECK(source.tier.database_.get() != &database_ && source.before_row != nullptr);
  return RowRebuild(database_, *source.tier.database_, source).Run();
}

bool DamagedRows::HasCopyIn(const std::string& checkpoint) const {
  const auto opened = TierDatabase::OpenForReading(checkpoint);
  if (!opened) return false;
  const RowStore rows(**opened);
  for (const PlaceRange& range : database_.damage.Record().Ranges()) {
    RowCursor cursor(rows, std::numeric_limits<SpaceId>::max(), memtable::kOrderEnd);
    const ColdKey first = DecodeColdKey(range.first).value_or(ColdKey());
    for (cursor.Seek(first.space, first.order); cursor.Valid() && cursor.place() <= range.last;
         cursor.Next()) {
      if (!database_.damage.IsDamaged(cursor.place())) continue;
      const Result<ColdRow> row = cursor.Row();
      if (row && !IsMarker(row->header) && CheckStoredValue(**opened, *row)) return true;
    }
  }
  return false;
}

Status DamagedRows::Discard() {
  DamageLedger& ledger = database_.damage;
  RepairLanding erasures(database_, [&](std::string_view at) { return ledger.IsDamaged(at); });
  for (const std::string& place : ledger.Record().keys) HF_TRY_STATUS(erasures.Erase(place));
  HF_TRY_STATUS(erasures.Finish());
  for (const auto& [id, loss] : ledger.Losses()) ledger.Remove(id);
  return {};
}

std::string DamagedRows::NameAt(const std::string& place) const {
  const std::string_view name = DecodeColdKey(place).value_or(ColdKey()).name;
  if (name.size() < kMostNameBytes) return std::string(name);
  const auto row = RowStore(database_).ReadAt(place);
  return row && *row && !(*row)->name.empty() ? (*row)->name : std::string(name);
}

}  // namespace holdfast::snapshot
