// A module in Lua: a file whose first line gives its name ("#!lua name=shop"), and whose others add
// commands by redis.register_command. It has a Lua state of its own, so that scripts may call its
// commands while they run.
//
// Shared by the handlers of its commands, which go before the store's ScriptScheduler; used by who
// has their turn.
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
