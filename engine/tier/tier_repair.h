// Contains the damage that a store's cold tier meets (residency.md, "Damage"). The tier's own
// part is a snapshot::DamageContainment. This class adds what concerns memory: it writes the keys
// again that memory has whole, and gives markers to those that lack a lost page.
//
// The ColdTier owns it. Any thread may call it, with no lock held. Contain and the changes of keys
// must not overlap with a snapshot. A node of a cluster uses only the functions that report.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "engine/keyspace/cold_store.h"
#include "engine/support/mutex.h"
#include "eviction/access_rule.h"
#include "holdfast/result.h"
#include "snapshot/repair/damage_containment.h"

namespace holdfast {

namespace keyspace {
struct KeyHandle;
struct Load;
struct Shard;
}  // namespace keyspace
class Core;

class TierRepair {
 public:
  static constexpr char kAsideName[] = "damaged";

  TierRepair(Core& core, snapshot::LiveTier& tier, keyspace::ColdStore& store);

  // Reports a read that has failed, to the server's log and to the next Contain.
  void NoteFailure(const Error& error);
  void NoteFailure(const Error& error, const keyspace::Load& load);
  // Whether there has ever been a report of damage, or a damaged key.
  bool HasMetDamage() const;

  // Afterwards each key is either right or answers with an error, and snapshots can be taken.
  Status Contain() HF_EXCLUDES(mutex_);
  // The same for a replay, which may leave markers in memory. It does nothing without a new report.
  Status ContainReported() HF_EXCLUDES(mutex_);
  // Queues the new values that clients have given to damaged keys, so that the ledger learns of
  // them. A snapshot may be running.
  void QueueNewValues();
  // A replayed command would have derived the key's value from a damaged key.
  void MarkDerived(int database, std::string_view name);
  // Whether keys may have become damaged since the last call of NoteHandled.
  bool HasNewDamage() const;
  void NoteHandled() { has_new_damage_.store(false); }

  // Makes the shard count one more cold key with an expiry, until the next snapshot (D5).
  void CountOneMore(keyspace::SpaceId space, memtable::KeyOrder order);
  std::set<keyspace::SpaceId> SpacesInUse() const;
  std::string AsideDirectory() const;
  uint64_t damaged_files() const { return damaged_files_.load(); }

 private:
  using ValueIds = snapshot::DamageContainment::ValueIds;
  // It is called under the lock of the key's shard, and may replace the entry.
  using VisitKey = std::function<void(const keyspace::KeyHandle& key, memtable::Entry* entry)>;
  using SelectEntry = std::function<bool(keyspace::SpaceId space, const memtable::Entry& entry)>;

  Status ContainInRounds() HF_REQUIRES(mutex_);
  Status ContainOnce() HF_REQUIRES(mutex_);
  Status ContainValues() HF_REQUIRES(mutex_);
  Status SettleKeysInMemory() HF_REQUIRES(mutex_);
  void KeepShardsAskingTier();
  uint64_t VisitDamaged(const VisitKey& visit);
  uint64_t VisitUsers(const ValueIds& values, const VisitKey& visit);
  uint64_t VisitEntries(const snapshot::OrderRange& range, const SelectEntry& select,
                        const VisitKey& visit);
  eviction::AccessRule Rule() const;

  Core& core_;
  snapshot::LiveTier& tier_;
  keyspace::ColdStore& store_;
  Mutex mutex_;  // It lets one thread at a time contain damage.
  snapshot::DamageContainment containment_;
  ValueIds damaged_values_ HF_GUARDED_BY(mutex_);
  std::atomic<bool> has_met_damage_{false};
  std::atomic<bool> has_new_damage_{false};
  std::atomic<int64_t> next_warning_ms_{0};
  std::atomic<uint64_t> damaged_files_{0};
};

}  // namespace holdfast
