// Applies commands that were decided elsewhere, in their order, each with the stamp that all who
// apply it are given: two stores that apply the same have the same data and give the same replies,
// whatever their clocks, budgets, policies and threads. Nothing is refused here, nor put off.
//
// Owned by the Execution. Any thread that may wait for the tier, one at a time.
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
