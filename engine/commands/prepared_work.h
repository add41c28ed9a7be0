// Lets a handler do milliseconds of work, such as changing a large collection or building a value
// from many items, without locks and on a thread that may block. The result is installed under the
// locks if its inputs have not changed meanwhile. Otherwise the work is repeated, and the last
// attempt runs under the locks.
//
// A handler calls NextStep where it would do the work, before it has changed, logged or replied
// anything. Each time it is told to return, it is run again. Transactions and the replay cannot
// release their locks, so they do all work in place.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "engine/commands/context.h"

namespace holdfast::commands {

// From one run of a handler to the next. Each kind is made and used by the same handler.
struct PreparedWork {
  PreparedWork() = default;
  PreparedWork(const PreparedWork&) = delete;
  PreparedWork& operator=(const PreparedWork&) = delete;
  virtual ~PreparedWork() = default;

  int tries = 0;
  // The next run is to be a step of its own: other clients cannot use its shards until it has
  // ended, but their threads are not blocked.
  bool needs_step = false;
  // The work has taken long. Its thread waits for a script that is in the way, because a parked
  // command would lose the work.
  bool waits_for_scripts = false;
};

enum class WorkStep : uint8_t {
  kHere,     // do it now
  kAside,    // prepare it, in what was begun: no lock is held any more; then return
  kDone,     // what was prepared can take its place
  kReturns,  // another thread will do it
};
// `stands` is asked of what the last run prepared; `begin`, under the locks, shares what the next
// one needs.
WorkStep NextStep(CommandContext& ctx, const std::function<bool(const PreparedWork&)>& stands,
                  const std::function<std::shared_ptr<PreparedWork>()>& begin);

}  // namespace holdfast::commands
