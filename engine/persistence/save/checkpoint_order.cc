#include "engine/persistence/save/checkpoint_order.h"

#include <utility>

#include "engine/persistence/directory/log_catalog.h"
#include "holdfast/check.h"

namespace holdfast {

bool CheckpointOrder::TryPlace(std::function<void()> at_cut) {
  const MutexLock lock(mutex_);
  HF_CHECK(at_cut != nullptr);
  if (state_ != State::kNone) return false;
  at_cut_ = std::move(at_cut);
  state_ = State::kPlaced;
  return true;
}

bool CheckpointOrder::TakeNeedForSnapshot() {
  const MutexLock lock(mutex_);
  if (state_ != State::kPlaced) return false;
  state_ = State::kRequested;
  return true;
}

std::optional<Result<std::string>> CheckpointOrder::Wait(std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  const MutexLock lock(mutex_);
  HF_CHECK(state_ != State::kNone);
  while (state_ != State::kEnded) {
    if (!ended_.WaitUntil(mutex_, deadline)) return std::nullopt;
  }
  return checkpoint_;
}

void CheckpointOrder::Withdraw(LogCatalog& catalog) {
  const MutexLock lock(mutex_);
  HF_CHECK(state_ != State::kNone);
  if (state_ == State::kEnded && checkpoint_) catalog.Unpin(*checkpoint_);
  at_cut_ = nullptr;
  state_ = State::kNone;
}

void CheckpointOrder::NoteStart() {
  const MutexLock lock(mutex_);
  HF_CHECK(state_ != State::kRunning);
  if (state_ == State::kPlaced || state_ == State::kRequested) state_ = State::kRunning;
}

void CheckpointOrder::NoteCut() {
  const MutexLock lock(mutex_);
  if (state_ == State::kRunning) at_cut_();
}

void CheckpointOrder::NoteEnd(const Result<RewriteOutcome>& outcome, LogCatalog& catalog) {
  const MutexLock lock(mutex_);
  if (state_ != State::kRunning) return;
  if (outcome && *outcome != RewriteOutcome::kDone) {
    state_ = State::kPlaced;
    return;
  }
  if (outcome) {
    const auto pinned = catalog.PinNewestCheckpoint();
    HF_CHECK(pinned.has_value());
    checkpoint_ = pinned->name;
  } else {
    checkpoint_ = std::unexpected(outcome.error());
  }
  state_ = State::kEnded;
  ended_.NotifyAll();
}

}  // namespace holdfast
