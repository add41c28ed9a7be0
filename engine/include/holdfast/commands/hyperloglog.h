// Typed commands for HyperLogLog. Each function only builds a Command, which owns its arguments, so
// any thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// PFADD: Adds elements to a HyperLogLog, which estimates the number of distinct elements in 12 KB.
// Returns whether it changed.
// Returns true if the estimate may have changed.
inline Command<bool> PfAdd(Text key, const Texts& elements) {
  return {Words("PFADD", key, elements)};
}

// PFCOUNT: Returns the approximate number of distinct elements in the union of HyperLogLogs.
inline Command<int64_t> PfCount(const Texts& keys) { return {Words("PFCOUNT", keys)}; }

// PFMERGE: Merges several HyperLogLogs into one.
inline Command<void> PfMerge(Text destination, const Texts& sources) {
  return {Words("PFMERGE", destination, sources)};
}

}  // namespace holdfast::cmd
