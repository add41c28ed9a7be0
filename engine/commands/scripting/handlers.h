// Handlers of the scripting family.
#pragma once

#include "engine/commands/context.h"

namespace holdfast::commands {

void Eval(CommandContext& ctx);
void EvalReadOnly(CommandContext& ctx);
void EvalSha(CommandContext& ctx);
void EvalShaReadOnly(CommandContext& ctx);
void FunctionCall(CommandContext& ctx);
void FunctionCallReadOnly(CommandContext& ctx);
void FunctionDelete(CommandContext& ctx);
void FunctionDump(CommandContext& ctx);
void FunctionFlush(CommandContext& ctx);
void FunctionHelp(CommandContext& ctx);
void FunctionKill(CommandContext& ctx);
void FunctionList(CommandContext& ctx);
void FunctionLoad(CommandContext& ctx);
void FunctionRestore(CommandContext& ctx);
void FunctionStats(CommandContext& ctx);
void ScriptDebug(CommandContext& ctx);
void ScriptExists(CommandContext& ctx);
void ScriptFlush(CommandContext& ctx);
void ScriptHelp(CommandContext& ctx);
void ScriptKill(CommandContext& ctx);
void ScriptLoad(CommandContext& ctx);
void ScriptShow(CommandContext& ctx);

}  // namespace holdfast::commands
