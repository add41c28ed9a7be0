#include "engine/module/loaded_modules.h"

#include <dlfcn.h>
#include <fmt/core.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/added_commands.h"
#include "engine/execution/execution.h"
#include "engine/execution/loading_host.h"
#include "engine/execution/script_scheduler.h"
#include "engine/module/lua_module.h"
#include "engine/module/module_api.h"
#include "holdfast/text.h"

namespace holdfast {

using commands::ModuleRequest;
using commands::ModuleState;

namespace {

template <typename Function>
Function* FunctionIn(void* object, const char* name) {
  return reinterpret_cast<Function*>(::dlsym(object, name));
}

// Any user's right will do, as in Redis: a file that nobody may execute is none of the operator's.
bool MayExecute(const std::filesystem::path& file) {
  using std::filesystem::perms;
  std::error_code failed;
  const perms rights = std::filesystem::status(file, failed).permissions();
  return failed ||
         (rights & (perms::owner_exec | perms::group_exec | perms::others_exec)) != perms::none;
}

std::unexpected<Error> Wrong(std::string message) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(message));
}

std::shared_ptr<void> Opened(void* object) {
  if (object == nullptr) return nullptr;
  return {object, [](void* opened) { ::dlclose(opened); }};
}

}  // namespace

// Nobody calls their commands any more.
LoadedModules::~LoadedModules() {
  for (const auto& module : modules_) End(*module);
}

// Where links lead counts, not what they are called.
Result<std::string> LoadedModules::PathFor(const std::string& path, bool by_client) const {
  if (!by_client) return path;
  const std::string folder = execution_.core().config().Text("module-directory");
  if (folder.empty())
    return MakeError(ErrorCode::kUnavailable,
                     "module-directory is not set, so clients cannot load modules");
  std::error_code failed;
  const std::filesystem::path home = std::filesystem::canonical(folder, failed);
  const std::filesystem::path file =
      failed ? home : std::filesystem::canonical(home / path, failed);
  if (failed) return MakeError(ErrorCode::kNotFound, failed.message());
  if (file.parent_path() != home)
    return MakeError(ErrorCode::kInvalidArgument, "the file is not in module-directory");
  return file.string();
}

Status LoadedModules::MayBeCalled(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const bool is_taken = std::ranges::any_of(
      modules_, [name](const auto& module) { return EqualIgnoringCase(module->state.name, name); });
  if (is_taken) return Wrong(fmt::format("a module named '{}' is already loaded", name));
  return {};
}

Status LoadedModules::Begin(hf_module& module) {
  void* const object = module.object.get();
  using Load = int(const hf_module_api*, hf_module*, const hf_text*, size_t);
  auto* load = FunctionIn<Load>(object, "hf_module_load");
  if (load == nullptr && ::dlsym(object, "RedisModule_OnLoad") != nullptr)
    return Wrong("it is a Redis module, and Redis modules are not supported");
  if (load == nullptr) return Wrong("it does not export the function hf_module_load");
  module.unload = FunctionIn<void(hf_module*)>(object, "hf_module_unload");
  std::vector<hf_text> args;
  for (const std::string& arg : module.state.args)
    args.push_back({.bytes = arg.data(), .length = arg.size()});
  if (load(&ModuleApi(), &module, args.data(), args.size()) != 0)
    return Wrong("initialization failed");
  if (module.state.name.empty()) return Wrong("the module did not set its name");
  for (const auto& [name, setting] : module.settings) {
    if (!setting.was_asked_for) return Wrong(fmt::format("the module has no setting '{}'", name));
  }
  return {};
}

// What is closed may stay in memory (an object with unique symbols, as C++ makes them, or one that
// others use): to open it again finds that, whatever the file has become. The loader finds it under
// every path by which it was ever opened, so the time of its file is kept by object, not by path.
Result<std::shared_ptr<void>> LoadedModules::OpenObject(const std::string& path) {
  if (!MayExecute(path)) {
    return Wrong(
        "It does not have execute permissions. If it is a Lua module, its name must end in .lua.");
  }
  constexpr int kHow = RTLD_NOW | RTLD_LOCAL;
  std::shared_ptr<void> object = Opened(::dlopen(path.c_str(), kHow | RTLD_NOLOAD));
  std::error_code failed;
  const auto written = std::filesystem::last_write_time(path, failed);
  if (object == nullptr) {
    object = Opened(::dlopen(path.c_str(), kHow));
    if (object == nullptr) return Wrong(::dlerror());
    written_[object.get()] = written;
  } else if (written_.try_emplace(object.get(), written).first->second != written) {
    return Wrong(
        "the file has changed, but its previous code is still in memory; restart the server to "
        "load it");
  }
  return object;
}

