#include "snapshot/rocks/eviction_step.h"

#include <algorithm>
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

std::vector<StoredValueList::Value> ValuesBetween(TierDatabase& database, uint64_t first,
                                                  uint64_t last) {
  constexpr size_t kValuesAtOnce = 128;
  HF_CHECK(first != 0 && first <= last);
  std::vector<StoredValueList::Value> values;
  StoredValueList list(database);
  while (first != 0 && first <= last) first = list.Append(first, kValuesAtOnce, values);
  const PieceTables& tables = database.piece_family->tables();
  std::erase_if(values, [&](const StoredValueList::Value& value) {
    return value.id > last || tables.TableOfString(value.id) == nullptr;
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
    if (key.expiry_ms == memtable::kNoExpiry) lasting_bytes += key.bytes;
    if (key.expiry_ms <= now_ms) continue;
    expiries.emplace_back(key.expiry_ms, key.bytes);
    expiring_bytes += key.bytes;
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
  std::vector<StoredValueList::Value> strings;  // Their ids ascend.
  std::vector<uint64_t> unnamed_ids;
  uint64_t erased_rows = 0;  // These leave nothing for the sweep.
};

uint64_t EvictionStep::KnownDeadBytes(const LiveTier& tier) {
  const PieceTables::Totals totals = tier.database_->piece_family->tables().Sum();
  return totals.bytes - totals.live_bytes;
}

uint64_t EvictionStep::PageBytes(const LiveTier& tier) {
  double bytes = 0;
  const auto all = tier.database_->piece_family->tables().All();
  for (const PieceTables::Table& table : *all)
    bytes += table->marks().ShareOfPages() * static_cast<double>(table->bytes());
  return static_cast<uint64_t>(bytes);
}

bool EvictionStep::IsSeparateString(const LiveTier& tier, uint64_t value_id) {
  return value_id != 0 && tier.database_->piece_family->tables().TableOfString(value_id) != nullptr;
}

void EvictionStep::NoteDeletedRows(LiveTier& tier, uint64_t rows) {
  tier.database_->sweep_debt.ExcuseRows(rows);
}

EvictionStep::EvictionStep(LiveTier& tier)
    : database_(*tier.database_), state_(std::make_unique<State>()) {
  HF_CHECK(!database_.compacts_piecewise.load() && !database_.sweep_debt.is_paused());
  database_.sweep_debt.SetPaused(true);
}

// The credit lasts until a few further steps are due.
EvictionStep::~EvictionStep() {
  constexpr uint64_t kCreditedSteps = 3;
  if (!state_->strings.empty())
    database_.sweep_debt.NoteEviction(kCreditedSteps * state_->strings.size(), state_->erased_rows);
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
  for (const PieceTables::Table& table : state.tables) {
    taken.have_expired = taken.have_expired || table->expiry_ms() <= now_ms;
    taken.bytes += table->bytes();
    taken.dead_bytes += table->bytes() - table->LiveBytes();
  }
  state.strings =
      ValuesBetween(database_, state.tables.front()->first(), state.tables.back()->last());
  const std::vector<ValueSweep::Verdict> verdicts = ValueSweep(database_).Examine(state.strings);
  HF_CHECK(verdicts.size() == state.strings.size());
  const RowStore rows(database_);
  for (size_t i = 0; i < verdicts.size(); ++i) {
    if (!verdicts[i].is_known) continue;
    const uint64_t value_id = state.strings[i].id;
    uint64_t bytes = 0;
    for (const ListedPiece& chunk : database_.piece_family->tables().ChunksOfString(value_id))
      bytes += chunk.bytes;
    if (!verdicts[i].is_named()) {
      state.unnamed_ids.push_back(value_id);
      taken.dead_bytes += bytes;
    } else if (std::optional<Key> key = KeyOfNamer(rows, verdicts[i].place)) {
      key->expiry_ms = verdicts[i].expiry_ms;
      key->value_id = value_id;
      key->bytes = bytes;
      taken.keys.push_back(*std::move(key));
    }
  }
  const UnixMs expiry_ms = ExpiryOfMost(taken, now_ms).value_or(INT64_MAX);
  for (const PieceTables::Table& table : state.tables) table->SetExpiry(expiry_ms);
  return taken;
}

Status EvictionStep::FreeStrings(std::span<const uint64_t> deleted_ids,
                                 const LiveTier::IsHeld& is_referenced) {
  HF_CHECK(!state_->tables.empty() && std::ranges::is_sorted(deleted_ids));
  std::vector<StoredValueList::Value> suspects = state_->strings;
  std::erase_if(suspects, [&](const StoredValueList::Value& value) {
    return !std::ranges::binary_search(deleted_ids, value.id) &&
           !std::ranges::binary_search(state_->unnamed_ids, value.id);
  });
  HF_TRY_STATUS(ValueSweep(database_).FreeUnnamed(std::move(suspects), is_referenced));
  state_->erased_rows += deleted_ids.size();
  return {};
}

Result<uint64_t> EvictionStep::Rewrite() {
  const PieceTables::List& tables = state_->tables;
  HF_CHECK(!tables.empty());
  return database_.piece_cleaner->CleanBetween(tables.front()->first(), tables.back()->last());
}

}  // namespace holdfast::snapshot
