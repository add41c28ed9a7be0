#include "snapshot/repair/hint_restoration.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/repair/stored_parts.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_cursor.h"

namespace holdfast::snapshot {
namespace {

// A hint that is written although its row has changed meanwhile is stale, and harmless.
class HintRestoration {
 public:
  HintRestoration(TierDatabase& database, const LostHints& lost)
      : database_(database), lost_(lost) {}

  Status Run() {
    constexpr size_t kMostPendingHints = 16384;
    const RowStore rows(database_);
    RowCursor cursor(rows, std::numeric_limits<SpaceId>::max(), memtable::kOrderEnd);
    for (cursor.Seek(0, 0); cursor.Valid(); cursor.Next()) {
      HF_TRY_STATUS(AddHintsOf(cursor));
      if (pending_.size() >= kMostPendingHints) HF_TRY_STATUS(Land());
    }
    HF_TRY_STATUS(cursor.Finish("restoring the indexes of the cold tier"));
    return Land();
  }

 private:
  Status AddHintsOf(RowCursor& cursor) {
    const ColdHeader header = HF_TRY(cursor.Header()).header;
    if (IsMarker(header)) return {};
    if (header.value_id != 0) Add(kReferences, header.value_id, cursor.place());
    if (header.expiry_ms != memtable::kNoExpiry)
      Add(kExpiries, static_cast<uint64_t>(header.expiry_ms), cursor.place());
    if (!header.fields_expire || lost_.expiries.empty()) return {};
    // A hash that cannot be read is dealt with by whoever reads it next.
    const Result<ColdRow> row = cursor.Row();
    const UnixMs first_ms = row ? FirstFieldExpiry(database_, *row).value_or(0) : 0;
    if (first_ms != memtable::kNoExpiry)
      Add(kExpiries, static_cast<uint64_t>(first_ms), cursor.place());
    return {};
  }

  void Add(Family family, uint64_t number, std::string_view place) {
    HF_CHECK(family == kExpiries || family == kReferences);
    std::string key = BigEndianKey(number, place);
    const auto has_key = [&key](const PlaceRange& range) { return range.Has(key); };
    if (std::ranges::any_of(family == kExpiries ? lost_.expiries : lost_.references, has_key))
      pending_.emplace_back(family, std::move(key));
  }

  // The piece counter lies in `references` too. The ingestion lock keeps a newer one from being
  // overwritten.
  Status Land() {
    Landing landing(database_);
    for (const auto& [family, key] : pending_) landing.Put(family, key);
    pending_.clear();
    const MutexLock lock(database_.ingestion_lock.mutex());
    HF_CHECK(!database_.ingestion_lock.MayDelete());
    landing.PutPieceCounter();
    HF_TRY_STATUS(landing.Write());
    return landing.Ingest();
  }

  TierDatabase& database_;
  const LostHints& lost_;
  std::vector<std::pair<Family, std::string>> pending_;
};

}  // namespace

Status RestoreHints(TierDatabase& database, const LostHints& lost) {
  return HintRestoration(database, lost).Run();
}

}  // namespace holdfast::snapshot
