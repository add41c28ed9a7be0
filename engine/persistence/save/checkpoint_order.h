// Lets one thread order a checkpoint from the maintenance thread. The order is served by the next
// snapshot that starts: its owner is called at the snapshot point, and the checkpoint is pinned
// before any later snapshot can replace it.
//
// StorePersistence owns it. It holds one order at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "engine/persistence/save/log_rewrite.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class LogCatalog;

class CheckpointOrder {
 public:
  // The ordering thread calls the next four methods.
  // Returns false if another thread's order has not been withdrawn yet.
  bool TryPlace(std::function<void()> at_cut) HF_EXCLUDES(mutex_);
  // Returns true once each time that the caller has to request a snapshot.
  bool TakeNeedForSnapshot() HF_EXCLUDES(mutex_);
  // Returns the name of the pinned checkpoint or the snapshot's error, or nothing after a timeout.
  std::optional<Result<std::string>> Wait(std::chrono::milliseconds timeout) HF_EXCLUDES(mutex_);
  // Unpins the checkpoint, if there is one. `at_cut` is not called after this has returned.
  void Withdraw(LogCatalog& catalog) HF_EXCLUDES(mutex_);

  // The thread that runs a save calls the next three methods, whether there is an order or not.
  void NoteStart() HF_EXCLUDES(mutex_);
  void NoteCut() HF_EXCLUDES(mutex_);
  void NoteEnd(const Result<RewriteOutcome>& outcome, LogCatalog& catalog) HF_EXCLUDES(mutex_);

 private:
  enum class State : uint8_t { kNone, kPlaced, kRequested, kRunning, kEnded };

  Mutex mutex_;
  CondVar ended_;
  State state_ HF_GUARDED_BY(mutex_) = State::kNone;
  std::function<void()> at_cut_ HF_GUARDED_BY(mutex_);
  Result<std::string> checkpoint_ HF_GUARDED_BY(mutex_);  // It is valid in the state kEnded.
};

}  // namespace holdfast
