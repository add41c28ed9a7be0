// EVAL, EVALSHA, FCALL and their forms for scripts that only read.
#include "engine/commands/arguments.h"
#include "engine/commands/scripting/handlers.h"
#include "engine/commands/scripts.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

constexpr size_t kFirstKey = 3;
constexpr size_t kNameDigits = 40;

void Run(CommandContext& ctx, ScriptKind kind, bool read_only, std::string_view no_number) {
  const auto count = ParseInteger(ctx.args[2]);
  if (!count) return ctx.reply.Error(no_number);
  if (*count > static_cast<int64_t>(ctx.args.size() - kFirstKey))
    return ctx.reply.Error("ERR Number of keys can't be greater than number of args");
  if (*count < 0) return ctx.reply.Error("ERR Number of keys can't be negative");
  const std::span rest = ctx.args.subspan(kFirstKey);
  const auto keys = static_cast<size_t>(*count);
  ctx.scripts->Run({.script = ctx.args[1],
                    .kind = kind,
                    .read_only = read_only,
                    .keys = rest.first(keys),
                    .arguments = rest.subspan(keys),
                    .command = ctx.args},
                   ctx.reply);
}

void RunSource(CommandContext& ctx, bool read_only) {
  HF_CHECK(ctx.scripts != nullptr);
  Run(ctx, ScriptKind::kText, read_only, errors::kNotInteger);
}

void RunNamed(CommandContext& ctx, bool read_only) {
  HF_CHECK(ctx.scripts != nullptr);
  if (ctx.args[1].size() != kNameDigits) return ctx.reply.Error(kNoScriptText);
  Run(ctx, ScriptKind::kName, read_only, errors::kNotInteger);
}

void RunFunction(CommandContext& ctx, bool read_only) {
  HF_CHECK(ctx.scripts != nullptr);
  if (!ctx.scripts->HasFunction(ctx.args[1])) return ctx.reply.Error("ERR Function not found");
  Run(ctx, ScriptKind::kFunction, read_only, "ERR Bad number of keys provided");
}

}  // namespace

void Eval(CommandContext& ctx) { RunSource(ctx, false); }
void EvalReadOnly(CommandContext& ctx) { RunSource(ctx, true); }
void EvalSha(CommandContext& ctx) { RunNamed(ctx, false); }
void EvalShaReadOnly(CommandContext& ctx) { RunNamed(ctx, true); }
void FunctionCall(CommandContext& ctx) { RunFunction(ctx, false); }
void FunctionCallReadOnly(CommandContext& ctx) { RunFunction(ctx, true); }

}  // namespace holdfast::commands
