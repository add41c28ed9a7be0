// Runs a few calls that mostly wait for the disk on several threads, so that their waits overlap.
//
// Any thread may call it. If no thread can be started, the caller makes all calls itself.
#pragma once

#include <cstddef>
#include <functional>

#include "holdfast/result.h"

namespace holdfast {

// So many syncs or removals of files run at once. More gain nothing.
inline constexpr size_t kParallelFileCalls = 4;

// Calls `work` once for each number below `count`, on at most `threads` threads including the
// caller's. It returns when all calls have ended. After an error, no further call begins, and the
// result is the error of the lowest number that has failed.
Status ForEachInParallel(size_t count, size_t threads, const std::function<Status(size_t)>& work);

}  // namespace holdfast
