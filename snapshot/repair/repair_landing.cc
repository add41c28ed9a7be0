#include "snapshot/repair/repair_landing.h"

#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/row_landing.h"
#include "snapshot/rows/row_store.h"
#include "snapshot/rows/spill_log.h"

namespace holdfast::snapshot {

Status RepairLanding::Put(const ColdKey& key, const ColdRow& row, UnixMs first_field_expiry_ms) {
  HF_CHECK(row.payload.size() <= kInlineBytes);
  return Add({.place = RowStore(database_).PlaceOf(key).value_or(EncodeColdKey(key)),
              .name = std::string(key.name),
              .payload = std::string(row.payload),
              .write = {.key = {.space = key.space, .order = key.order, .name = {}},
                        .header = row.header,
                        .first_field_expiry_ms = first_field_expiry_ms}});
}

Status RepairLanding::PutMarker(const ColdKey& key) {
  return Put(key, {.header = MarkerHeader(), .payload = {}});
}

Status RepairLanding::Erase(std::string_view place) {
  HF_CHECK(DecodeColdKey(place).has_value());
  return Add({.place = std::string(place), .write = {.key = {}, .erase = true}});
}

Status RepairLanding::Add(Pending row) {
  constexpr size_t kMostPendingBytes = size_t{1} << 20;
  pending_bytes_ += sizeof(row) + row.place.size() + row.name.size() + row.payload.size();
  pending_.push_back(std::move(row));
  return pending_bytes_ < kMostPendingBytes ? Status() : Finish();
}

Status RepairLanding::Finish() {
  if (pending_.empty()) return {};
  const std::vector<Pending> rows = std::exchange(pending_, {});
  pending_bytes_ = 0;
  HF_TRY_STATUS(database_.spill->AwaitRoom());
  Landing landing(database_);
  std::vector<ColdWrite> puts;
  const MutexLock lock(database_.ingestion_lock.mutex());
  for (const Pending& row : rows) {
    if (!HF_TRY(condition_(row.place))) continue;
    if (row.write.erase) {
      landing.rows().Add(row.place).erase = true;
      continue;
    }
    ColdWrite& write = puts.emplace_back(row.write);
    HF_CHECK(!write.probe_tag && write.collection == nullptr);
    write.key.name = row.name;
    write.payload = row.payload;
  }
  AddWrites(database_, landing, puts);
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(landing.Ingest());
  return {};
}

}  // namespace holdfast::snapshot
