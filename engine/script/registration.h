// Implements redis.register_function, with which a library declares its functions while it is being
// loaded. A Registration lives for one load, on the machine's thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "engine/script/library.h"
#include "engine/script/repetition.h"

struct lua_State;

namespace holdfast::script {

class Registration {
 public:
  // `code`: the library's, with its first line.
  Registration(lua_State* lua, std::string_view code)
      : lua_(lua), code_(code), callbacks_(std::make_shared<References>(lua)) {}

  // Of the callback on the top of the stack, which is taken. The error's text, or nothing.
  std::string_view Add(Function function);

  // The same, of a module's command. Whether its name is free is seen when it is added.
  void AddCommand(CommandDeclaration command);

  const std::vector<CommandDeclaration>& commands() const { return commands_; }
  const std::vector<Function>& functions() const { return functions_; }
  std::shared_ptr<const References> callbacks() const { return callbacks_; }

 private:
  lua_State* const lua_;
  LineFinder code_;
  std::vector<Function> functions_;
  std::vector<CommandDeclaration> commands_;
  std::unordered_set<std::string> names_;  // of these
  std::shared_ptr<References> callbacks_;
};

// For the table `redis`.
int RegisterFunction(lua_State* lua);

}  // namespace holdfast::script
