// Loads shared objects (holdfast/module.h) and Lua files that add commands to one store. The Store
// owns it. Load and Unload require the script lock, and any thread may call List.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/modules.h"
#include "engine/module/module_handle.h"

namespace holdfast {

class Execution;

class LoadedModules final : public commands::Modules {
 public:
  explicit LoadedModules(Execution& execution) : execution_(execution) {}
  ~LoadedModules() override;
  LoadedModules(const LoadedModules&) = delete;
  LoadedModules& operator=(const LoadedModules&) = delete;

  Status Load(const commands::ModuleRequest& request, bool by_client) override;
  Status Unload(std::string_view name) override;
  std::vector<commands::ModuleState> List() const override;

 private:
  Result<std::string> PathFor(const std::string& path, bool by_client) const;
  Result<std::shared_ptr<void>> OpenObject(const std::string& path);
  static Status Begin(hf_module& module);
  Status BeginLua(hf_module& module, const std::string& path);
  void RemoveCommands(const hf_module& module);
  void End(hf_module& module);
  void CountBytes();
  Status MayBeCalled(std::string_view name) const;

  Execution& execution_;
  // It maps each handle of dlopen to the modification time of the file that was loaded.
  std::map<const void*, std::filesystem::file_time_type> written_;
  mutable std::mutex mutex_;  // It guards modules_.
  std::vector<std::unique_ptr<hf_module>> modules_;
};

}  // namespace holdfast
