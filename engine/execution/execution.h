// Holds what the Executors of one store share besides its Core: the cold tier, the eviction
// actions, the threads that run work which an I/O thread must not wait for, and the cycles of
// eviction, expiry and defragmentation. The Store owns it.
#pragma once

#include <functional>
#include <memory>

#include "engine/commands/context.h"
#include "engine/execution/memory/large_key_warnings.h"
#include "engine/execution/memory/memory_stall.h"
#include "engine/execution/memory/tier_memory_warning.h"
#include "engine/execution/stages/local_expiries.h"
#include "engine/execution/stages/overdue_waiters.h"

namespace holdfast {

namespace keyspace {
class EvictionAction;
}

class AddedCommands;
class Applier;
class ColdTier;
class Core;
class Defragmenter;
class EvictionCycle;
class ExpireCycle;
class LibraryKeeper;
class Offload;
class ScriptScheduler;

class Execution {
 public:
  // `tier` may be null: the store has none. All outlive it.
  Execution(Core& core, ColdTier* tier, commands::Services& services);
  ~Execution();
  Execution(const Execution&) = delete;
  Execution& operator=(const Execution&) = delete;

  // The cycles begin; `look` is called every 100 ms or oftener, by a background thread.
  void Start(std::function<void()> look);
  // Executors of clients are gone, or run nothing any more. Commands that were handed over and have
  // not begun never run.
  void Stop();

  Core& core() { return core_; }
  ColdTier* cold_tier() { return tier_; }
  commands::Services& services() { return services_; }
  Offload& offload() { return *offload_; }
  Offload& brief_offload() { return *brief_offload_; }
  ScriptScheduler& script_scheduler() { return *script_scheduler_; }
  LibraryKeeper& libraries() { return *libraries_; }
  AddedCommands& added_commands() { return *added_commands_; }
  Applier& applier() { return *applier_; }
  EvictionCycle& eviction_cycle() { return *eviction_cycle_; }
  Defragmenter& defragmenter() { return *defragmenter_; }
  ExpireCycle& expire_cycle() { return *expire_cycle_; }
  LocalExpiries& local_expiries() { return local_expiries_; }
  MemoryStall& memory_stall() { return memory_stall_; }
  LargeKeyWarnings& large_key_warnings() { return large_key_warnings_; }
  OverdueWaiters& overdue_waiters() { return overdue_waiters_; }
  keyspace::EvictionAction& eviction_action(bool spills) {
    return spills ? *spill_action_ : *drop_action_;
  }

 private:
  Core& core_;
  ColdTier* const tier_;
  commands::Services& services_;
  LocalExpiries local_expiries_;
  MemoryStall memory_stall_;
  LargeKeyWarnings large_key_warnings_;
  TierMemoryWarning tier_memory_warning_;
  OverdueWaiters overdue_waiters_;
  std::unique_ptr<keyspace::EvictionAction> drop_action_;
  std::unique_ptr<keyspace::EvictionAction> spill_action_;
  std::unique_ptr<Defragmenter> defragmenter_;  // It outlives the two cycles, which wake it.
  std::unique_ptr<EvictionCycle> eviction_cycle_;
  std::unique_ptr<ExpireCycle> expire_cycle_;
  std::unique_ptr<AddedCommands> added_commands_;
  std::unique_ptr<Offload> offload_;
  std::unique_ptr<Offload> brief_offload_;  // See CommandContext::waits_briefly.
  std::unique_ptr<ScriptScheduler> script_scheduler_;
  std::unique_ptr<LibraryKeeper> libraries_;
  std::unique_ptr<Applier> applier_;
};

}  // namespace holdfast
