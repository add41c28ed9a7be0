// A PlanContext holds the inputs of a command's plan (CommandSpec::plan).
//
// A plan runs before the handler, once for each key that holds a partly cold collection of the
// command's type. It asks `wants` for the pages that the handler is going to touch. It sends no
// reply, and wants nothing if the arguments are invalid. The number of arguments fits the arity.
//
// The plan of a command with kLargeResult is also run to measure that result, with a `wants` that
// is_measuring. The collection may then be wholly in memory.
//
// A plan that forgets a page causes a fault (memtable/tree/page_tree.h), not a wrong result. The
// context lives on the stack of one thread, which holds the lock of the key's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "holdfast/clock.h"
#include "holdfast/random.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::config {
class Config;
}

namespace holdfast::commands {

struct PlanContext {
  std::span<const std::string_view> args;
  size_t key_argument;  // The position of this key in `args`, or 0 if the handler has found it.
  memtable::PageWants& wants;
  memtable::CollectionView view;
  memtable::ValueType type;
  memtable::PageOrder order;
  UnixMs now_ms;
  UnixMs due_ms;   // Fields that expire up to this time are due. It is kNoExpiry during a start.
  bool replaying;  // The command comes from the log, from a primary or from a cluster's leader.
  // A copy of the generator that the handler is going to get. It is null if that is not known yet,
  // because the plan only reads ahead for a later command of a pipeline.
  SeededRandom* random;
  const config::Config& config;
  // A read whose handler can walk cold pages loads them only up to this size. See
  // engine/commands/shared/range_reply.h.
  uint64_t most_loaded_bytes = UINT64_MAX;
  // The same for a command whose handler can work in a window. Its plan sets `in_window` if it does
  // not ask for all that the handler needs. See engine/commands/shared/windows.h.
  uint64_t most_searched_bytes = UINT64_MAX;
  bool in_window = false;
};

}  // namespace holdfast::commands
