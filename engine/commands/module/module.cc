// MODULE: shared objects and Lua files that add commands (engine/module). To load and unload them
// may take long, and no script runs meanwhile.
#include <fmt/core.h>

#include "engine/commands/arguments.h"
#include "engine/commands/listed_modules.h"
#include "engine/commands/module/handlers.h"
#include "engine/commands/modules.h"
#include "engine/commands/scripts.h"
#include "engine/config/config.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"
#include "holdfast/logger.h"

namespace holdfast::commands {
namespace {

bool MayUseModules(const CommandContext& ctx) {
  const auto permission = ctx.services.config->Enum<config::Permission>("enable-module-command");
  if (permission == config::Permission::kYes ||
      (permission == config::Permission::kLocal && IsLocal(ctx.session)))
    return true;
  ctx.reply.Error(
      "ERR MODULE command not allowed. If the enable-module-command option is set to \"local\", "
      "you can run it from a local connection, otherwise you need to set this option in the "
      "configuration file, and then restart the server.");
  return false;
}

// False: the reply says why, or the command runs again elsewhere.
bool MayChange(CommandContext& ctx) {
  HF_CHECK(ctx.scripts != nullptr && ctx.services.modules != nullptr);
  return MayUseModules(ctx) && !ctx.scripts->LeaveToOthers();
}

void Load(CommandContext& ctx, const ModuleRequest& request) {
  const Status loaded = ctx.services.modules->Load(request, true);
  if (loaded) return ctx.reply.Ok();
  if (ctx.services.logger != nullptr) {
    ctx.services.logger->Write(
        LogLevel::kWarning,
        fmt::format("Module {} failed to load: {}", request.path, loaded.error().message));
  }
  ctx.reply.Error("ERR Error loading the extension. Please check the server logs.");
}

// [CONFIG name value ...] [ARGS arg ...]
bool ReadExtended(std::span<const std::string_view> words, ModuleRequest& request) {
  while (!words.empty() && IsToken(words[0], "config")) {
    if (words.size() < 3) return false;
    request.settings.emplace_back(words[1], words[2]);
    words = words.subspan(3);
  }
  if (words.empty()) return true;
  if (!IsToken(words[0], "args")) return false;
  request.args.assign(words.begin() + 1, words.end());
  return true;
}

}  // namespace

void ModuleLoad(CommandContext& ctx) {
  if (!MayChange(ctx)) return;
  const auto args = ctx.args.subspan(3);
  Load(ctx, {.path = std::string(ctx.args[2]), .args = {args.begin(), args.end()}});
}

void ModuleLoadEx(CommandContext& ctx) {
  if (!MayChange(ctx)) return;
  ModuleRequest request{.path = std::string(ctx.args[2])};
  if (!ReadExtended(ctx.args.subspan(3), request))
    return ctx.reply.Error("ERR Error loading the extension. Please check the server logs.");
  Load(ctx, request);
}

void ModuleUnload(CommandContext& ctx) {
  if (!MayChange(ctx)) return;
  const Status unloaded = ctx.services.modules->Unload(ctx.args[2]);
  if (unloaded) return ctx.reply.Ok();
  ctx.reply.Error("ERR Error unloading module: " + unloaded.error().message);
}

void ModuleList(CommandContext& ctx) { ReplyModules(ctx, ListedModules(ctx.services.modules)); }

void ReplyModules(CommandContext& ctx, const std::vector<ModuleState>& modules) {
  ctx.reply.Array(modules.size());
  for (const ModuleState& module : modules) {
    ctx.reply.Map(4);
    ctx.reply.BulkString("name");
    ctx.reply.BulkString(module.name);
    ctx.reply.BulkString("ver");
    ctx.reply.Integer(module.version);
    ctx.reply.BulkString("path");
    ctx.reply.BulkString(module.path);
    ctx.reply.BulkString("args");
    ctx.reply.Array(module.args.size());
    for (const std::string& arg : module.args) ctx.reply.BulkString(arg);
  }
}

void ModuleHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "LIST",
      "    List the loaded modules.",
      "LOAD <path> [<arg> ...]",
      "    Load a module and pass it the arguments.",
      "LOADEX <path> [CONFIG <name> <value> ...] [ARGS <arg> ...]",
      "    Load a module and pass it the settings and arguments.",
      "UNLOAD <name>",
      "    Unload a module and remove its commands."};
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
