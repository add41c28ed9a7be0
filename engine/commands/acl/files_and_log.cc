// ACL LOAD, SAVE and LOG.
#include <algorithm>
#include <climits>
#include <vector>

#include "engine/acl/user_file.h"
#include "engine/acl/users.h"
#include "engine/commands/acl/closing.h"
#include "engine/commands/acl/handlers.h"
#include "engine/commands/arguments.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/shared_settings.h"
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

// A follower adds three arguments: the name of its file, and its text or why it cannot be read.
std::expected<acl::UserFile, std::string> FileToLoad(const CommandContext& ctx, bool is_forwarded) {
  const std::span<const std::string_view> sent = ctx.args.last(is_forwarded ? 3 : 0);
  if (is_forwarded ? sent[0].empty() : !HasFile(ctx)) return std::unexpected(std::string(kNoFile));
  if (is_forwarded && !sent[2].empty()) return std::unexpected("ERR " + std::string(sent[2]));
  if (is_forwarded) return acl::UserFile{std::string(sent[0]), std::string(sent[1])};
  auto text = acl::ReadUserFile(*ctx.services.config, *ctx.services.file_system);
  if (!text) return std::unexpected("ERR " + text.error());
  return acl::UserFile{ctx.services.config->Text("aclfile"), *std::move(text)};
}

}  // namespace

// Connections are closed if their user is gone or has lost one of their channels. Unlike in Redis
// 8, a plain LOAD also closes those whose login was revoked, which operators rely on.
void AclLoad(CommandContext& ctx) {
  SharedSettings* shared = ctx.services.settings;
  const bool is_forwarded = ctx.session.login == Login::kOnOtherNode && ctx.args.size() >= 5 &&
                            shared != nullptr && shared->level() >= kSharedSettingsLevel;
  const size_t arguments = ctx.args.size() - (is_forwarded ? 3 : 0);
  const auto file = FileToLoad(ctx, is_forwarded);
  if (!file && file.error() == kNoFile) return ctx.reply.Error(kNoFile);
  acl::LoadMode mode = acl::LoadMode::kAll;
  if (arguments > 3) return ReplySubcommandSyntax(ctx);
  if (arguments == 3) {
    if (IsToken(ctx.args[2], "merge")) {
      mode = acl::LoadMode::kMerge;
    } else if (IsToken(ctx.args[2], "replace")) {
      mode = acl::LoadMode::kReplace;
    } else {
      return ctx.reply.Error(errors::kSyntax);
    }
  }
  if (!file) return ctx.reply.Error(file.error());
  const std::vector<acl::Users::UserRef> before = ctx.services.users->All();
  if (shared != nullptr && mode == acl::LoadMode::kMerge) {
    for (const acl::Users::UserRef& user : before) {
      if (const Status usable = shared->CheckUser(user->name()); !usable)
        return ctx.reply.Error("ERR " + usable.error().message);
    }
  }
  const auto loaded =
      acl::LoadUsers(*ctx.services.users, *ctx.services.config, *file, mode, ctx.services.logger);
  if (!loaded) return ctx.reply.Error("ERR " + loaded.error());
  CloseSessionsAfterLoad(ctx, before, /*checks_logins=*/mode == acl::LoadMode::kAll);
  if (shared != nullptr && mode == acl::LoadMode::kAll) shared->EndRevokedLogins();
  ctx.reply.Ok();
}

void AclSave(CommandContext& ctx) {
  if (!HasFile(ctx)) return ctx.reply.Error(kNoFile);
  const auto saved =
      acl::SaveUsers(*ctx.services.users, *ctx.services.config, *ctx.services.file_system);
  if (saved) return ctx.reply.Ok();
  if (ctx.services.logger != nullptr)
    ctx.services.logger->Write(LogLevel::kWarning, "ACL SAVE: " + saved.error());
  ctx.reply.Error(std::string(kNotSaved) + ": " + saved.error());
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
