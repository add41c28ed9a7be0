// ACL LOAD, SAVE and LOG.
#include <algorithm>
#include <climits>
#include <vector>

#include "engine/acl/user_file.h"
#include "engine/acl/users.h"
#include "engine/commands/acl/closing.h"
#include "engine/commands/acl/handlers.h"
#include "engine/commands/arguments.h"
#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kNoFile =
    "ERR This Redis instance is not configured to use an ACL file. You may want to specify users "
    "via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
    "configuration file set) in order to store users in the Redis configuration.";
constexpr std::string_view kNotSaved =
    "ERR There was an error trying to save the ACLs. Please check the server logs for more "
    "information";

bool HasFile(const CommandContext& ctx) {
  return ctx.services.file_system != nullptr && !ctx.services.config->Text("aclfile").empty();
}

std::string_view NameOf(acl::Denied reason) {
  switch (reason) {
    case acl::Denied::kCommand:
      return "command";
    case acl::Denied::kKey:
      return "key";
    case acl::Denied::kChannel:
      return "channel";
    case acl::Denied::kAuthentication:
      return "auth";
    case acl::Denied::kNothing:
      break;
  }
  return "unknown";
}

std::string_view NameOf(acl::Place place) {
  switch (place) {
    case acl::Place::kTopLevel:
      return "toplevel";
    case acl::Place::kTransaction:
      return "multi";
    case acl::Place::kScript:
      return "lua";
    case acl::Place::kModule:
      return "module";
  }
  return "unknown";
}

void ReplyDenial(ReplySink& reply, const acl::Denial& denial, UnixMs now_ms) {
  const auto text = [&reply](std::string_view name, std::string_view value) {
    reply.BulkString(name);
    reply.BulkString(value);
  };
  const auto number = [&reply](std::string_view name, int64_t value) {
    reply.BulkString(name);
    reply.Integer(value);
  };
  reply.Map(10);
  number("count", static_cast<int64_t>(denial.count));
  text("reason", NameOf(denial.reason));
  text("context", NameOf(denial.place));
  text("object", denial.object);
  text("username", denial.user);
  reply.BulkString("age-seconds");
  reply.Double(static_cast<double>(now_ms - denial.last_ms) / 1000);
  text("client-info", denial.client);
  number("entry-id", static_cast<int64_t>(denial.id));
  number("timestamp-created", denial.first_ms);
  number("timestamp-last-updated", denial.last_ms);
}

// Returns true if a client that could log in as `before` may be unable to log in as `now`.
bool RevokesLogin(const acl::User& before, const acl::User& now) {
  if (!now.enabled()) return true;
  if (!now.needs_password()) return false;
  if (!before.needs_password()) return true;
  const std::vector<std::string> kept = now.password_hashes();
  return std::ranges::any_of(before.password_hashes(), [&kept](const std::string& hash) {
    return std::ranges::find(kept, hash) == kept.end();
  });
}

}  // namespace

// Connections are closed if their user is gone or has lost one of their channels. Unlike in Redis
// 8, a plain LOAD also closes those whose login was revoked, which operators rely on.
void AclLoad(CommandContext& ctx) {
  if (!HasFile(ctx)) return ctx.reply.Error(kNoFile);
  acl::LoadMode mode = acl::LoadMode::kAll;
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  if (ctx.args.size() == 3) {
    if (IsToken(ctx.args[2], "merge")) {
      mode = acl::LoadMode::kMerge;
    } else if (IsToken(ctx.args[2], "replace")) {
      mode = acl::LoadMode::kReplace;
    } else {
      return ctx.reply.Error(errors::kSyntax);
    }
  }
  const std::vector<acl::Users::UserRef> before = ctx.services.users->All();
  const auto loaded = acl::LoadUsers(*ctx.services.users, *ctx.services.config,
                                     *ctx.services.file_system, mode, ctx.services.logger);
  if (!loaded) return ctx.reply.Error("ERR " + loaded.error());
  CloseSessions(ctx, [&](const Session& session, const std::string& user) {
    const acl::Users::UserRef now = ctx.services.users->Find(user);
    const auto old = std::ranges::lower_bound(before, user, {}, &acl::User::name);
    const bool was_there = old != before.end() && (*old)->name() == user;
    if (now == nullptr) return true;
    if (!was_there) return false;
    const bool checks_login = mode == acl::LoadMode::kAll && user != acl::kDefaultUser;
    return (checks_login && RevokesLogin(**old, *now)) || HearsForbidden(session, **old, *now);
  });
  ctx.reply.Ok();
}

void AclSave(CommandContext& ctx) {
  if (!HasFile(ctx)) return ctx.reply.Error(kNoFile);
  const auto saved = acl::SaveUsers(*ctx.services.users, *ctx.services.config,
                                    *ctx.services.file_system, ctx.services.logger);
  if (saved) return ctx.reply.Ok();
  if (ctx.services.logger != nullptr)
    ctx.services.logger->Write(LogLevel::kWarning, "ACL SAVE: " + saved.error());
  ctx.reply.Error(kNotSaved);
}

void AclLog(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  acl::DenialLog& log = ctx.services.users->denials();
  int64_t count = 10;
  if (ctx.args.size() == 3) {
    if (IsToken(ctx.args[2], "reset")) {
      log.Clear();
      return ctx.reply.Ok();
    }
    const auto given = IntegerArgument(ctx, 2);
    if (!given) return;
    count = std::max<int64_t>(0, *given);
  }
  const std::vector<acl::Denial> denials = log.Newest(static_cast<size_t>(count));
  const UnixMs now_ms = ctx.services.clock->NowMs();
  ctx.reply.Array(denials.size());
  for (const acl::Denial& denial : denials) ReplyDenial(ctx.reply, denial, now_ms);
}

}  // namespace holdfast::commands
