// The keyspace: all shards, the mapping of keys to them, and whole-keyspace operations. It knows no
// command and no file. Core owns it. Any thread may call it, and methods that need locks say so.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/cache_advice.h"
#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/defrag_counters.h"
#include "engine/keyspace/dirtied_bytes.h"
#include "engine/keyspace/exact_counts.h"
#include "engine/keyspace/paging.h"
#include "engine/keyspace/read_ahead_allowance.h"
#include "engine/keyspace/shard.h"
#include "engine/keyspace/tier_admission.h"
#include "engine/keyspace/write_back.h"
#include "engine/mail/wake_signal.h"
#include "eviction/access_rank.h"
#include "eviction/access_rule.h"
#include "eviction/memory_budget.h"
#include "eviction/request_budget.h"
#include "eviction/use_history.h"
#include "memtable/reclaimer.h"
#include "memtable/table.h"
#include "memtable/tree/discards.h"

namespace holdfast::keyspace {

struct ColdCount;
class LockedShards;

struct KeyspaceOptions {
  memtable::HashSeed seed;
  int databases = 16;
  uint32_t shards = 256;  // a power of two, at most kSlotCount
};

// A key of a command, with all that was computed once: hash, slot, shard.
struct KeyHandle {
  memtable::KeyRef ref;
  Shard* shard = nullptr;
  int database = 0;

  std::string_view name() const { return ref.name; }
};

class Keyspace {
 public:
  explicit Keyspace(const KeyspaceOptions& options);
  ~Keyspace();
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  int databases() const { return options_.databases; }
  const memtable::HashSeed& seed() const { return options_.seed; }
  std::span<Shard> shards() { return {shards_.get(), options_.shards}; }
  memtable::Reclaimer& reclaimer() { return reclaimer_; }
  eviction::MemoryBudget& budget() { return budget_; }
  eviction::RequestBudget& requests() { return requests_; }
  ReadAheadAllowance& read_ahead() { return read_ahead_; }
  CacheAdvice& advice() { return advice_; }
  eviction::UseHistory& use_history() { return use_history_; }
  TierAdmission& admission() { return *admission_; }
  eviction::AdaptivePolicy& adaptive() { return *adaptive_; }
  Paging& paging() { return paging_; }
  DefragCounters& defrag() { return defrag_; }
  DirtiedBytes& dirtied_bytes() { return dirtied_bytes_; }
  WriteBack& write_back() { return write_back_; }
  ExactCounts& exact_counts() { return exact_counts_; }
  const ExactCounts& exact_counts() const { return exact_counts_; }

  Shard& ShardOf(uint16_t slot) { return shards_[slot >> slot_shift_]; }
  Shard& ShardAt(memtable::KeyOrder order) {
    return ShardOf(static_cast<uint16_t>(order >> memtable::kStoredHashBits));
  }
  KeyHandle Handle(int database, std::string_view name) {
    const memtable::KeyRef ref = memtable::MakeKeyRef(options_.seed, name);
    return {ref, &ShardOf(ref.slot), database};
  }

  // ---- keys that are not in memory. Once, before there are any keys; `store`
  // outlives the keyspace's use.
  void AttachColdStore(ColdStore& store);
  ColdStore* cold_store() { return cold_store_; }  // null: none
  // What a checkpoint holds of a database, all of it cold: one count for each shard. Before
  // anything runs, after AttachColdStore.
  void RestoreCold(int database, SpaceId space, std::span<const ColdCount> counts);
  void set_next_space(SpaceId space) { next_space_ = space; }
  // The lock of any shard is held, or the gate to change them.
  SpaceId space(int database) const { return spaces_[static_cast<size_t>(database)]; }
  SpaceId SpaceNow(int database);       // no lock is held: it may be another one at once
  int DatabaseOf(SpaceId space) const;  // -1: of none any more
  SpaceId next_space() const { return next_space_; }
  // Frees large collections that no key has any more, and flushed tables. No lock may be held.
  void FreeDiscarded();
  // Of what was shared with a key's collection. If nobody else has it any more it is freed later.
  void LetGo(std::unique_ptr<memtable::Collection> share) { discards_.LetGo(std::move(share)); }
  // What the shards remember for clients that cache.
  const TrackingTotals& tracking() const { return tracking_; }
  // Of who waits for keys: later ones are higher.
  uint64_t NextTicket() { return next_ticket_.fetch_add(1, std::memory_order_relaxed); }
  // After a change of a table, its shard's lock held: the budget hears of it.
  void CountBytes(Shard& shard, int database);
  // What ranks are made by (eviction/access_rank.h): from time to time, any thread.
  void SetRankRule(const eviction::AccessRule& rule) { rank_rule_.Set(rule); }
  uint8_t RankOf(const memtable::Entry& entry) const {
    return rank_rule_.RankOf(entry.eviction_state());
  }
  // The key leaves memory with this eviction state, or was used without entering it. The caller
  // holds its lock.
  void RecordUse(const KeyHandle& key, uint32_t state) {
    if (use_history_.active())
      use_history_.Record({space(key.database), key.ref.order()}, state, rank_rule_.Get());
  }

