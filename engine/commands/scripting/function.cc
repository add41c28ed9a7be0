// FUNCTION: the libraries that are kept, and the function that runs.
#include <algorithm>
#include <optional>

#include "engine/commands/arguments.h"
#include "engine/commands/functions.h"
#include "engine/commands/scripting/handlers.h"
#include "engine/commands/scripts.h"
#include "engine/commands/sharded_view.h"
#include "engine/script/library.h"
#include "engine/support/printable.h"
#include "holdfast/glob.h"
#include "memtable/rdb/payload.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kEngine = "LUA";

Functions::Patience PatienceWith(const CommandContext& ctx) {
  const bool decided = ctx.access.replaying() || ctx.session.is_applier;
  return decided ? Functions::Patience::kEndless : Functions::Patience::kOfClients;
}

// A cluster client sends each change of functions to every master, and the root gets all copies.
bool ToleratesRepeats(const CommandContext& ctx) {
  return !ctx.access.replaying() && !ctx.session.is_applier &&
         ShardedPlacement(ctx.services) != nullptr &&
         !SeesOneStore(ctx.session, *ctx.services.config);
}

// Returns the name of the library that has exactly this code.
std::optional<std::string> LibraryWithCode(const CommandContext& ctx, std::string_view code) {
  for (const auto& library : ctx.services.functions->List()) {
    if (library->code == code) return library->name;
  }
  return std::nullopt;
}

struct ListOptions {
  bool with_code = false;
  std::optional<std::string_view> pattern;
};

// Nothing, after an error.
std::optional<ListOptions> ParseList(CommandContext& ctx) {
  ListOptions options;
  for (size_t i = 2; i < ctx.args.size(); ++i) {
    if (!options.with_code && IsToken(ctx.args[i], "withcode")) {
      options.with_code = true;
    } else if (!options.pattern && IsToken(ctx.args[i], "libraryname")) {
      if (i + 1 == ctx.args.size()) {
        ctx.reply.Error("ERR library name argument was not given");
        return std::nullopt;
      }
      options.pattern = ctx.args[++i];
    } else {
      ctx.reply.Error("ERR Unknown argument " + CopyWithoutBreaks(UntilNul(ctx.args[i])));
      return std::nullopt;
    }
  }
  return options;
}

void ReplyFunction(ReplySink& reply, const script::Function& function) {
  reply.Map(3);
  reply.BulkString("name");
  reply.BulkString(function.name);
  reply.BulkString("description");
  function.description ? reply.BulkString(*function.description) : reply.Null();
  reply.BulkString("flags");
  size_t flags = 0;
  for (const script::FlagName& known : script::kFlagNames)
    flags += (function.flags & known.flag) != 0 ? 1 : 0;
  reply.Set(flags);
  for (const script::FlagName& known : script::kFlagNames)
    if ((function.flags & known.flag) != 0) reply.SimpleString(known.name);
}

void ReplyLibrary(ReplySink& reply, const script::Library& library, bool with_code) {
  reply.Map(with_code ? 4 : 3);
  reply.BulkString("library_name");
  reply.BulkString(library.name);
  reply.BulkString("engine");
  reply.BulkString(kEngine);
  reply.BulkString("functions");
  reply.Array(library.functions.size());
  for (const script::Function& function : library.functions) ReplyFunction(reply, function);
  if (!with_code) return;
  reply.BulkString("library_code");
  reply.BulkString(library.code);
}

void ReplyOutcome(CommandContext& ctx, const std::expected<void, std::string>& outcome) {
  if (!outcome) return ctx.reply.Error(outcome.error());
  ctx.changed = true;
  ctx.reply.Ok();
}

// Nothing, after an error.
std::optional<Functions::Policy> ParsePolicy(CommandContext& ctx) {
  if (ctx.args.size() == 3 || IsToken(ctx.args[3], "append")) return Functions::Policy::kAppend;
  if (IsToken(ctx.args[3], "replace")) return Functions::Policy::kReplace;
  if (IsToken(ctx.args[3], "flush")) return Functions::Policy::kFlush;
  ctx.reply.Error(
      "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  return std::nullopt;
}

}  // namespace

void FunctionLoad(CommandContext& ctx) {
  const std::span options = ctx.args.subspan(2, ctx.args.size() - 3);
  for (const std::string_view option : options) {
    if (!IsToken(option, "replace"))
      return ctx.reply.Error("ERR Unknown option given: " + std::string(UntilNul(option)));
  }
  if (options.empty() && ToleratesRepeats(ctx)) {
    if (const auto name = LibraryWithCode(ctx, ctx.args.back())) return ctx.reply.BulkString(*name);
  }
  const auto loaded =
      ctx.services.functions->Load(ctx.args.back(), !options.empty(), PatienceWith(ctx));
  if (!loaded) return ctx.reply.Error(loaded.error());
  ctx.changed = true;
  ctx.reply.BulkString(*loaded);
}

