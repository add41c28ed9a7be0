// PFDEBUG: what a sketch looks like inside. GETREG and TODENSE make it dense, as in Redis.
#include <fmt/core.h>

#include "engine/commands/arguments.h"
#include "engine/commands/hyperloglog/access.h"
#include "engine/commands/hyperloglog/handlers.h"

namespace holdfast::commands {

using memtable::Entry;

namespace {

// Its ranks; nothing after answering an error.
std::optional<Ranks> MakeDense(CommandContext& ctx, Entry* entry, std::string_view value) {
  Ranks ranks{};
  if (!RaiseRanks(value, ranks)) {
    ctx.reply.Error(kDamagedSketch);
    return std::nullopt;
  }
  if (FormOf(value) == SketchForm::kSparse)
    StoreSketch(ctx, ctx.keys[0], entry, DenseSketch(value, ranks));
  return ranks;
}

void ReplyRuns(CommandContext& ctx, std::string_view value) {
  if (FormOf(value) != SketchForm::kSparse)
    return ctx.reply.Error("ERR HLL encoding is not sparse");
  std::string text;
  for (size_t at = kSketchHeaderBytes; at < value.size();) {
    const RegisterRun run = RunAt(value, at);
    if (run.registers == 0) return ctx.reply.Error(kDamagedSketch);
    if (!text.empty()) text += ' ';
    if (run.rank != 0) {
      text += fmt::format("v:{},{}", run.rank, run.registers);
    } else {
      text += fmt::format("{}:{}", run.bytes == 1 ? 'z' : 'Z', run.registers);
    }
    at += run.bytes;
  }
  ctx.reply.BulkString(text);
}

}  // namespace

void PfDebug(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Error("ERR The specified key does not exist");
  Entry::Scratch scratch;
  const std::string_view value = SketchOf(ctx, *entry, scratch);
  if (value.empty()) return;
  const bool sparse = FormOf(value) == SketchForm::kSparse;
  const std::string_view subcommand = ctx.args[1];
  if (IsToken(subcommand, "getreg")) {
    const auto ranks = MakeDense(ctx, entry, value);
    if (!ranks) return;
    ctx.reply.Array(ranks->size());
    for (const uint8_t rank : *ranks) ctx.reply.Integer(rank);
  } else if (IsToken(subcommand, "decode")) {
    ReplyRuns(ctx, value);
  } else if (IsToken(subcommand, "encoding")) {
    ctx.reply.SimpleString(sparse ? "sparse" : "dense");
  } else if (IsToken(subcommand, "todense")) {
    if (MakeDense(ctx, entry, value)) ctx.reply.Integer(sparse ? 1 : 0);
  } else {
    ctx.reply.Error(fmt::format("ERR Unknown PFDEBUG subcommand '{}'", UntilNul(subcommand)));
  }
}

}  // namespace holdfast::commands
