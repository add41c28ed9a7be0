// SCRIPT: the texts that are kept, and the script that runs.
#include "engine/commands/arguments.h"
#include "engine/commands/scripting/handlers.h"
#include "engine/commands/scripts.h"
#include "holdfast/check.h"

namespace holdfast::commands {

void ScriptLoad(CommandContext& ctx) {
  HF_CHECK(ctx.scripts != nullptr);
  ctx.scripts->Load(ctx.args[2], ctx.reply);
}

void ScriptExists(CommandContext& ctx) {
  HF_CHECK(ctx.scripts != nullptr);
  const std::span names = ctx.args.subspan(2);
  ctx.reply.Array(names.size());
  for (const std::string_view name : names) ctx.reply.Integer(ctx.scripts->Find(name) ? 1 : 0);
}

void ScriptShow(CommandContext& ctx) {
  HF_CHECK(ctx.scripts != nullptr);
  const auto text = ctx.scripts->Find(ctx.args[2]);
  text ? ctx.reply.BulkString(*text) : ctx.reply.Error("NOSCRIPT No matching script.");
}

void ScriptFlush(CommandContext& ctx) {
  HF_CHECK(ctx.scripts != nullptr);
  const bool known =
      ctx.args.size() == 2 ||
      (ctx.args.size() == 3 && (IsToken(ctx.args[2], "async") || IsToken(ctx.args[2], "sync")));
  if (!known) return ctx.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  ctx.scripts->Flush();
  ctx.reply.Ok();
}

void ScriptKill(CommandContext& ctx) {
  const std::string_view refusal = ctx.services.script_control->Kill(false);
  refusal.empty() ? ctx.reply.Ok() : ctx.reply.Error(refusal);
}

void ScriptDebug(CommandContext& ctx) {
  if (IsToken(ctx.args[2], "no")) return ctx.reply.Ok();
  if (!IsToken(ctx.args[2], "yes") && !IsToken(ctx.args[2], "sync"))
    return ctx.reply.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
  ctx.reply.Error("ERR the script debugger is not supported");
}

void ScriptHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "EXISTS <sha1> [<sha1> ...]",
      "    Check whether scripts with these SHA1 digests are in the script cache.",
      "FLUSH [ASYNC|SYNC]",
      "    Remove all scripts from the script cache.",
      "KILL",
      "    Stop the running script, unless it has already written data.",
      "LOAD <script>",
      "    Add a script to the cache for EVALSHA and return its SHA1 digest.",
      "SHOW <sha1>",
      "    Return the source code of a script in the script cache."};
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
