// Turns damage that the live tier has met into entries of its DamageLedger, so that the rest of the
// tier works again (residency.md, "Damage"). It repairs tables, gives up unreadable records of
// the spill log, restores hints, and puts markers in the place of rows that cannot be trusted.
//
// The engine's cold tier owns it. One thread at a time calls it, with no lock held and while no
// snapshot runs, except where noted. Its calls may read all tables. After an error, the next call
// goes on with what is left.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "memtable/key.h"
#include "snapshot/repair/hint_restoration.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rows/damage_ledger.h"

namespace holdfast::snapshot {

class RepairLanding;
struct TableRepair;

class DamageContainment {
 public:
  using ValueIds = std::set<uint64_t>;
  // It is told of each file that turned out to be damaged, in one line for the log.
  using Report = std::function<void(const std::string& line)>;
  DamageContainment(LiveTier& tier, const memtable::HashSeed& seed, Report report);

  // A read of this key or this value has met damage. Any thread may call these two.
  void SuspectKey(const ColdKey& key) HF_EXCLUDES(mutex_);
  void SuspectValue(uint64_t value_id) HF_EXCLUDES(mutex_);

  // No value is deleted from here until Finish, because the hints may be incomplete.
  void Begin();
  // Deals with all damaged files, and links damaged tables into the directory, which exists.
  Status ContainFiles(const std::string& aside_directory);
  // The values that may have lost chunks or pieces.
  ValueIds SuspectValues() const HF_EXCLUDES(mutex_);
  // Reads the suspect keys and values, and puts markers in the place of the rows that are damaged.
  // Returns the values that it has found damaged.
  Result<ValueIds> MarkDamagedValues();
  // Returns true if all steps have `succeeded`, and no new damage has been reported since Begin.
  bool Finish(bool succeeded) HF_EXCLUDES(mutex_);

 private:
  Status ContainSpillLog();
  Status ContainTable(const TableRepair& repair, const std::string& aside_directory);
  Status ContainRows(const TableRepair& repair, const std::string& aside_directory);
  Status MarkLostRows(DamageLedger::LossId id, const Places& known);
  Status MarkOlderRows(DamageLedger::LossId id, const RowLoss& loss, RepairLanding& markers);
  Places Verified(const std::vector<std::string>& guessed_places) const;
  Result<Places> PlacesOfValue(uint64_t value_id) const;
  Status MarkIfDamaged(const std::string& place);

  TierDatabase& database_;
  const memtable::HashSeed seed_;
  const Report report_;
  // These losses still hide older rows. Each has the places that are known to be among the lost.
  std::map<DamageLedger::LossId, Places> unmarked_;
  LostHints lost_hints_;
  ValueIds damaged_values_;  // They have not been returned yet.

  mutable Mutex mutex_;
  Places suspect_keys_ HF_GUARDED_BY(mutex_);
  ValueIds suspect_values_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
