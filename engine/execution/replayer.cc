#include "engine/execution/replayer.h"

#include <vector>

#include "engine/execution/damaged_replay.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/decided_call.h"
#include "engine/execution/stages/lock_loaded.h"
#include "engine/execution/state/command_traits.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "memtable/damaged_value.h"

namespace holdfast {

using keyspace::KeyHandle;
using keyspace::LockedShards;

Status Replayer::Replay(int database, const PreparedCommand& command, UnixMs logged_ms) {
  HF_CHECK(command.entry != nullptr);
  HF_TRY_STATUS(writer_.remover.MakeRoomForReplay(command));
  Status replayed = LockAndReplay(database, command, logged_ms);
  if (replayed) [[likely]]
    return replayed;
  return ReplayBesideDamage(database, command, logged_ms, std::move(replayed));
}

// A command that fails has changed nothing, so it can run again when the damage is contained.
Status Replayer::ReplayBesideDamage(int database, const PreparedCommand& command, UnixMs logged_ms,
                                    Status replayed) {
  constexpr int kMostTries = 8;
  ThreadState& thread = writer_.thread;
  ColdTier* tier = thread.execution.cold_tier();
  if (tier == nullptr || thread.core.role() != nullptr || !tier->repair().HasMetDamage())
    return replayed;
  const auto findings = [tier] {
    return tier->repair().damaged_files() + tier->live_tier().ledger().version();
  };
  uint64_t findings_before = 0;
  for (int tries = 0; tries < kMostTries && !replayed; ++tries) {
    if (memtable::NamesDamagedKey(replayed.error().message)) {
      const std::vector<std::string_view> args =
          MarkResults(tier->repair(), thread.keyspace.databases(), database, command);
      if (args.empty()) return {};
      return Replay(database,
                    {.args = args,
                     .entry = thread.core.table().ResolveOriginal(args),
                     .key = thread.keyspace.Handle(database, args[1])},
                    logged_ms);
    }
    // Another worker may have contained the damage that the last attempt met.
    if (tries > 0 && !tier->live_tier().NeedsRepair() && findings() == findings_before) break;
    HF_TRY_STATUS(tier->repair().ContainReported());
    findings_before = findings();
    replayed = LockAndReplay(database, command, logged_ms);
  }
  return replayed;
}

void Replayer::BeginFollowing() {
  HF_CHECK(!following_);
  following_ = true;
  writer_.thread.keyspace.LetOthersIn();
  writer_.thread.script.Hold(writer_.thread.execution.script_scheduler().Take());
  writer_.thread.BeginTurn();
}

void Replayer::EndFollowing() {
  HF_CHECK(following_ && writer_.thread.log.group().Empty());
  following_ = false;
  cold_prefetcher_.ForgetWindow();
  writer_.thread.EndTurn();
}

// Nothing can be evicted inside a group, so room is made for all of it first.
Status Replayer::Follow(std::span<const aof::LogCommand> logged,
                        std::span<const PreparedCommand> commands, UnixMs logged_ms) {
  ThreadState& thread = writer_.thread;
  HF_CHECK(following_ && logged.size() == commands.size());
  for (const PreparedCommand& command : commands)
    HF_TRY_STATUS(writer_.remover.MakeRoomForReplay(command));
  if (commands.size() > 1) thread.script.BeginSteps(/*on_io_thread=*/false);
  Status status;
  for (size_t i = 0; i < commands.size() && status; ++i)
    status = LockAndReplay(static_cast<int>(logged[i].database), commands[i], logged_ms);
  if (thread.script.running()) {
    LockedShards marked(thread.keyspace);
    thread.script.LockMarked(marked);
    thread.script.Unmark();
  }
  if (thread.notifier.HasPending()) thread.notifier.WakeReceivers();
  thread.stats.counters().changes.Add(commands.size());
  return status;
}

Status Replayer::LockAndReplay(int database, const PreparedCommand& command, UnixMs logged_ms) {
  ThreadState& thread = writer_.thread;
  if (NeedsScriptLock(*command.entry)) [[unlikely]]
    return ReplayLibraryCommand(database, command, logged_ms);
  LockedShards locks(thread.keyspace);
  const std::span<const KeyHandle> keys = HF_TRY(LockLoaded(thread, database, command, locks));
  Status replayed = ReplayLocked(database, command, logged_ms, keys, locks);
  locks.Release();
  thread.loader.Unpin();
  return replayed;
}

Status Replayer::ReplayUnderGate(int database, const PreparedCommand& command, UnixMs logged_ms) {
  HF_CHECK(command.entry != nullptr);
  LockedShards held(writer_.thread.keyspace);
  held.AssumeGate();
  std::vector<KeyHandle> keys;
  if (command.entry->spec->locking == commands::Locking::kKeys)
    writer_.thread.locker.Collect(database, *command.entry, command.args, keys);
  Status replayed = ReplayLocked(database, command, logged_ms, keys, held);
  held.ForgetGate();
  return replayed;
}

// Scripts are logged by their effects, so only FUNCTION gets here.
Status Replayer::ReplayLibraryCommand(int database, const PreparedCommand& command,
                                      UnixMs logged_ms) {
  ScriptScheduler& scheduler = writer_.thread.execution.script_scheduler();
  const ScriptScheduler::Turn turn = following_ ? ScriptScheduler::Turn() : scheduler.Take();
  LockedShards none(writer_.thread.keyspace);
  Status replayed = ReplayLocked(database, command, logged_ms, {}, none);
  writer_.thread.batch.CountBytes(scheduler.NoteFigures());
  return replayed;
}

Status Replayer::ReplayLocked(int database, const PreparedCommand& command, UnixMs logged_ms,
                              std::span<const KeyHandle> keys, LockedShards& locks) {
  ThreadState& thread = writer_.thread;
  HF_CHECK(command.entry->spec->handler != nullptr);
  HF_DCHECK(database >= 0 && database < thread.keyspace.databases());
  session_.SetDatabase(database);
  keyspace::AccessOptions options = ReplayAccess(thread);
  options.observer = following_ ? &thread.notifier : nullptr;
  options.all_cached = following_ && !thread.core.clients().prefixes().Empty();
  keyspace::KeyAccess access(thread.keyspace, options);
  DecidedCall call(thread, session_, command, keys, access, locks, logged_ms);
  command.entry->spec->handler(call.context);
  HF_TRY_STATUS(call.read);
  if (following_ && command.entry->spec->locking == commands::Locking::kGate)
    thread.notifier.InvalidateAll();
  if (call.reply.errors() == 0) return {};
  return MakeError(ErrorCode::kCorruption, call.reply.text());
}

}  // namespace holdfast
