// The handlers of the string family; table.cc names them. Each runs under the locks of its keys, on
// the thread that executes the command, and answers errors through the context's sink.
#pragma once

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

// read.cc
void Get(CommandContext& ctx);
void GetRange(CommandContext& ctx);  // SUBSTR too
void MGet(CommandContext& ctx);
void StrLen(CommandContext& ctx);
void PlanGetRange(PlanContext& plan);

// write.cc
void Append(CommandContext& ctx);
void GetDel(CommandContext& ctx);
void GetSet(CommandContext& ctx);
void MSet(CommandContext& ctx);
void MSetNx(CommandContext& ctx);
void SetRange(CommandContext& ctx);
void PlanAppend(PlanContext& plan);
void PlanSetRange(PlanContext& plan);

// set.cc
void GetEx(CommandContext& ctx);
void MSetEx(CommandContext& ctx);
void PSetEx(CommandContext& ctx);
void Set(CommandContext& ctx);
void SetEx(CommandContext& ctx);
void SetNx(CommandContext& ctx);
Need NeedOfMSetEx(std::span<const std::string_view> args);
Need NeedOfSet(std::span<const std::string_view> args);
// KeySpecFlag bits: GET and the comparisons read the old value. Otherwise the key is overwritten.
uint16_t KeyUseOfSet(std::span<const std::string_view> args);

// counter.cc
void Decr(CommandContext& ctx);
void DecrBy(CommandContext& ctx);
void Incr(CommandContext& ctx);
void IncrBy(CommandContext& ctx);
void IncrByFloat(CommandContext& ctx);

// bounded_counter.cc
void IncrEx(CommandContext& ctx);

// compare_and_delete.cc
void DelEx(CommandContext& ctx);
void DelIfEq(CommandContext& ctx);
void GetDigest(CommandContext& ctx);
Need NeedOfDelEx(std::span<const std::string_view> args);
uint16_t KeyUseOfDelEx(std::span<const std::string_view> args);

// lcs.cc
void Lcs(CommandContext& ctx);

}  // namespace holdfast::commands
