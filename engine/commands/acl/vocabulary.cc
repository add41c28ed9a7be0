// ACL CAT, GENPASS and HELP.
#include <fmt/core.h>

#include "engine/commands/acl/handlers.h"
#include "engine/commands/arguments.h"
#include "engine/commands/command_names.h"

namespace holdfast::commands {

void AclCat(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  if (ctx.args.size() == 2) {
    const std::vector<std::string_view> names = AclNames(UINT32_MAX);
    ctx.reply.Array(names.size());
    for (const std::string_view name : names) ctx.reply.BulkString(name);
    return;
  }
  const uint32_t category = AclByName(ctx.args[2]);
  if (category == 0) {
    return ctx.reply.Error(
        fmt::format("ERR Unknown category '{}'", UntilNul(ctx.args[2]).substr(0, 128)));
  }
  std::vector<std::string_view> names;
  for (const CommandEntry* entry : ctx.services.table->entries()) {
    if ((entry->acl & category) != 0) names.push_back(entry->spec->name);
  }
  ctx.reply.Array(names.size());
  for (const std::string_view name : names) ctx.reply.BulkString(name);
}

// Each digit comes from the store's own source, not from the generator that commands share: who has
// seen random replies must not know a password.
void AclGenPass(CommandContext& ctx) {
  constexpr int64_t kMostBits = 4096;
  constexpr int64_t kBitsPerDigit = 4;
  int64_t bits = 256;
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  if (ctx.args.size() == 3) {
    const auto given = IntegerArgument(ctx, 2);
    if (!given) return;
    bits = *given;
  }
  if (bits <= 0 || bits > kMostBits) {
    return ctx.reply.Error(
        fmt::format("ERR ACL GENPASS argument must be the number of bits for the output password, "
                    "a positive number up to {}",
                    kMostBits));
  }
  std::string password;
  const auto digits = static_cast<size_t>((bits + kBitsPerDigit - 1) / kBitsPerDigit);
  while (password.size() < digits)
    password += fmt::format("{:016x}", ctx.services.random->NextRandom());
  ctx.reply.BulkString(std::string_view(password).substr(0, digits));
}

void AclHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "CAT [<category>]",
      "    List the ACL categories, or the commands in one category.",
      "DELUSER <username> [<username> ...]",
      "    Remove users and close their connections.",
      "DRYRUN <username> <command> [<arg> ...]",
      "    Check whether the user may run the command, without running it.",
      "GENPASS [<bits>]",
      "    Generate a random password of 256 bits, or of the given number of bits.",
      "GETUSER <username>",
      "    Return the flags, password hashes and permissions of a user.",
      "LIST",
      "    List all users and their rules in ACL file format.",
      "LOAD [MERGE|REPLACE]",
      "    Load the users from the ACL file. MERGE adds the file's rules to the existing users.",
      "    REPLACE replaces the users that the file defines and keeps the others.",
      "LOG [<count> | RESET]",
      "    List denied commands and failed logins, newest first, or clear the list.",
      "SAVE",
      "    Write all users to the ACL file.",
      "SETUSER <username> [<rule> ...]",
      "    Create a user or change its rules.",
      "USERS",
      "    List the names of all users.",
      "WHOAMI",
      "    Return the name of this connection's user.",
  };
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
