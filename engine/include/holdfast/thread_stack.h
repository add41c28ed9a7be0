// The stack of the calling thread: how much of it is left, and how to get more. Its size depends on
// `ulimit -s` and on the program that embeds the store. Any thread may call these functions. They
// are implemented in aof/.
#pragma once

#include <cstddef>
#include <functional>

#include "holdfast/result.h"

namespace holdfast {

inline constexpr size_t kLargeStackBytes = size_t{8} << 20;

// Returns 0 if the bounds are unknown, for example on the stack of a fiber.
size_t StackBytesLeft();

// Runs `work` on a new thread with a stack of kLargeStackBytes and waits for it. `work` must not
// throw. Fails if the system cannot start a thread.
Status RunOnLargeStack(std::function<void()> work);

// Gives all threads that start from now on at least kLargeStackBytes. This changes a default of the
// whole process, so only a program's main() calls it.
void UseLargeStacksByDefault();

}  // namespace holdfast
