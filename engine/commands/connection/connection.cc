// Connection commands: how a session begins, what it works on, how it ends.
#include <fmt/core.h>

#include <optional>

#include "engine/acl/sessions.h"
#include "engine/commands/arguments.h"
#include "engine/commands/cluster/node_info.h"
#include "engine/commands/connection/handlers.h"
#include "engine/commands/module/handlers.h"
#include "engine/commands/pubsub/handlers.h"
#include "engine/commands/sharded_view.h"
#include "engine/commands/spec/version.h"
#include "engine/commands/transaction/handlers.h"
#include "engine/config/config.h"
#include "engine/session/client_state.h"
#include "engine/session/clients.h"

namespace holdfast::commands {
namespace {

// False after the error.
bool LogIn(CommandContext& ctx, std::string_view user, std::string_view password) {
  acl::Users& users = *ctx.services.users;
  if (acl::LogIn(ctx.session, users, user, password)) return true;
  acl::NoteDenial(ctx.session, users, *ctx.services.config, *ctx.services.clock,
                  {.reason = acl::Denied::kAuthentication,
                   .place = ctx.InExec() ? acl::Place::kTransaction : acl::Place::kTopLevel,
                   .object = std::string(ctx.args[0]),
                   .user = std::string(user)});
  ctx.reply.Error("WRONGPASS invalid username-password pair or user is disabled.");
  return false;
}

struct HelloOptions {
  struct Login {
    std::string_view user;
    std::string_view password;
  };
  std::optional<Login> login;
  std::optional<std::string_view> client_name;
};

// All are read before anything is done; of several of a kind the last one counts. nullopt after the
// error.
std::optional<HelloOptions> ReadHelloOptions(CommandContext& ctx) {
  HelloOptions options;
  for (size_t i = 2; i < ctx.args.size(); ++i) {
    const size_t following = ctx.args.size() - 1 - i;
    if (IsToken(ctx.args[i], "auth") && following >= 2) {
      options.login = {ctx.args[i + 1], ctx.args[i + 2]};
      i += 2;
    } else if (IsToken(ctx.args[i], "setname") && following >= 1) {
      options.client_name = ctx.args[++i];
      if (IsClientWord(*options.client_name)) continue;
      ctx.reply.Error(kBadClientName);
      return std::nullopt;
    } else {
      ctx.reply.Error(fmt::format("ERR Syntax error in HELLO option '{}'", UntilNul(ctx.args[i])));
      return std::nullopt;
    }
  }
  return options;
}

// The protocol asked for, or the present one; nullopt after the error.
std::optional<int> HelloVersion(CommandContext& ctx) {
  if (ctx.args.size() < 2) return ctx.session.protocol;
  const auto version =
      IntegerArgument(ctx, 1, "ERR Protocol version is not an integer or out of range");
  if (!version) return std::nullopt;
  if (*version == 2 || *version == 3) return static_cast<int>(*version);
  ctx.reply.Error("NOPROTO unsupported protocol version");
  return std::nullopt;
}

void ReplyHello(CommandContext& ctx) {
  ctx.reply.Map(7);
  ctx.reply.BulkString("server");
  ctx.reply.BulkString("redis");
  ctx.reply.BulkString("version");
  ctx.reply.BulkString(ctx.services.config->Text("redis-version"));
  ctx.reply.BulkString("proto");
  ctx.reply.Integer(ctx.session.protocol);
  ctx.reply.BulkString("id");
  ctx.reply.Integer(static_cast<int64_t>(ctx.session.id));
  ctx.reply.BulkString("mode");
  ctx.reply.BulkString(IsOnPlainPort(ctx.session, *ctx.services.config) ? "standalone"
                                                                        : ServerMode(ctx.services));
  ctx.reply.BulkString("role");
  const ClusterNode* node = ctx.services.cluster;
  const bool is_master =
      node != nullptr ? node->Leader().is_self : ctx.services.config->Text("replicaof").empty();
  ctx.reply.BulkString(is_master ? "master" : "replica");
  ctx.reply.BulkString("modules");
  // Every connection gets this reply, so it leaves out the built-in modules of MODULE LIST.
  if (ctx.services.modules == nullptr) return ctx.reply.Array(0);
  ReplyModules(ctx, ctx.services.modules->List());
}

}  // namespace

void Ping(CommandContext& ctx) {
  if (ctx.args.size() > 2) return ReplyWrongArity(ctx);
  if (ctx.session.subscribed && ctx.session.protocol == 2) {
    // Its client reads messages: this looks like one.
    ctx.reply.Array(2);
    ctx.reply.BulkString("pong");
    return ctx.reply.BulkString(ctx.args.size() == 2 ? ctx.args[1] : std::string_view());
  }
  if (ctx.args.size() == 1) return ctx.reply.SimpleString("PONG");
  ctx.reply.BulkString(ctx.args[1]);
}

void Echo(CommandContext& ctx) { ctx.reply.BulkString(ctx.args[1]); }

void Select(CommandContext& ctx) {
  const auto database = DatabaseArgument(ctx, 1);
  if (!database) return;
  ctx.session.SetDatabase(*database);
  ctx.reply.Ok();
}

void Auth(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ctx.reply.Error(errors::kSyntax);
  const bool named = ctx.args.size() == 3;
  if (!named && !ctx.services.users->Default()->needs_password() &&
      !ctx.services.users->UsesOwnLogin()) {
    return ctx.reply.Error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  if (LogIn(ctx, named ? ctx.args[1] : acl::kDefaultUser, ctx.args.back())) ctx.reply.Ok();
}

void Hello(CommandContext& ctx) {
  const auto version = HelloVersion(ctx);
  if (!version) return;
  const auto options = ReadHelloOptions(ctx);
  if (!options) return;
  if (options->login && !LogIn(ctx, options->login->user, options->login->password)) return;
  if (!ctx.session.authenticated) {
    return ctx.reply.Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
  }
  if (options->client_name) SetClientName(ctx.session, *options->client_name);
  ctx.session.SetProtocol(*version);
  ReplyHello(ctx);
}

void Reset(CommandContext& ctx) {
  Session& session = ctx.session;
  EndTransaction(session);
  ForgetWatches(session, *ctx.services.keyspace, ctx.locks);
  ctx.services.clients->StopMonitor(session);
  ctx.services.clients->EndTracking(session);
  UnsubscribeFromAll(session);
  session.SetDatabase(0);
  session.SetProtocol(2);
  session.reply_mode = ReplyMode::kOn;
  session.consistency.reset();
  if (session.user != nullptr) acl::Begin(session, *ctx.services.users);
  session.shared.no_touch.store(false, std::memory_order_relaxed);
  SetClientName(session, {});
  ctx.reply.SimpleString("RESET");
}

void Quit(CommandContext& ctx) {
  ctx.session.close_after_reply = true;
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
