// The handlers of ACL. Any thread may call them. They lock no key, and errors are replies.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace holdfast::commands {

struct CommandContext;

// users.cc
void AclDelUser(CommandContext& ctx);
void AclDryRun(CommandContext& ctx);
void AclGetUser(CommandContext& ctx);
void AclList(CommandContext& ctx);
void AclSetUser(CommandContext& ctx);
void AclUsers(CommandContext& ctx);
void AclWhoAmI(CommandContext& ctx);

// files_and_log.cc
void AclLoad(CommandContext& ctx);
void AclLog(CommandContext& ctx);
void AclSave(CommandContext& ctx);

// vocabulary.cc
void AclCat(CommandContext& ctx);
void AclGenPass(CommandContext& ctx);
void AclHelp(CommandContext& ctx);

}  // namespace holdfast::commands
