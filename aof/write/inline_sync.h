// A sync of the log on the thread that has appended, which saves the two wake-ups of a hand-over to
// the sync thread and back:
//
//   InlineSync sync = InlineSync::Announce(log);
//   log.FlushTurn();           // This leaves the records to the announced sync.
//   sync.Run(position);
//   if (log.covered() < position) ...  // Wait for the watermark as usual.
//
// It is only a shortcut. Whatever it does not cover, because the disk is slow or fails or because
// Run is never called, is passed on to the sync thread. It is used by one thread, and the log must
// outlive it. Other threads' records wait between Announce and Run, so that time must be short.
#pragma once

#include <utility>

#include "aof/write/log_front.h"

namespace holdfast::aof {

class InlineSync {
 public:
  InlineSync() = default;
  // The result is empty if the log does not allow an inline sync now.
  static InlineSync Announce(LogFront& log) {
    InlineSync sync;
    if (log.AnnounceInlineSync()) sync.announced_ = &log;
    return sync;
  }
  InlineSync(InlineSync&& other) noexcept { Swap(other); }
  InlineSync& operator=(InlineSync&& other) noexcept {
    InlineSync(std::move(other)).Swap(*this);
    return *this;
  }
  // The threads that wait for this sync are woken only here. An I/O thread sends its replies first,
  // so its clients work while the next sync runs, and that sync covers a larger group.
  ~InlineSync() {
    Run(0);
    if (synced_ != nullptr) synced_->EndInlineSync();
  }

  bool announced() const { return announced_ != nullptr; }
  // Writes and syncs the log, unless another thread's sync covers `position` first. The caller must
  // hold no lock of the store. It does nothing if no sync is announced.
  void Run(LogPosition position) {
    LogFront* log = std::exchange(announced_, nullptr);
    if (log != nullptr && log->SyncInline(position)) synced_ = log;
  }

 private:
  void Swap(InlineSync& other) {
    std::swap(announced_, other.announced_);
    std::swap(synced_, other.synced_);
  }

  LogFront* announced_ = nullptr;
  LogFront* synced_ = nullptr;
};

}  // namespace holdfast::aof
