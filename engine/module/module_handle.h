// Defines hf_module, the state of a module from its load until it is unloaded. LoadedModules owns
// it. Only the thread that holds the script lock uses the parts that can change.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/modules.h"
#include "holdfast/added_command.h"
#include "holdfast/logger.h"
#include "holdfast/module.h"
#include "holdfast/result.h"

struct hf_module {
  std::shared_ptr<void> object = {};  // its code: goes last

  // To the store that loads it.
  std::function<holdfast::Status(std::string_view name)> take_name;
  std::function<holdfast::Status(std::string_view module, holdfast::CommandDeclaration,
                                 holdfast::CommandHandler)>
      add;
  std::function<void(holdfast::LogLevel, std::string_view)> log;

  holdfast::commands::ModuleState state;
  std::vector<std::string> commands = {};  // that it has added
  void (*unload)(hf_module* self) = nullptr;

  // While it is loaded.
  struct Setting {
    std::string value;
    hf_text text = {};
    bool was_asked_for = false;
  };
  bool is_loading = true;
  std::map<std::string, Setting, std::less<>> settings = {};
};
