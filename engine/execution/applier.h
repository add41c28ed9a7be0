// The Applier runs commands that were decided elsewhere, in order, each with a given time and seed.
// Two stores that apply the same sequence have the same data and give the same replies, whatever
// their clocks, budgets, policies and threads. No command is refused or deferred.
//
// The Execution owns it. Any thread that may wait for the cold tier can call it, one at a time.
#pragma once

#include <memory>
#include <mutex>
#include <span>
#include <string_view>

#include "engine/commands/spec/stamp.h"
#include "engine/execution/executor.h"
#include "engine/session/session.h"

namespace holdfast {

class Applier {
 public:
  explicit Applier(Execution& execution) : execution_(execution) {}
  Applier(const Applier&) = delete;
  Applier& operator=(const Applier&) = delete;

  // MULTI, what follows it and its EXEC are given one by one. An unknown command and a wrong number
  // of arguments are errors, as nobody may propose them. Returns the log position of what it did.
  uint64_t Apply(const commands::Stamp& stamp, std::span<const std::string_view> args,
                 ReplySink& reply);

 private:
  Execution& execution_;
  std::mutex mutex_;
  std::unique_ptr<Executor> executor_;  // made when it is first needed
  commands::Session session_;
};

}  // namespace holdfast
