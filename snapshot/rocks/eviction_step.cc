#include "snapshot/rocks/eviction_step.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "holdfast/check.h"
#include "memtable/entry.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/value_sweep.h"

namespace holdfast::snapshot {
namespace {

// A place has only the beginning of a long name, and the row has the whole name.
std::optional<EvictionStep::Key> KeyOfNamer(const RowStore& rows, const std::string& place) {
  const std::optional<ColdKey> key = DecodeColdKey(place);
  HF_CHECK(key.has_value());
  EvictionStep::Key named{.space = key->space, .name = std::string(key->name)};
  if (key->name.size() < kMostNameBytes) return named;
  const auto row = rows.ReadAt(place);
  if (!row || !*row) return std::nullopt;
  if (!(*row)->name.empty()) named.name = (*row)->name;
  return named;
}

using BytesByValue = std::map<uint64_t, uint64_t>;

uint64_t PartOfTable(const PieceTable& table, double share) {
  HF_CHECK(share > 0 && share <= 1);
  return static_cast<uint64_t>(share * static_cast<double>(table.bytes()));
}

// Adds the keys of the values to `tables`, and returns the ids of the values that have none. A
// value that is held may get its row later.
std::vector<uint64_t> FindKeys(TierDatabase& database, const BytesByValue& bytes_by_value,
                               EvictionStep::Tables& tables) {
  std::vector<StoredValueList::Value> values;
  for (const auto& [value_id, bytes] : bytes_by_value) values.push_back({.id = value_id});
  const std::vector<ValueSweep::Verdict> verdicts = ValueSweep(database).Examine(values);
  HF_CHECK(verdicts.size() == values.size());
  const RowStore rows(database);
  std::vector<uint64_t> unnamed_ids;
  auto verdict = verdicts.begin();
  for (const auto& [value_id, bytes] : bytes_by_value) {
    const auto& [is_known, namers, stale_hints] = *verdict++;
    if (is_known && namers.empty() && !database.pieces->IsHeld(value_id)) {
      unnamed_ids.push_back(value_id);
      tables.dead_bytes += bytes;
    }
    for (const auto& [place, header] : namers) {
      HF_CHECK(header.value_id == value_id);
      std::optional<EvictionStep::Key> key = KeyOfNamer(rows, place);
      if (!key) continue;
      key->expiry_ms = header.expiry_ms;
      key->value_id = value_id;
      key->bytes = database.BytesOutsideRow(header) / namers.size();
      key->taken_bytes = bytes / namers.size();
      tables.keys.push_back(*std::move(key));
    }
  }
  return unnamed_ids;
}

// The ids ascend. Those of values that are gone are left out.
std::vector<StoredValueList::Value> ValuesWithIds(TierDatabase& database,
                                                  std::span<const uint64_t> ids) {
  constexpr size_t kValuesAtOnce = 32;
  HF_CHECK(std::ranges::is_sorted(ids));
  StoredValueList list(database);
  std::vector<StoredValueList::Value> values;
  for (auto next = ids.begin(); next != ids.end();) {
    const uint64_t end_id = list.Append(*next, kValuesAtOnce, values);
    HF_CHECK(end_id == 0 || end_id > *next);
    next = end_id == 0 ? ids.end() : std::lower_bound(next, ids.end(), end_id);
  }
  std::erase_if(values, [ids](const StoredValueList::Value& value) {
    return !std::ranges::binary_search(ids, value.id);
  });
  return values;
}

// Returns the time at which another step is worthwhile, because half of the tables' present size or
// nearly all that expires will have expired. An earlier step would copy more than it frees.
std::optional<UnixMs> ExpiryOfMost(const EvictionStep::Tables& tables, UnixMs now_ms) {
  std::vector<std::pair<UnixMs, uint64_t>> expiries;
  uint64_t expiring_bytes = 0;
  uint64_t lasting_bytes = 0;
  for (const EvictionStep::Key& key : tables.keys) {
    if (key.expiry_ms == memtable::kNoExpiry) lasting_bytes += key.taken_bytes;
    if (key.expiry_ms <= now_ms) continue;
    expiries.emplace_back(key.expiry_ms, key.taken_bytes);
    expiring_bytes += key.taken_bytes;
  }
  if (expiring_bytes < std::max(lasting_bytes, tables.bytes / 8)) return std::nullopt;
  const uint64_t awaited_bytes = std::min(tables.bytes / 2, expiring_bytes - expiring_bytes / 16);
  std::ranges::sort(expiries);
  for (uint64_t expired_bytes = 0; const auto& [expiry_ms, bytes] : expiries) {
    expired_bytes += bytes;
    if (expired_bytes >= awaited_bytes) return expiry_ms;
  }
  return std::nullopt;
}

}  // namespace

struct EvictionStep::State {
  PieceTables::List tables;
  uint64_t values = 0;  // So many have pieces in these tables.
  std::vector<uint64_t> unnamed_ids;
  uint64_t erased_rows = 0;  // These leave nothing for the sweep.
};

bool EvictionStep::IsInPieceTables(const LiveTier& tier, uint64_t value_id) {
  const PieceTables& tables = tier.database_->piece_family->tables();
  return value_id != 0 &&
         (tables.TableOfString(value_id) != nullptr || tables.NextValue(value_id) == value_id);
}

// The chosen bytes are equally far apart, so a value is found as often as its size warrants.
EvictionStep::Tables EvictionStep::Sample(LiveTier& tier, SeededRandom& random) {
  constexpr uint64_t kSampledBytes = 256;
  const PieceTables& tables = tier.database_->piece_family->tables();
  const uint64_t stride = tables.Sum().live_bytes / kSampledBytes + 1;
  uint64_t until_next = random.Below(stride);
  Tables sample;
  BytesByValue chosen;
  for (const auto all = tables.All(); const PieceTables::Table& table : *all) {
    const uint64_t live_bytes = table->LiveBytes();
    sample.bytes += table->bytes();
    sample.dead_bytes += table->bytes() - live_bytes;
    if (live_bytes <= until_next) {
      until_next -= live_bytes;
      continue;
    }
    table->marks().ForEachLiveValue([&](uint64_t value_id, double share) {
      const uint64_t bytes = PartOfTable(*table, share);
      for (; until_next < bytes; until_next += stride) chosen[value_id] += stride;
      until_next -= bytes;
    });
  }
  FindKeys(*tier.database_, chosen, sample);
  sample.dead_bytes = std::min(sample.dead_bytes, sample.bytes);
  return sample;
}

uint64_t EvictionStep::Clock(const LiveTier& tier) {
  return tier.database_->piece_family->tables().Clock();
}

bool EvictionStep::HasTablesBefore(LiveTier& tier, uint64_t clock) {
  return tier.database_->piece_cleaner->HasTablesBefore(clock);
}

void EvictionStep::NoteDeletedRows(LiveTier& tier, uint64_t rows) {
  tier.database_->sweep_debt.ExcuseRows(rows);
}

EvictionStep::EvictionStep(LiveTier& tier)
    : database_(*tier.database_), state_(std::make_unique<State>()) {
  HF_CHECK(!database_.sweep_debt.is_paused());
  database_.sweep_debt.SetPaused(true);
}

// The credit lasts until a few further steps are due.
EvictionStep::~EvictionStep() {
  constexpr uint64_t kCreditedSteps = 3;
  if (state_->values > 0)
    database_.sweep_debt.NoteEviction(kCreditedSteps * state_->values, state_->erased_rows);
  database_.sweep_debt.SetPaused(false);
}

Result<bool> EvictionStep::CleanWithoutDeleting() {
  return database_.piece_cleaner->Step(PieceCleaner::Effort::kSteady, PieceCleaner::Clock::now());
}

EvictionStep::Tables EvictionStep::TakeOldest(UnixMs now_ms) {
  State& state = *state_;
  HF_CHECK(state.tables.empty());
  state.tables = database_.piece_cleaner->TakeOldest(now_ms);
  if (state.tables.empty()) return {};
  Tables taken;
  BytesByValue values;
  for (const PieceTables::Table& table : state.tables) {
    taken.bytes += table->bytes();
    taken.dead_bytes += table->bytes() - table->LiveBytes();
    table->marks().ForEachLiveValue(
        [&](uint64_t value_id, double share) { values[value_id] += PartOfTable(*table, share); });
  }
  state.values = values.size();
  state.unnamed_ids = FindKeys(database_, values, taken);
  const UnixMs expiry_ms = ExpiryOfMost(taken, now_ms).value_or(INT64_MAX);
  for (const PieceTables::Table& table : state.tables) table->SetExpiry(expiry_ms);
  return taken;
}

Status EvictionStep::FreeValues(std::span<const uint64_t> deleted_ids,
                                const LiveTier::IsHeld& is_referenced) {
  std::vector<uint64_t> ids = state_->unnamed_ids;
  ids.insert(ids.end(), deleted_ids.begin(), deleted_ids.end());
  std::ranges::sort(ids);
  HF_TRY_STATUS(ValueSweep(database_).FreeUnnamed(ValuesWithIds(database_, ids), is_referenced));
  state_->erased_rows += deleted_ids.size();
  return {};
}

Result<uint64_t> EvictionStep::Rewrite(bool is_strict) {
  using Effort = PieceCleaner::Effort;
  const PieceTables::List& tables = state_->tables;
  HF_CHECK(!tables.empty());
  return database_.piece_cleaner->CleanBetween(tables.front()->first(), tables.back()->last(),
                                               is_strict ? Effort::kRoom : Effort::kSteady);
}

}  // namespace holdfast::snapshot
