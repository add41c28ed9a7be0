// Repeats a sweep of the live tier for as long as a snapshot keeps it from deleting (N8).
//
// Any thread may call it, without a lock.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

#include "holdfast/result.h"

namespace holdfast::snapshot {

inline constexpr std::chrono::milliseconds kSnapshotHoldPause{2};

// It calls `go_on` before each further attempt, and returns that error or the sweep's result.
template <typename Sweep>
auto AfterSnapshot(const Sweep& sweep, const std::function<Status()>& go_on) -> decltype(sweep()) {
  while (true) {
    auto swept = sweep();
    if (swept || swept.error().code != ErrorCode::kBusy) return swept;
    std::this_thread::sleep_for(kSnapshotHoldPause);
    HF_TRY_STATUS(go_on());
  }
}

}  // namespace holdfast::snapshot
