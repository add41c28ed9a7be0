// The interface through which MODULE loads shared objects that add commands to a store
// (holdfast/module.h). A higher layer implements it. The caller holds the script lock, so no
// command of a module runs at the same time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::commands {

struct ModuleRequest {
  std::string path;
  std::vector<std::string> args = {};
  std::vector<std::pair<std::string, std::string>> settings = {};  // names and values
};

struct ModuleState {
  std::string name = {};
  int64_t version = 0;
  std::string path = {};
  std::vector<std::string> args = {};
};

class Modules {
 public:
  virtual ~Modules() = default;
  // `by_client`: only from the folder that the configuration names.
  virtual Status Load(const ModuleRequest& request, bool by_client) = 0;
  // By its name.
  virtual Status Unload(std::string_view name) = 0;
  virtual std::vector<ModuleState> List() const = 0;
};

}  // namespace holdfast::commands
