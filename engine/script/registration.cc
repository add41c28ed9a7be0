#include "engine/script/registration.h"

#include <algorithm>
#include <lua5.1/lua.hpp>
#include <optional>
#include <string>

#include "engine/script/errors.h"
#include "engine/script/interpreter.h"
#include "holdfast/text.h"

namespace holdfast::script {
namespace {

constexpr std::string_view kUnknownArgument = "unknown argument given to redis.register_function";

std::optional<std::string> CopyTextAt(lua_State* lua, int index) {
  if (lua_isstring(lua, index) == 0) return std::nullopt;
  size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return std::string(text, size);
}

// Of the list on the top of the stack.
std::optional<Flags> ReadFlagTable(lua_State* lua) {
  Flags flags = 0;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    const bool end = lua_isnil(lua, -1);
    const std::optional<std::string> name = CopyTextAt(lua, -1);
    lua_pop(lua, 1);
    if (end) return flags;
    const auto* const known = std::ranges::find_if(kFlagNames, [&](const FlagName& flag) {
      return name && EqualIgnoringCase(flag.name, UntilNul(*name));
    });
    if (known == std::end(kFlagNames)) return std::nullopt;
    flags |= known->flag;
  }
}

// What a call names in a table. The callback waits on the stack, as its second element.
class NamedArguments {
 public:
  explicit NamedArguments(lua_State* lua) : lua_(lua) { lua_settop(lua, 2); }

  // The error's text, or nothing.
  std::string_view Read() {
    for (lua_pushnil(lua_); lua_next(lua_, 1) != 0; lua_settop(lua_, 3)) {
      if (lua_isstring(lua_, 3) == 0) {
        return "named argument key given to redis.register_function is not a string";
      }
      if (lua_type(lua_, 3) == LUA_TNUMBER) return kUnknownArgument;
      if (const std::string_view error = ReadOne(lua_tostring(lua_, 3)); !error.empty()) {
        return error;
      }
    }
    if (!name_) return "redis.register_function must get a function name argument";
    function_.name = *name_;
    if (lua_isnil(lua_, 2)) return "redis.register_function must get a callback argument";
    lua_settop(lua_, 2);
    return {};
  }
  const Function& function() const { return function_; }

 private:
  std::string_view ReadOne(std::string_view key) {
    if (EqualIgnoringCase(key, "function_name")) {
      name_ = CopyTextAt(lua_, 4);
      if (!name_) return "function_name argument given to redis.register_function must be a string";
    } else if (EqualIgnoringCase(key, "description")) {
      function_.description = CopyTextAt(lua_, 4);
      if (!function_.description) {
        return "description argument given to redis.register_function must be a string";
      }
    } else if (EqualIgnoringCase(key, "callback")) {
      if (!lua_isfunction(lua_, 4)) {
        return "callback argument given to redis.register_function must be a function";
      }
      lua_pushvalue(lua_, 4);
      lua_replace(lua_, 2);
    } else if (EqualIgnoringCase(key, "flags")) {
      if (!lua_istable(lua_, 4)) {
        return "flags argument to redis.register_function must be a table representing function "
               "flags";
      }
      const std::optional<Flags> flags = ReadFlagTable(lua_);
      if (!flags) return "unknown flag given";
      function_.flags = *flags;
    } else {
      return kUnknownArgument;
    }
    return {};
  }

  lua_State* const lua_;
  std::optional<std::string> name_;
  Function function_;
};

std::string_view RegisterNamed(lua_State* lua, Registration& registration) {
  if (!lua_istable(lua, 1)) {
    return "calling redis.register_function with a single argument is only applicable to Lua table "
           "(representing named arguments).";
  }
  NamedArguments arguments(lua);
  if (const std::string_view error = arguments.Read(); !error.empty()) return error;
  return registration.Add(arguments.function());
}

std::string_view RegisterPositional(lua_State* lua, Registration& registration) {
  const std::optional<std::string> name = CopyTextAt(lua, 1);
  if (!name) return "first argument to redis.register_function must be a string";
  if (!lua_isfunction(lua, 2)) {
    return "second argument to redis.register_function must be a function";
  }
  return registration.Add({.name = *name, .description = {}, .flags = 0});
}

std::string_view Register(lua_State* lua) {
  const RunState* const run = Interpreter::Of(lua).run();
  if (run == nullptr || run->registration == nullptr) {
    return "redis.register_function can only be called on FUNCTION LOAD command";
  }
  const int count = lua_gettop(lua);
  if (count == 1) return RegisterNamed(lua, *run->registration);
  if (count == 2) return RegisterPositional(lua, *run->registration);
  return "wrong number of arguments to redis.register_function";
}

}  // namespace

std::string_view Registration::Add(Function function) {
  if (const std::string_view error = WrongName(function.name); !error.empty()) return error;
  if (!names_.insert(function.name).second) return "Function already exists in the library";
  function.may_repeat = FunctionMayRepeat(lua_, code_);
  function.keeps_state = FunctionKeepsState(lua_);
  callbacks_->Take();
  functions_.push_back(std::move(function));
  return {};
}

void Registration::AddCommand(CommandDeclaration command) {
  callbacks_->Take();
  functions_.push_back({.name = command.name, .description = {}});
  commands_.push_back(std::move(command));
}

int RegisterFunction(lua_State* lua) {
  const std::string_view error = Register(lua);
  return error.empty() ? 0 : RaiseError(lua, error);
}

}  // namespace holdfast::script
