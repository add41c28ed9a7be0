#include "snapshot/rows/damage_ledger.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/format/key_batch.h"

namespace holdfast::snapshot {
namespace {

// A marker has no payload, so all of it was copied into the batch.
bool PutsMarker(const KeyBatch& rows, const KeyBatch::Change& change) {
  if (change.erase || !change.rest.empty()) return false;
  const Result<ColdRow> row = DecodeColdRow(rows.Copied(change));
  return row && IsMarker(row->header);
}

bool TouchesAny(const RowLoss& loss, const std::set<SpaceId>& spaces) {
  DamageRecord alone{.keys = {}, .losses = {RowLoss{.ranges = loss.ranges}}};
  alone.KeepSpaces(spaces);
  return !alone.empty();
}

}  // namespace

void DamageLedger::Restore(DamageRecord record) {
  HF_CHECK(version() == 0);
  if (record.empty()) return;
  const MutexLock lock(mutex_);
  keys_ = std::move(record.keys);
  for (RowLoss& loss : record.losses)
    losses_[next_id_++] = {.loss = std::move(loss), .phase = Phase::kOpen};
  Activate();
}

void DamageLedger::NoteLanded(const KeyBatch& rows) {
  if (version() == 0) [[likely]]
    return;
  const MutexLock lock(mutex_);
  for (const KeyBatch::Change& change : rows.changes())
    NoteRow(rows.Key(change), PutsMarker(rows, change));
  EraseComplete();
}

void DamageLedger::NoteRow(std::string_view place, bool is_marker) {
  HF_DCHECK(place.size() >= kColdKeyNameOffset);
  const auto named = keys_.find(place);
  if (is_marker || named != keys_.end() || HidesLocked(place))
    recounts_.push_back({.first = std::string(place), .last = std::string(place)});
  if (is_marker) {
    keys_.emplace(place);
  } else if (named != keys_.end()) {
    keys_.erase(named);
  }
  for (auto& [id, entry] : losses_) entry.loss.Settle(place);
}

void DamageLedger::EraseComplete() {
  for (auto entry = losses_.begin(); entry != losses_.end();) {
    const bool complete = entry->second.phase == Phase::kOpen && entry->second.loss.IsComplete();
    entry = complete ? Erase(entry) : std::next(entry);
  }
}

DamageLedger::Entries::iterator DamageLedger::Erase(Entries::iterator entry) {
  HF_CHECK(entry != losses_.end());
  const std::vector<PlaceRange>& ranges = entry->second.loss.ranges;
  recounts_.insert(recounts_.end(), ranges.begin(), ranges.end());
  return losses_.erase(entry);
}

bool DamageLedger::HidesLocked(std::string_view place) const {
  return std::ranges::any_of(losses_, [place](const auto& entry) {
    return entry.second.phase != Phase::kWatching && entry.second.loss.MayHaveLost(place);
  });
}

bool DamageLedger::Hides(std::string_view place) const {
  if (version() == 0) [[likely]]
    return false;
  const MutexLock lock(mutex_);
  return HidesLocked(place);
}

bool DamageLedger::IsDamaged(std::string_view place) const {
  const MutexLock lock(mutex_);
  return keys_.contains(place) || HidesLocked(place);
}

bool DamageLedger::MayShowOlderRow(std::string_view place) const {
  if (version() == 0) [[likely]]
    return false;
  const MutexLock lock(mutex_);
  return std::ranges::any_of(losses_, [place](const auto& entry) {
    return entry.second.phase == Phase::kHiding && entry.second.loss.InRanges(place);
  });
}

std::vector<PlaceRange> DamageLedger::LostRanges() const {
  std::vector<PlaceRange> ranges;
  if (version() == 0) [[likely]]
    return ranges;
  const MutexLock lock(mutex_);
  for (const auto& [id, entry] : losses_) {
    if (entry.phase != Phase::kWatching)
      ranges.insert(ranges.end(), entry.loss.ranges.begin(), entry.loss.ranges.end());
  }
  return ranges;
}

DamageRecord DamageLedger::Record() const {
  const MutexLock lock(mutex_);
  DamageRecord record{.keys = keys_, .losses = {}};
  for (const auto& [id, entry] : losses_) record.losses.push_back(entry.loss);
  return record;
}

uint64_t DamageLedger::Count(const std::set<SpaceId>& spaces) const {
  const MutexLock lock(mutex_);
  uint64_t count = 0;
  for (const std::string& place : keys_)
    count += spaces.contains(DecodeColdKey(place).value_or(ColdKey()).space) ? 1 : 0;
  for (const auto& [id, entry] : losses_) {
    const RowLoss& loss = entry.loss;
    if (!TouchesAny(loss, spaces)) continue;
    count += loss.entries && !loss.IsComplete() ? *loss.entries - loss.settled.size() : 1;
  }
  return count;
}

DamageLedger::LossId DamageLedger::Add(RowLoss loss) {
  HF_CHECK(!loss.ranges.empty() && loss.settled.empty());
  const MutexLock lock(mutex_);
  losses_[next_id_] = {.loss = std::move(loss)};
  Activate();
  return next_id_++;
}

void DamageLedger::Settle(LossId id, std::span<const std::string> places) {
  const MutexLock lock(mutex_);
  const auto entry = losses_.find(id);
  HF_CHECK(entry != losses_.end() && entry->second.phase != Phase::kOpen);
  for (const std::string& place : places) entry->second.loss.Settle(place);
}

void DamageLedger::SetPhase(LossId id, Phase phase) {
  const MutexLock lock(mutex_);
  const auto entry = losses_.find(id);
  HF_CHECK(entry != losses_.end() && entry->second.phase < phase);
  entry->second.phase = phase;
  Activate();
  EraseComplete();
}

void DamageLedger::Remove(LossId id) {
  const MutexLock lock(mutex_);
  if (const auto entry = losses_.find(id); entry != losses_.end()) Erase(entry);
}

std::map<DamageLedger::LossId, RowLoss> DamageLedger::Losses() const {
  const MutexLock lock(mutex_);
  std::map<LossId, RowLoss> losses;
  for (const auto& [id, entry] : losses_) losses[id] = entry.loss;
  return losses;
}

void DamageLedger::KeepSpaces(const std::set<SpaceId>& spaces) {
  const MutexLock lock(mutex_);
  DamageRecord named{.keys = std::move(keys_), .losses = {}};
  named.KeepSpaces(spaces);
  keys_ = std::move(named.keys);
  std::erase_if(losses_, [&spaces](const auto& entry) {
    return entry.second.phase == Phase::kOpen && !TouchesAny(entry.second.loss, spaces);
  });
}

void DamageLedger::Recount(PlaceRange range) {
  HF_CHECK(range.first <= range.last);
  const MutexLock lock(mutex_);
  recounts_.push_back(std::move(range));
}

std::vector<PlaceRange> DamageLedger::Recounts() const {
  const MutexLock lock(mutex_);
  return recounts_;
}

void DamageLedger::ForgetRecounts(size_t count) {
  const MutexLock lock(mutex_);
  HF_CHECK(count <= recounts_.size());
  recounts_.erase(recounts_.begin(), recounts_.begin() + static_cast<std::ptrdiff_t>(count));
}

}  // namespace holdfast::snapshot
