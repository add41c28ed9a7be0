// DEBUG, for tests: behind enable-debug-command.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <thread>

#include "engine/commands/arguments.h"
#include "engine/commands/persistence.h"
#include "engine/commands/scripts.h"
#include "engine/commands/server/handlers.h"
#include "engine/commands/shared/digest.h"
#include "engine/commands/shared/tier_error.h"
#include "engine/commands/shared/value_names.h"
#include "engine/commands/string/access.h"
#include "engine/config/config.h"
#include "engine/config/value_text.h"
#include "engine/session/client_state.h"
#include "engine/support/printable.h"
#include "memtable/rdb/payload.h"

namespace holdfast::commands {
namespace {

bool Permitted(const CommandContext& ctx) {
  switch (ctx.services.config->Enum<config::Permission>("enable-debug-command")) {
    case config::Permission::kYes:
      return true;
    case config::Permission::kLocal:
      return IsLocal(ctx.session);
    case config::Permission::kNo:
      return false;
  }
  return false;
}

void DebugSleep(CommandContext& ctx) {
  const double seconds = LeadingDouble(ctx.args[2]);
  if (seconds > 0) std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
  ctx.reply.Ok();
}

void DebugSetActiveExpire(CommandContext& ctx) {
  const bool on = std::atoi(std::string(ctx.args[2]).c_str()) != 0;
  if (ctx.services.active_expire != nullptr)
    ctx.services.active_expire->store(on, std::memory_order_relaxed);
  ctx.reply.Ok();
}

void DebugSetDisableDenyScripts(CommandContext& ctx) {
  const bool on = std::atoi(std::string(ctx.args[2]).c_str()) != 0;
  if (ctx.services.script_control != nullptr) ctx.services.script_control->AllowDenied(on);
  ctx.reply.Ok();
}

void DebugDigest(CommandContext& ctx) {
  if (!ctx.may_wait && ctx.services.keyspace->cold_store() != nullptr) {
    ctx.must_wait = true;
    return;
  }
  const auto digest =
      DatasetDigest(*ctx.services.host, *ctx.services.keyspace, ctx.locks, ctx.access.due_ms());
  if (!digest) return ReplyTierError(ctx, digest.error());
  ctx.reply.SimpleString(BytesInHex(*digest));
}

void DebugDigestValue(CommandContext& ctx) {
  ctx.reply.Array(ctx.args.size() - 2);
  for (const std::string_view name : ctx.args.subspan(2)) {
    const keyspace::KeyHandle key = ctx.services.keyspace->Handle(ctx.session.database, name);
    Digest digest{};
    ctx.locks.With(*key.shard, [&](keyspace::Shard&) {
      if (const memtable::Entry* entry = ctx.access.Peek(key))
        digest = ValueDigest(*ctx.services.host, *entry, ctx.access.due_ms());
    });
    ctx.reply.SimpleString(BytesInHex(digest));
  }
}

// Bytes of the value in Redis's dump format, without the type before it and the footer behind it.
size_t SerializedLength(const CommandContext& ctx, const memtable::Entry& entry) {
  constexpr size_t kTypeAndFooterBytes = 1 + 2 + 8;
  if (IsModuleType(entry.type())) {
    const auto payload =
        memtable::EncodeModulePayload(entry.type(), memtable::CollectionView(&entry));
    return payload ? payload->size() - kTypeAndFooterBytes : 0;
  }
  return memtable::EncodePayload(entry, ctx.access.keyspace().seed()).size() - kTypeAndFooterBytes;
}

void DebugObject(CommandContext& ctx) {
  const keyspace::KeyHandle key = ctx.services.keyspace->Handle(ctx.session.database, ctx.args[2]);
  std::string text;
  ctx.locks.With(*key.shard, [&](keyspace::Shard&) {
    const memtable::Entry* entry = ctx.access.PeekEvenIfExpired(key);
    if (entry == nullptr) return;
    text = fmt::format(
        "Value at:{} refcount:1 encoding:{} serializedlength:{} lru:{} lru_seconds_idle:{}",
        fmt::ptr(entry), EncodingName(*entry), SerializedLength(ctx, *entry),
        entry->eviction_state(), ctx.access.IdleSeconds(*entry).value_or(0));
  });
  if (text.empty()) return ctx.reply.Error(errors::kNoSuchKey);
  ctx.reply.SimpleString(text);
}

// What is on the disk is always complete, so that NOSAVE changes little: with a tier there is no
// checkpoint then.
void Reload(CommandContext& ctx, bool save) {
  if (ctx.InExec())
    return ctx.reply.Error("ERR DEBUG RELOAD and LOADAOF are not allowed inside a transaction");
  if (!ctx.may_wait && ctx.services.keyspace->cold_store() != nullptr) {
    ctx.must_wait = true;
    return;
  }
  const Status done = ctx.services.persistence->Reload(save);
  if (!done) return ctx.reply.Error(done.error().message);
  ctx.reply.Ok();
}

void DebugLoadAof(CommandContext& ctx) { Reload(ctx, false); }

void DebugReload(CommandContext& ctx) {
  bool save = true;
  for (const std::string_view option : ctx.args.subspan(2)) {
    if (IsToken(option, "nosave")) {
      save = false;
      continue;
    }
    if (IsToken(option, "merge") || IsToken(option, "noflush"))
      return ctx.reply.Error(
          "ERR DEBUG RELOAD always replaces the whole data set and cannot merge");
    return ctx.reply.Error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
  }
  Reload(ctx, save);
}

// Redis: from which length on an element of a list lies by itself. Ours lie as they fit.
void DebugPackedThreshold(CommandContext& ctx) {
  constexpr uint64_t kMost = (uint64_t{1} << 32) - (uint64_t{1} << 20);
  const auto bytes = config::ParseMemory(ctx.args[2]);
  if (bytes && *bytes <= kMost) return ctx.reply.Ok();
  ctx.reply.Error("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
}

// Redis: whether a client's buffer for replies shrinks. Ours has none of its own.
void DebugReplyBuffer(CommandContext& ctx) {
  if (!IsToken(ctx.args[2], "resizing") && !IsToken(ctx.args[2], "peak-reset-time"))
    return ctx.reply.Error(errors::kSyntax);
  ctx.reply.Ok();
}

// For tests: what comes next finds every key cold.
void DebugSpill(CommandContext& ctx) {
  if (ctx.InExec()) return ctx.reply.Error("ERR DEBUG SPILL is not allowed inside a transaction");
  if (!ctx.may_wait) {
    ctx.must_wait = true;
    return;
  }
  const Status spilled = ctx.services.persistence->SpillAll();
  if (!spilled) return ctx.reply.Error(spilled.error().message);
  ctx.reply.Ok();
}

// Ours are logged, and a value can be no longer than one that a client sends.
void DebugPopulate(CommandContext& ctx) {
  const auto count = PositiveArgument(ctx, 2);
  if (!count) return;
  const auto value_bytes = ctx.args.size() > 4 ? PositiveArgument(ctx, 4) : 0;
  if (!value_bytes || !LengthAllowed(ctx, 0, static_cast<uint64_t>(*value_bytes))) return;
  if (ctx.InExec())
    return ctx.reply.Error("ERR DEBUG POPULATE is not allowed inside a transaction");
  if (!ctx.may_wait) {
    ctx.must_wait = true;
    return;
  }
  const Result<uint64_t> position =
      ctx.services.populate({.database = ctx.session.database,
                             .count = *count,
                             .prefix = ctx.args.size() > 3 ? UntilNul(ctx.args[3]) : "key",
                             .value_bytes = static_cast<uint64_t>(*value_bytes)});
  if (!position) return ctx.reply.Error(position.error().message);
  ctx.session.log_position = std::max(ctx.session.log_position, *position);
  ctx.session.written_position = std::max(ctx.session.written_position, *position);
  ctx.reply.Ok();
}

// For tests: what a command does must follow from contents, arguments, time and seed alone.
void DebugApply(CommandContext& ctx) {
  const auto now_ms = PositiveArgument(ctx, 2);
  if (!now_ms) return;
  const auto seed = IntegerArgument(ctx, 3);
  if (!seed) return;
  if (ctx.InExec()) return ctx.reply.Error("ERR DEBUG APPLY is not allowed inside a transaction");
  if (ctx.args.size() > 5 && IsToken(ctx.args[4], "debug") && IsToken(ctx.args[5], "apply"))
    return ctx.reply.Error("ERR DEBUG APPLY cannot be nested");
  if (!ctx.may_wait) {
    ctx.must_wait = true;
    return;
  }
  const uint64_t position = ctx.services.apply(
      {.now_ms = *now_ms, .seed = static_cast<uint64_t>(*seed)}, ctx.args.subspan(4), ctx.reply);
  ctx.session.log_position = std::max(ctx.session.log_position, position);
}

// For tests of clients: any error that a server may answer.
void DebugError(CommandContext& ctx) { ctx.reply.Error(CopyWithoutBreaks(ctx.args[2])); }

void DebugHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "APPLY <unix-time-ms> <seed> <command> [<argument> ...]",
      "    Run a command with the given clock time and random seed.",
      "DIGEST",
      "    Return a hash of the whole data set. It matches redis-server's for the same data.",
      "DIGEST-VALUE <key> [<key> ...]",
      "    Return a hash of the value of each key.",
      "ERROR <text>",
      "    Reply with this error, for testing clients.",
      "LOADAOF",
      "    Discard the data in memory and reload it from the log, or from the cold tier on",
      "    demand.",
      "OBJECT <key>",
      "    Show how a value is stored.",
      "PAUSE-CRON <0|1>",
      "    Has no effect. Accepted for compatibility with Redis's tests.",
      "POPULATE <count> [<prefix>] [<size>]",
      "    Create <count> keys named <prefix>:<number> (default key:<number>), padded to <size> "
      "bytes.",
      "PROTOCOL <type>",
      "    Reply with the given type: string, integer, double, bignum, null, array, set, map, "
      "attrib,",
      "    push, verbatim, true or false.",
      "QUICKLIST-PACKED-THRESHOLD <size>",
      "    Has no effect. Accepted for compatibility with Redis's tests.",
      "RELOAD [NOSAVE]",
      "    Same as LOADAOF, but with a cold tier it first takes a checkpoint, unless NOSAVE",
      "    is given.",
      "REPLYBUFFER (RESIZING|PEAK-RESET-TIME) <value>",
      "    Has no effect. Accepted for compatibility with Redis's tests.",
      "SET-ACTIVE-EXPIRE <0|1>",
      "    Enable or disable the background deletion of expired keys.",
      "SET-DISABLE-DENY-SCRIPTS <0|1>",
      "    Allow or forbid calling CLIENT, similar commands and DEBUG PROTOCOL from scripts.",
      "SLEEP <seconds>",
      "    Block the connection's thread for the given time.",
      "SPILL",
      "    Move every key from memory to the cold tier.",
  };
  ReplyHelp(ctx, kLines);
}

struct Subcommand {
  std::string_view name;
  size_t least;  // arguments, with DEBUG and the name
  size_t most;
  Handler handler;
};

constexpr size_t kAny = SIZE_MAX;
constexpr Subcommand kSubcommands[] = {
    {"apply", 5, kAny, DebugApply},
    {"digest", 2, 2, DebugDigest},
    {"digest-value", 2, kAny, DebugDigestValue},
    {"error", 3, 3, DebugError},
    {"help", 2, 2, DebugHelp},
    {"loadaof", 2, 2, DebugLoadAof},
    {"object", 3, 3, DebugObject},
    {"pause-cron", 3, 3, [](CommandContext& ctx) { ctx.reply.Ok(); }},
    {"populate", 3, 5, DebugPopulate},
    {"protocol", 3, 3, DebugProtocol},
    {"quicklist-packed-threshold", 3, 3, DebugPackedThreshold},
    {"reload", 2, kAny, DebugReload},
    {"replybuffer", 4, 4, DebugReplyBuffer},
    {"set-active-expire", 3, 3, DebugSetActiveExpire},
    {"set-disable-deny-scripts", 3, 3, DebugSetDisableDenyScripts},
    {"sleep", 3, 3, DebugSleep},
    {"spill", 2, 2, DebugSpill},
};

}  // namespace

void Debug(CommandContext& ctx) {
  if (!Permitted(ctx)) {
    return ctx.reply.Error(
        "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", "
        "you "
        "can run it from a local connection, otherwise you need to set this option in the "
        "configuration file, and then restart the server.");
  }
  for (const Subcommand& subcommand : kSubcommands) {
    if (!IsToken(ctx.args[1], subcommand.name)) continue;
    if (ctx.args.size() < subcommand.least || ctx.args.size() > subcommand.most) break;
    return subcommand.handler(ctx);
  }
  ReplySubcommandSyntax(ctx);
}

void KeysOfDebug(std::span<const std::string_view> args, std::vector<OtherKey>& keys) {
  if (args.size() < 3 || !(IsToken(args[1], "object") || IsToken(args[1], "digest-value"))) return;
  for (size_t i = 2; i < args.size(); ++i) keys.push_back({.argument = i, .need = Need::kValue});
}

}  // namespace holdfast::commands
