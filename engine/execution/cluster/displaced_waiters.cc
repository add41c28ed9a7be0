#include "engine/execution/cluster/displaced_waiters.h"

#include <memory>
#include <mutex>
#include <vector>

#include "engine/commands/sharded_view.h"
#include "engine/core/core.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/cluster/command_reach.h"
#include "engine/execution/stages/deferred_command.h"

namespace holdfast {

WaiterFate FateOfWaiter(Core& core, const DeferredCommand& waiter) {
  const auto placement = core.map().placement();
  if (!commands::RefusesCrossSlot(core.config(), placement.get())) return WaiterFate::kStays;
  const CommandReach reach = ReachFinder(core).FindKeys(waiter.entry(), waiter.Args());
  if (reach.spans_slots) return WaiterFate::kSpansSlots;
  if (placement == nullptr || !reach.slot) return WaiterFate::kStays;
  const keyspace::ShardState state = placement->StateOfSlot(*reach.slot);
  if (state == keyspace::ShardState::kServed) return WaiterFate::kStays;
  return state == keyspace::ShardState::kSealed ? WaiterFate::kSealed : WaiterFate::kLeaves;
}

void CrossSlotWaiters::Check() {
  if (core_.role() == nullptr || !commands::RefusesCrossSlot(core_.config(), nullptr)) {
    checks_while_refusing_ = 0;
    return;
  }
  // A command that was admitted just before the change may block just after it.
  constexpr int kChecks = 10;
  if (checks_while_refusing_ == kChecks) return;
  ++checks_while_refusing_;
  std::vector<std::shared_ptr<commands::BlockedCommand>> waiters;
  core_.clients().ForEach([&waiters](commands::Session& session) {
    const std::lock_guard lock(session.shared.mutex);
    if (session.shared.awaiting != nullptr) waiters.push_back(session.shared.awaiting);
  });
  for (const std::shared_ptr<commands::BlockedCommand>& waiter : waiters) {
    const WaiterFate fate = FateOfWaiter(core_, static_cast<const DeferredCommand&>(*waiter));
    if (fate == WaiterFate::kSpansSlots) waiter->TryAgain();
  }
}

}  // namespace holdfast