  // ---- executions of many steps, as scripts are: one at a time (steps.cc). Between its steps such
  // a one holds no lock, so each step may wait for the tier or for others. But it marks the shards
  // that it has used (Shard::in_steps): who locks one of these and finds the mark lets go and comes
  // again. That is two-phase locking, of which only one may wait for more while it holds something.
  // What changes no contents (landings, eviction to the tier) goes on.
  using StepsTurn = std::unique_lock<mail::SignalingMutex>;
  // It is notified whenever the turn is released.
  mail::WakeSignal& steps_ended() { return steps_turn_.unlocked(); }
  [[nodiscard]] StepsTurn TakeSteps() { return StepsTurn(steps_turn_); }
  // Waits for a moment. Without the lock: somebody else's go on.
  [[nodiscard]] StepsTurn TryTakeSteps();
  // A command that keeps finding a mark records that, and is woken by steps_ended(). The next
  // script then pauses to let it run, but scripts spend at most a fifth of their time in such
  // pauses.
  void NoteOthersWait() { others_wait_.store(true, std::memory_order_relaxed); }
  void LetOthersIn();
  // The gate, while nobody is in the middle of steps: for who needs a state that is whole. The turn
  // keeps what is no key as it is, too: the libraries of functions.
  [[nodiscard]] StepsTurn LockWhole(LockedShards& locks);

  // Without locks, for a batch of keys before they are executed; inside a Reclaimer::Guard.
  const memtable::Bucket* PrefetchBucket(const KeyHandle& key) const;
  static void PrefetchEntry(const memtable::Bucket* bucket, const KeyHandle& key) {
    memtable::Table::PrefetchEntry(bucket, key.ref);
  }

  // The shard's lock is held. Creates the table on first use.
  memtable::Table& TableFor(Shard& shard, int database);

  // Sums over all shards, each locked in turn (unless `locks` holds it already). Expired keys that
  // no one deleted yet are counted, as in Redis.
  DatabaseSize SizeOf(LockedShards& locks, int database);
  // How long keys with a TTL have to live, from a sample of at most 32 entries of each shard; 0 if
  // it has none.
  int64_t AverageTtlMs(LockedShards& locks, int database, UnixMs now_ms);
  ShardCounters Counters(LockedShards& locks);
  void ResetCounters(LockedShards& locks);
  uint64_t AllocatedBytes(LockedShards& locks);  // of keys and tables
  uint64_t PolicyBytes(LockedShards& locks);     // of what eviction remembers

  // The gate is held. Marks watchers. The old tables are freed later if `lazily`, else at once.
  // Returns the number of keys removed, as SizeOf counts them.
  uint64_t Flush(LockedShards& gate, int database, bool lazily);
  void Swap(LockedShards& gate, int first, int second, UnixMs now_ms);
  // Adds the keys that are watched in one of the two and may be cold in the other: Swap has to know
  // whether they are there, or takes it that they are. True: it does, of each, as somebody holds
  // what was read. The gate is held; the names are good as long as it is.
  bool CollectColdForWatchers(LockedShards& gate, int first, int second,
                              std::vector<KeyHandle>& keys);

 private:
  bool InMemory(const Shard& shard, int database, std::string_view key) const;
  std::optional<KeyLife> LifeOf(const Shard& shard, int database, std::string_view key,
                                UnixMs now_ms) const;
  uint64_t ForgetCold(Shard& shard, int database);

  KeyspaceOptions options_;
  uint32_t slot_shift_;
  eviction::MemoryBudget budget_;
  eviction::RequestBudget requests_{budget_};
  CacheAdvice advice_{budget_};
  eviction::UseHistory use_history_{budget_};
  std::unique_ptr<TierAdmission> admission_ = std::make_unique<TierAdmission>(budget_);
  std::unique_ptr<eviction::AdaptivePolicy> adaptive_ =
      std::make_unique<eviction::AdaptivePolicy>(options_.shards);
  ReadAheadAllowance read_ahead_;
  eviction::SharedRule rank_rule_;
  Paging paging_{*this};  // It outlives all collections.
  memtable::Reclaimer reclaimer_;
  memtable::Discards discards_{[this](int64_t bytes) {
    budget_.Add(bytes);
    budget_.AddLeaving(bytes);
  }};
  std::unique_ptr<Shard[]> shards_;
  ColdStore* cold_store_ = nullptr;
  WriteBack write_back_{*this};
  ExactCounts exact_counts_{*this};
  mail::SignalingMutex steps_turn_;  // before any lock of a shard
  std::atomic<bool> others_wait_{false};
  std::atomic<int64_t> let_in_at_ns_{0};  // of the steady clock
  std::atomic<uint64_t> next_ticket_{1};
  TrackingTotals tracking_{.budget = &budget_};
  DefragCounters defrag_;
  std::vector<SpaceId> spaces_;  // by database
  SpaceId next_space_ = 0;
  DirtiedBytes dirtied_bytes_;
};

}  // namespace holdfast::keyspace
