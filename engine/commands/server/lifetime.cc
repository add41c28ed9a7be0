// The life of the store: BGREWRITEAOF, BGSAVE, SAVE, LASTSAVE, SHUTDOWN, and TIME.
#include "engine/commands/arguments.h"
#include "engine/commands/persistence.h"
#include "engine/commands/replication.h"
#include "engine/commands/scripts.h"
#include "engine/commands/server/handlers.h"
#include "engine/session/shutdown_receiver.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

struct ShutdownOptions {
  ShutdownRequest request;
  bool abort = false;
};

bool ParseShutdown(CommandContext& ctx, ShutdownOptions& options) {
  ShutdownRequest& request = options.request;
  bool valid = true;
  for (const std::string_view option : ctx.args.subspan(1)) {
    if (IsToken(option, "nosave")) {
      request.nosave = true;
    } else if (IsToken(option, "save")) {
      request.save = true;
    } else if (IsToken(option, "now")) {
      request.now = true;
    } else if (IsToken(option, "force")) {
      request.force = true;
    } else if (IsToken(option, "abort")) {
      options.abort = true;
    } else {
      valid = false;
    }
  }
  const bool any = request.nosave || request.save || request.now || request.force;
  valid &= !(request.nosave && request.save) && !(options.abort && any);
  if (!valid) ctx.reply.Error(errors::kSyntax);
  return valid;
}

// Returns true if the client came through the listener of an embedded store. Then the store is not
// touched, because the host program may decide to keep running.
bool LeftToHostProgram(CommandContext& ctx) {
  auto* receiver = dynamic_cast<ShutdownReceiver*>(ctx.session.connection);
  if (receiver == nullptr) return false;
  const ShutdownReceiver::Answer answer = receiver->ReceiveShutdown();
  if (answer == ShutdownReceiver::Answer::kPassedOn) ctx.session.close_after_reply = true;
  if (answer == ShutdownReceiver::Answer::kRefused)
    ctx.reply.Error(
        "ERR SHUTDOWN is refused: the store is embedded in a program that has not enabled it");
  return answer != ShutdownReceiver::Answer::kNotEmbedded;
}

bool LacksLinkToPrimary(const Services& services) {
  if (services.cluster != nullptr || services.replication == nullptr) return false;
  const LinkFigures link = services.replication->Figures().link;
  return link.primary && link.state != LinkState::kStreaming;
}

}  // namespace

void BgRewriteAof(CommandContext& ctx) {
  const auto started = ctx.services.persistence->StartRewrite();
  if (!started) return ctx.reply.Error(started.error().message);
  ctx.reply.SimpleString(*started);
}

void BgSave(CommandContext& ctx) {
  const bool schedule = ctx.args.size() == 2 && IsToken(ctx.args[1], "schedule");
  if (ctx.args.size() > 1 && !schedule) return ctx.reply.Error(errors::kSyntax);
  const auto started = ctx.services.persistence->StartSave(schedule);
  if (!started) return ctx.reply.Error(started.error().message);
  ctx.reply.SimpleString(*started);
}

// Traffic goes on meanwhile, that of other clients: only this one waits.
void Save(CommandContext& ctx) {
  if (!ctx.may_wait) {
    ctx.must_wait = true;
    return;
  }
  const Status saved = ctx.services.persistence->Save();
  if (!saved) return ctx.reply.Error(saved.error().message);
  ctx.reply.Ok();
}

// It may take as long as the disk needs for all of the data: others are served meanwhile.
void Backup(CommandContext& ctx) {
  static constexpr std::string_view kHelp[] = {
      "TO <directory> [STALE] [PARTIAL] [GROUP]",
      "    Take a snapshot and copy it to <directory>, which is an absolute path on the server.",
      "    The directory must be new or empty, or hold an earlier backup of this data set.",
      ("    With STALE, a replica or a node of a cluster makes the backup even if it may lack "
       "acknowledged writes."),
      ("    With PARTIAL, the backup is made even if keys are damaged. It never replaces a whole "
       "one."),
      "    With GROUP, a node of a sharded cluster backs up the keys of its own group.",
  };
  if (ctx.args.size() == 2 && IsToken(ctx.args[1], "help")) return ReplyHelp(ctx, kHelp);
  size_t words = 3;
  const auto take = [&](std::string_view option) {
    const bool is_next = words < ctx.args.size() && IsToken(ctx.args[words], option);
    if (is_next) ++words;
    return is_next;
  };
  const bool stale = take("stale");
  const bool partial = take("partial");
  take("group");  // The gates of a cluster have acted on GROUP and STALE already.
  if (words != ctx.args.size() || !IsToken(ctx.args[1], "to"))
    return ctx.reply.Error("ERR syntax error. Use BACKUP TO <directory>, or try BACKUP HELP.");
  if (!stale && LacksLinkToPrimary(ctx.services)) {
    return ctx.reply.Error(
        "NOMASTERLINK This replica has no link to its primary, so its data may be old. Back up the "
        "primary, or wait for the link. To keep this data anyway, run BACKUP TO <directory> STALE "
        "with a new directory.");
  }
  if (!ctx.may_wait) {
    ctx.must_wait = true;
    return;
  }
  const Status made = ctx.services.persistence->BackUp(ctx.args[2], partial);
  if (!made) return ctx.reply.Error(made.error().message);
  ctx.reply.Ok();
}

void Compact(CommandContext& ctx) {
  if (!ctx.may_wait) {
    ctx.must_wait = true;
    return;
  }
  const Status compacted = ctx.services.persistence->Compact();
  if (!compacted) return ctx.reply.Error(compacted.error().message);
  ctx.reply.Ok();
}

void LastSave(CommandContext& ctx) {
  ctx.reply.Integer(ctx.services.persistence->LastSaveMs() / 1000);
}

// There is no reply: the connection closes when the store stops. Others are served while it saves.
void Shutdown(CommandContext& ctx) {
  ShutdownOptions options;
  if (!ParseShutdown(ctx, options)) return;
  if (options.abort) {
    if (!ctx.services.persistence->AbortShutdown())
      return ctx.reply.Error("ERR No shutdown in progress.");
    return ctx.reply.Ok();
  }
  if (!options.request.nosave && ctx.services.script_control->Busy())
    return ctx.reply.Error(ctx.services.script_control->BusyText());
  if (LeftToHostProgram(ctx)) return;
  ctx.session.asked_to_stop = true;
  if (!ctx.may_wait && ctx.services.persistence->ShutdownSaves(options.request)) {
    ctx.must_wait = true;
    return;
  }
  if (!ctx.services.persistence->RequestShutdown(options.request))
    ctx.reply.Error("ERR Errors trying to SHUTDOWN. Check logs.");
}

// A script sees one time from its beginning to its end, and who applies what others do theirs.
void Time(CommandContext& ctx) {
  int64_t now_us = ctx.session.script_us;
  if (now_us == 0) now_us = ctx.services.clock->NowUs();
  if (ctx.session.is_applier) now_us = ctx.now_ms * 1000;
  if (ctx.session.in_script) ctx.session.script_us = now_us;
  ctx.reply.Array(2);
  ctx.reply.BulkString(IntegerText(now_us / 1'000'000).view());
  ctx.reply.BulkString(IntegerText(now_us % 1'000'000).view());
}

}  // namespace holdfast::commands
