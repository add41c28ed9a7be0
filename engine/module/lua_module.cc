#include "engine/module/lua_module.h"

#include <fmt/core.h>

#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "engine/config/plain_text.h"
#include "engine/execution/added_commands.h"
#include "engine/execution/script_scheduler.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

script::Options OptionsForModule() {
  script::Options options = ScriptScheduler::MachineOptions();
  options.for_module = true;
  return options;
}

// Nothing but an ordinary file: another may have no end, or keep whoever opens it waiting.
Result<std::string> Contents(const std::string& path) {
  std::error_code failed;
  std::ifstream file;
  if (std::filesystem::is_regular_file(path, failed)) file.open(path, std::ios::binary);
  std::string code;
  char some[4096];
  while (file.read(some, sizeof(some)) || file.gcount() > 0)
    code.append(some, static_cast<size_t>(file.gcount()));
  if (file.is_open() && !file.bad()) return code;
  return MakeError(ErrorCode::kNotFound, fmt::format("{} cannot be read", path));
}

}  // namespace

LuaModule::LuaModule(ScriptScheduler& scheduler)
    : scheduler_(scheduler), machine_(OptionsForModule()) {}

LuaModule::~LuaModule() { scheduler_.CountModule(-counted_bytes_); }

void LuaModule::CountBytes() {
  const auto bytes =
      static_cast<int64_t>(machine_.used_bytes() + machine_.libraries().code_bytes());
  scheduler_.CountModule(bytes - std::exchange(counted_bytes_, bytes));
}

Status LuaModule::Load(const std::string& path, script::Host& host) {
  HF_CHECK(name_.empty());
  std::string code = HF_TRY(Contents(path));
  // As editors save it. What is no text in Unicode is code all the same.
  code = config::PlainText(code).value_or(code);
  if (!code.starts_with("#!")) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "line 1: a Lua module must begin with '#!lua name=NAME'");
  }
  const auto loaded = machine_.Load(code, false, host);
  if (!loaded) return MakeError(ErrorCode::kInvalidArgument, loaded.error());
  name_ = *loaded;
  CountBytes();
  return {};
}

std::vector<CommandDeclaration> LuaModule::Commands() const {
  return machine_.libraries().List().at(0)->commands;
}

// The callback gets what follows the command's name.
void LuaModule::Call(const std::string& command, CommandCall& call) {
  if (machine_.IsBusy())
    return call.reply().Error(
        "ERR A Lua command cannot be called by another command of the same module");
  const script::Callee* callee = machine_.libraries().FindFunction(command);
  HF_CHECK(callee != nullptr);
  const size_t words = command.contains('|') ? 2 : 1;
  const script::Ending ending =
      machine_.Run(*callee, {.keys = call.args().subspan(words), .args = {}, .seed = call.Random()},
                   AddedCommands::HostOf(call), call.reply());
  machine_.Trim(scheduler_.CacheShare());
  CountBytes();
  if (ending.left)
    call.reply().Error("ERR Script killed by user with SCRIPT KILL... " + ending.place);
}

}  // namespace holdfast
