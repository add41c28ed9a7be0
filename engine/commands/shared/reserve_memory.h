// Reserves memory of the request budget (eviction/request_budget.h) for what a command has to hold
// at once. The executor reserves what a command's plan foresees. A handler calls these functions
// for a result whose size it learns only while it runs, before it changes anything.
//
// The reservation lasts until the reply has been written. Commands that were accepted elsewhere,
// such as those of a primary or of the log, are never refused.
#pragma once

#include <cstdint>
#include <string>

#include "engine/commands/context.h"

namespace holdfast::commands {

// The memory of a reply or a new collection that is made of so many items, which take `bytes`.
uint64_t BytesOfResult(const Session& session, uint64_t bytes, uint64_t items);

// Returns false if the budget lacks the bytes. They replace what the command has reserved before.
[[nodiscard]] bool TryReserve(const CommandContext& ctx, uint64_t bytes);
[[nodiscard]] bool TryReserveResult(const CommandContext& ctx, uint64_t bytes, uint64_t items);

// The reply to a command whose reservation has failed.
std::string OverBudgetText(const Session& session, const eviction::RequestBudget& budget);
void ReplyOverBudget(const CommandContext& ctx);

// The same as TryReserveResult, but it replies with the error.
[[nodiscard]] bool ReserveResult(const CommandContext& ctx, uint64_t bytes, uint64_t items);

}  // namespace holdfast::commands
