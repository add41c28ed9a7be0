// Decides, before a command takes its locks, whether there is enough memory for it.
//
// Only writes look at the budget, which costs one load if there is no limit. Above 99% of
// `maxmemory` a write wakes background eviction, which works down to 98%. Above the limit it evicts
// keys itself, for as long as `maxmemory-eviction-tenacity` says. A quarter percent above the limit
// it is parked until there is room, and if no room comes for ten seconds it is refused, unless the
// limit is derived. Small writes whose cost is known pass meanwhile, within an allowance. The first
// two marks are lower under heavy spills (MemoryBudget::SetAhead). A replica with
// `replica-ignore-maxmemory` spills and waits in the same way, but it refuses nothing for lack of
// memory. One thread uses this class.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/execution/memory/key_remover.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"

namespace holdfast {

enum class MemoryVerdict : uint8_t { kGranted, kRefused, kTierFails, kWait };

class MemoryAdmission {
 public:
  MemoryAdmission(ThreadState& thread, KeyRemover& remover) : thread_(thread), remover_(remover) {}

  MemoryVerdict Admit(const commands::Session& session, const PreparedCommand& command) {
    if (!Applies()) [[likely]]
      return MemoryVerdict::kGranted;
    return UnlessReplica(AdmitUnderLimit(session, command));
  }
  // What a script adds is not known beforehand, so only its arguments are counted.
  MemoryVerdict AdmitScript(const commands::Session& session,
                            std::span<const std::string_view> args);
  // Returns the error for the client, or an empty string if the verdict is no refusal.
  std::string RefusalText(MemoryVerdict verdict) const;

  // Both are asked under the locks of the keys, before cold keys are read.
  bool ReaderMustWait(const commands::Session& session, const commands::CommandEntry& entry,
                      std::span<const keyspace::KeyHandle> keys) const;
  bool ScriptMustWait();

  // Keys that are read from the tier push others out, so a reader frees as much as was read. The
  // caller holds no lock and runs no script.
  void MakeRoomForReads();
  // Evicts down to the low mark, however long that takes.
  void EvictToLowMark();

 private:
  bool Applies() const { return thread_.batch.budget().limited() && !thread_.batch.loading(); }
  bool IgnoresLimit() const;
  MemoryVerdict UnlessReplica(MemoryVerdict verdict) const {
    return verdict == MemoryVerdict::kRefused && IgnoresLimit() ? MemoryVerdict::kGranted : verdict;
  }
  // Under a derived limit, a writer waits for as long as eviction takes.
  MemoryVerdict UnlessDerived(MemoryVerdict waited) const {
    return thread_.batch.rules().has_derived_limit && !IgnoresLimit() ? MemoryVerdict::kWait
                                                                      : waited;
  }
  bool OnlyRequestsExceedLimit() const;
  bool SpillsAllKeys() const;
  bool CanNeverFit(const commands::Session& session, uint64_t argument_bytes) const;
  MemoryVerdict AdmitUnderLimit(const commands::Session& session, const PreparedCommand& command);
  MemoryVerdict MakeRoom(const commands::Session& session, std::span<const std::string_view> args);
  bool PassesStall(const commands::Session& session, const PreparedCommand& command);
  MemoryVerdict Grant();
  MemoryVerdict WaitOrGiveUp();
  bool HoldsItsValue(const commands::Session& session, const PreparedCommand& command) const;
  void QueuePostponedWrites();

  ThreadState& thread_;
  KeyRemover& remover_;
};

}  // namespace holdfast
