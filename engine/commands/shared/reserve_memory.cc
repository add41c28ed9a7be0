#include "engine/commands/shared/reserve_memory.h"

#include <fmt/core.h>

#include "engine/keyspace/keyspace.h"

namespace holdfast::commands {

// The items are usually held twice: as they were found, and in the reply or the new value. An
// embedded caller gets an object for each element, and an item has up to two elements.
uint64_t BytesOfResult(const Session& session, uint64_t bytes, uint64_t items) {
  constexpr uint64_t kBytesOfItem = 48;
  return 2 * bytes + items * (kBytesOfItem + (session.has_socket ? 0 : 2 * sizeof(Reply)));
}

bool TryReserve(const CommandContext& ctx, uint64_t bytes) {
  eviction::RequestBudget& budget = ctx.access.keyspace().requests();
  if (bytes <= budget.NegligibleBytes() || ctx.access.replaying() || ctx.session.is_applier)
    return true;
  return ctx.session.reserved.Raise(budget, bytes);
}

bool TryReserveResult(const CommandContext& ctx, uint64_t bytes, uint64_t items) {
  return TryReserve(ctx, BytesOfResult(ctx.session, bytes, items));
}

std::string OverBudgetText(const Session& session, const eviction::RequestBudget& budget) {
  constexpr uint64_t kMebibyte = 1 << 20;
  const uint64_t wanted = (session.reserved.wanted() + kMebibyte - 1) / kMebibyte;
  if (session.reserved.wanted() <= budget.limit()) {
    return fmt::format(
        "OOM command needs {} MB at once, but other commands are using the request budget of {} "
        "MB. Try again later.",
        wanted, budget.limit() / kMebibyte);
  }
  return fmt::format(
      "OOM command needs {} MB or more at once, but the request budget is {} MB. Use fewer keys or "
      "smaller ranges, as GETRANGE and the SCAN commands allow, or give the process more memory.",
      wanted, budget.limit() / kMebibyte);
}

void ReplyOverBudget(const CommandContext& ctx) {
  ctx.reply.Error(OverBudgetText(ctx.session, ctx.access.keyspace().requests()));
}

bool ReserveResult(const CommandContext& ctx, uint64_t bytes, uint64_t items) {
  if (TryReserveResult(ctx, bytes, items)) return true;
  ReplyOverBudget(ctx);
  return false;
}

}  // namespace holdfast::commands
