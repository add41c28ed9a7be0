// A parsed command on its way to execution, and the result of trying to execute it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/spec/command_table.h"
#include "engine/keyspace/keyspace.h"

namespace holdfast {

// The caller owns the arguments, and keeps them until the command has been executed.
struct PreparedCommand {
  std::span<const std::string_view> args;
  const commands::CommandEntry* entry = nullptr;  // It is null for an unknown command.
  keyspace::KeyHandle key;  // The key if `entry->one_key` is set, or the first key of a script.
};

enum class Outcome : uint8_t {
  kReplied,
  // The command has changed nothing and has no reply yet. `Session::wait` says when to execute it
  // again.
  kParked,
};

// The number of commands whose keys are prefetched together. It is enough to hide the latency of
// memory, and small enough for the first-level cache.
inline constexpr size_t kMaxPrefetchedCommands = 32;

}  // namespace holdfast