void FunctionDelete(CommandContext& ctx) {
  if (!ctx.services.functions->Delete(ctx.args[2]))
    return ToleratesRepeats(ctx) ? ctx.reply.Ok() : ctx.reply.Error("ERR Library not found");
  ctx.changed = true;
  ctx.reply.Ok();
}

void FunctionFlush(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  if (ctx.args.size() == 3 && !IsToken(ctx.args[2], "sync") && !IsToken(ctx.args[2], "async"))
    return ctx.reply.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  ctx.services.functions->Flush();
  ctx.changed = true;
  ctx.reply.Ok();
}

void FunctionList(CommandContext& ctx) {
  const std::optional<ListOptions> options = ParseList(ctx);
  if (!options) return;
  FunctionLibraries listed = ctx.services.functions->List();
  if (options->pattern) {
    std::erase_if(listed, [&](const auto& library) {
      return !GlobMatch(*options->pattern, library->name, GlobCase::kIgnore);
    });
  }
  ctx.reply.Array(listed.size());
  for (const auto& library : listed) ReplyLibrary(ctx.reply, *library, options->with_code);
}

void FunctionDump(CommandContext& ctx) {
  std::vector<std::string_view> codes;
  const FunctionLibraries libraries = ctx.services.functions->List();
  for (const auto& library : libraries) codes.push_back(library->code);
  ctx.reply.BulkString(memtable::EncodeLibraries(codes));
}

void FunctionRestore(CommandContext& ctx) {
  if (ctx.args.size() > 4) return ReplySubcommandSyntax(ctx);
  const std::optional<Functions::Policy> policy = ParsePolicy(ctx);
  if (!policy) return;
  const auto codes = memtable::DecodeLibraries(ctx.args[2]);
  if (!codes) {
    const bool is_whole = codes.error().code != ErrorCode::kCorruption;
    return ctx.reply.Error(is_whole ? "ERR " + codes.error().message
                                    : "ERR DUMP payload version or checksum are wrong");
  }
  const auto is_loaded = [&ctx](const std::string& code) {
    return LibraryWithCode(ctx, code).has_value();
  };
  if (*policy == Functions::Policy::kAppend && ToleratesRepeats(ctx) &&
      std::ranges::all_of(*codes, is_loaded))
    return ctx.reply.Ok();
  ReplyOutcome(ctx, ctx.services.functions->Restore(*codes, *policy, PatienceWith(ctx)));
}

void FunctionKill(CommandContext& ctx) {
  const std::string_view refusal = ctx.services.script_control->Kill(true);
  refusal.empty() ? ctx.reply.Ok() : ctx.reply.Error(refusal);
}

void FunctionStats(CommandContext& ctx) {
  const std::optional<BusyScript> busy = ctx.services.script_control->WhatIsBusy();
  if (busy && !busy->is_function) return ctx.reply.Error(ctx.services.script_control->BusyText());
  ctx.reply.Map(2);
  ctx.reply.BulkString("running_script");
  if (busy) {
    ctx.reply.Map(3);
    ctx.reply.BulkString("name");
    ctx.reply.BulkString(busy->name);
    ctx.reply.BulkString("command");
    ctx.reply.Array(busy->command.size());
    for (const std::string& argument : busy->command) ctx.reply.BulkString(argument);
    ctx.reply.BulkString("duration_ms");
    ctx.reply.Integer(busy->elapsed_ms);
  } else {
    ctx.reply.Null();
  }
  const FunctionCounts counts = ctx.services.functions->Counts();
  ctx.reply.BulkString("engines");
  ctx.reply.Map(1);
  ctx.reply.BulkString(kEngine);
  ctx.reply.Map(2);
  ctx.reply.BulkString("libraries_count");
  ctx.reply.Integer(static_cast<int64_t>(counts.libraries));
  ctx.reply.BulkString("functions_count");
  ctx.reply.Integer(static_cast<int64_t>(counts.functions));
}

void FunctionHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "DELETE <library>",
      "    Delete a library and its functions.",
      "DUMP",
      "    Return all libraries as one payload for RESTORE.",
      "FLUSH [ASYNC|SYNC]",
      "    Delete all libraries.",
      "KILL",
      "    Stop the running function, unless it has already written data.",
      "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
      "    List the libraries and their functions. WITHCODE includes the source code.",
      "LOAD [REPLACE] <code>",
      "    Load a library and return its name.",
      "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
      "    Restore the libraries in a payload. APPEND adds them, REPLACE also overwrites libraries",
      "    with the same names, and FLUSH deletes all existing libraries first.",
      "STATS",
      "    Return the function that is running too long, if any, and the number of functions."};
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
