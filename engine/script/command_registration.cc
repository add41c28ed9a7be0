#include "engine/script/command_registration.h"

#include <lua5.1/lua.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/script/errors.h"
#include "engine/script/interpreter.h"
#include "engine/script/registration.h"
#include "holdfast/added_command.h"

namespace holdfast::script {
namespace {

struct TextField {
  std::string_view name;
  std::string CommandDeclaration::* member;
};
constexpr TextField kTexts[] = {{"name", &CommandDeclaration::name},
                                {"summary", &CommandDeclaration::summary},
                                {"since", &CommandDeclaration::since},
                                {"complexity", &CommandDeclaration::complexity}};
struct ListField {
  std::string_view name;
  std::vector<std::string> CommandDeclaration::* member;
};
constexpr ListField kLists[] = {{"flags", &CommandDeclaration::flags},
                                {"categories", &CommandDeclaration::categories}};

// Of the value on the top of the stack.
bool ReadTextField(lua_State* lua, std::string& text) {
  if (lua_type(lua, -1) != LUA_TSTRING) return false;
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, -1, &size);
  text.assign(bytes, size);
  return true;
}

bool ReadInteger(lua_State* lua, int& number) {
  if (lua_type(lua, -1) != LUA_TNUMBER) return false;
  number = static_cast<int>(lua_tointeger(lua, -1));
  return static_cast<lua_Number>(number) == lua_tonumber(lua, -1);
}

// Calls `read` with each element of the list on the top of the stack. False: it is none, has fields
// beside its elements ({first = 1} in the place of {{first = 1}}), or one of them was not read.
template <typename Read>
bool ReadList(lua_State* lua, const Read& read) {
  if (!lua_istable(lua, -1)) return false;
  int fields = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) ++fields;
  for (int i = 1; i <= fields; ++i) {
    lua_rawgeti(lua, -1, i);
    const bool is_read = !lua_isnil(lua, -1) && read();
    lua_pop(lua, 1);
    if (!is_read) return false;
  }
  return true;
}

// A number: the argument is a key; or {first=, last=, step=, only_read=}.
bool ReadKeys(lua_State* lua, KeyArguments& keys) {
  if (ReadInteger(lua, keys.first)) return true;
  if (!lua_istable(lua, -1)) return false;
  const std::pair<const char*, int*> numbers[] = {
      {"first", &keys.first}, {"last", &keys.last}, {"step", &keys.step}};
  for (const auto& [name, number] : numbers) {
    lua_getfield(lua, -1, name);
    const bool is_read = lua_isnil(lua, -1) || ReadInteger(lua, *number);
    lua_pop(lua, 1);
    if (!is_read) return false;
  }
  lua_getfield(lua, -1, "only_read");
  keys.only_read = lua_toboolean(lua, -1) != 0;
  lua_pop(lua, 1);
  return true;
}

// The field's value is on the top of the stack.
bool ReadField(lua_State* lua, std::string_view name, CommandDeclaration& command) {
  if (name == "callback") return lua_isfunction(lua, -1);
  if (name == "arity") return ReadInteger(lua, command.arity);
  if (name == "keys") {
    return ReadList(lua, [&] { return ReadKeys(lua, command.keys.emplace_back()); });
  }
  for (const TextField& field : kTexts)
    if (field.name == name) return ReadTextField(lua, command.*field.member);
  for (const ListField& field : kLists) {
    if (field.name != name) continue;
    return ReadList(lua,
                    [&] { return ReadTextField(lua, (command.*field.member).emplace_back()); });
  }
  return false;
}

// The error's text, or nothing.
std::string RegisterOneCommand(lua_State* lua) {
  const RunState* const run = Interpreter::Of(lua).run();
  if (run == nullptr || run->registration == nullptr)
    return "redis.register_command can only be called while its module is being loaded";
  if (lua_gettop(lua) != 1 || !lua_istable(lua, 1))
    return "redis.register_command takes a single table of named arguments";
  CommandDeclaration command;
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    const bool is_named = lua_type(lua, 2) == LUA_TSTRING;
    const std::string name = is_named ? lua_tostring(lua, 2) : "";
    if (!ReadField(lua, name, command))
      return "redis.register_command got an unknown argument '" + name +
             "', or an invalid value for it";
  }
  lua_getfield(lua, 1, "callback");
  if (command.name.empty() || lua_isnil(lua, -1))
    return "redis.register_command requires a name and a callback";
  run->registration->AddCommand(std::move(command));
  return {};
}

}  // namespace

int RegisterCommand(lua_State* lua) {
  const std::string error = RegisterOneCommand(lua);
  return error.empty() ? 0 : RaiseError(lua, error);
}

}  // namespace holdfast::script
