// The handlers and plans of the Bloom filter commands, which table.cc names. Each runs under the
// lock of its key, on the thread that executes the command. A handler replies with its errors.
#pragma once

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

// add.cc
void BfReserve(CommandContext& ctx);
void BfAdd(CommandContext& ctx);
void BfMadd(CommandContext& ctx);
void BfInsert(CommandContext& ctx);
void PlanBfAdd(PlanContext& plan);
void PlanBfInsert(PlanContext& plan);

// read.cc
void BfExists(CommandContext& ctx);
void BfMexists(CommandContext& ctx);
void BfCard(CommandContext& ctx);
void BfInfo(CommandContext& ctx);
void BfDebug(CommandContext& ctx);
void PlanBfExists(PlanContext& plan);
void PlanBfHeader(PlanContext& plan);

// transfer.cc
void BfScanDump(CommandContext& ctx);
void BfLoadChunk(CommandContext& ctx);
void PlanBfScanDump(PlanContext& plan);
void PlanBfLoadChunk(PlanContext& plan);

}  // namespace holdfast::commands
