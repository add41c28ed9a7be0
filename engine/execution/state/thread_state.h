// The state that one thread keeps from command to command. The stages of execution share it by
// reference. Each part uses only the parts that are listed before it.
#pragma once

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/state/batch_state.h"
#include "engine/execution/state/call_stats.h"
#include "engine/execution/state/key_loader.h"
#include "engine/execution/state/key_locker.h"
#include "engine/execution/state/log_appender.h"
#include "engine/execution/state/notifier.h"
#include "engine/execution/state/role_state.h"
#include "engine/execution/state/script_lock.h"
#include "engine/keyspace/expired_keys.h"
#include "engine/keyspace/keyspace.h"

namespace holdfast {

struct ThreadState {
  // The first turn begins here.
  explicit ThreadState(Execution& shared) : execution(shared) { BeginTurn(); }

  void BeginTurn() {
    if (batch.loading() && !core.loading()) [[unlikely]] {
      batch.EndLoading();
      log.BorrowSlot();
    }
    batch.Begin();
    stats.RestartTimer();
  }
  void EndTurn() {
    script.Release();
    locker.ShrinkBuffers();
    expired_keys.Clear();
    log.EndTurn();
    batch.EndWrites();
    role.EndTurn();
  }

  Execution& execution;
  Core& core = execution.core();
  keyspace::Keyspace& keyspace = core.keyspace();
  BatchState batch{core};
  RoleState role{core.role()};
  ScriptLock script{keyspace};
  CallStats stats{core, batch, script};
  LogAppender log{core.log(), core.feed()};
  Notifier notifier{core, batch, script};
  KeyLoader loader{execution, batch, script};
  KeyLocker locker{keyspace, loader};
  keyspace::ExpiredKeys expired_keys{};
  uint64_t admitted_log_bytes = 0;  // The disk limit has counted the last command with so many.
};

}  // namespace holdfast