Status LoadedModules::BeginLua(hf_module& module, const std::string& path) {
  if (!module.settings.empty() || !module.state.args.empty())
    return Wrong("a Lua module does not accept arguments or settings");
  const auto lua = std::make_shared<LuaModule>(execution_.script_scheduler());
  LoadingHost host(execution_.core(), commands::Functions::Patience::kOfClients);
  HF_TRY_STATUS(lua->Load(path, host));
  HF_TRY_STATUS(module.take_name(lua->name()));
  module.state.name = lua->name();
  for (const CommandDeclaration& command : lua->Commands()) {
    HF_TRY_STATUS(module.add(lua->name(), command, [lua, name = command.name](CommandCall& call) {
      lua->Call(name, call);
    }));
    module.commands.push_back(InLowerCase(command.name));
  }
  return {};
}

void LoadedModules::RemoveCommands(const hf_module& module) {
  std::vector<CommandHandler> gone;
  for (const std::string& name : module.commands)
    static_cast<void>(execution_.added_commands().RemoveInTurn(name, gone));
}

void LoadedModules::End(hf_module& module) {
  RemoveCommands(module);
  if (module.unload != nullptr) module.unload(&module);
}

// What modules in Lua take. Here, as not only commands load modules.
void LoadedModules::CountBytes() {
  execution_.core().keyspace().budget().Add(execution_.script_scheduler().NoteFigures());
}

Status LoadedModules::Load(const ModuleRequest& request, bool by_client) {
  const std::string path = HF_TRY(PathFor(request.path, by_client));
  const bool is_lua = InLowerCase(path).ends_with(".lua");
  std::shared_ptr<void> object;
  if (!is_lua) object = HF_TRY(OpenObject(path));
  auto module = std::make_unique<hf_module>(hf_module{
      .object = std::move(object),
      .take_name = [this](std::string_view name) { return MayBeCalled(name); },
      .add =
          [this](std::string_view name, CommandDeclaration declaration, CommandHandler handler) {
            return execution_.added_commands().Add(std::move(declaration), std::move(handler),
                                                   name);
          },
      .log = [this](LogLevel level,
                    std::string_view line) { execution_.core().Report(level, line); },
      .state = {.path = request.path, .args = request.args}});
  for (const auto& [name, value] : request.settings) module->settings[name] = {.value = value};
  if (Status begun = is_lua ? BeginLua(*module, path) : Begin(*module); !begun) {
    RemoveCommands(*module);
    return begun;
  }
  CountBytes();
  module->is_loading = false;
  module->settings.clear();
  execution_.core().Report(LogLevel::kNotice,
                           fmt::format("Module '{}' loaded from {}", module->state.name, path));
  const std::lock_guard lock(mutex_);
  modules_.push_back(std::move(module));
  return {};
}

Status LoadedModules::Unload(std::string_view name) {
  std::unique_ptr<hf_module> module;
  {
    const std::lock_guard lock(mutex_);
    const auto found = std::ranges::find_if(
        modules_, [name](const auto& known) { return EqualIgnoringCase(known->state.name, name); });
    if (found == modules_.end())
      return MakeError(ErrorCode::kNotFound, "no such module with that name");
    module = std::move(*found);
    modules_.erase(found);
  }
  End(*module);
  CountBytes();
  execution_.core().Report(LogLevel::kNotice,
                           fmt::format("Module {} unloaded", module->state.name));
  return {};
}

std::vector<ModuleState> LoadedModules::List() const {
  const std::lock_guard lock(mutex_);
  std::vector<ModuleState> all;
  for (const auto& module : modules_) all.push_back(module->state);
  return all;
}

}  // namespace holdfast
