// A Lua module is a file whose first line gives its name ("#!lua name=shop"), and whose code adds
// commands with redis.register_command. It has its own Lua state, so running scripts can call its
// commands.
//
// The handlers of its commands share it, and are destroyed before the store's ScriptScheduler. Only
// the thread that holds the script lock uses it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/script/machine.h"
#include "holdfast/added_command.h"
#include "holdfast/result.h"

namespace holdfast {

class ScriptScheduler;

class LuaModule {
 public:
  explicit LuaModule(ScriptScheduler& scheduler);
  ~LuaModule();
  LuaModule(const LuaModule&) = delete;
  LuaModule& operator=(const LuaModule&) = delete;

  // Once.
  Status Load(const std::string& path, script::Host& host);
  const std::string& name() const { return name_; }
  std::vector<CommandDeclaration> Commands() const;
  void Call(const std::string& command, CommandCall& call);

 private:
  void CountBytes();

  ScriptScheduler& scheduler_;
  script::Machine machine_;
  int64_t counted_bytes_ = 0;
  std::string name_;
};

}  // namespace holdfast
