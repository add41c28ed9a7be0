#include "engine/script/sandbox.h"

#include <ctime>
#include <lua5.1/lua.hpp>

#include "engine/script/arrays.h"
#include "engine/script/catching.h"
#include "engine/script/command_registration.h"
#include "engine/script/frozen.h"
#include "engine/script/interpreter.h"
#include "engine/script/libraries/guards.h"
#include "engine/script/libraries/libraries.h"
#include "engine/script/loading.h"
#include "engine/script/redis_functions.h"
#include "engine/script/registration.h"
#include "engine/script/strings.h"

namespace holdfast::script {
namespace {

// Each leaves its table as a global.
constexpr void (*kLibraries[])(lua_State*) = {OpenBit, OpenJson, OpenMsgpack, OpenStruct};

// All that scripts see of Lua and its libraries. Tables among them become read-only.
constexpr const char* kGlobals[] = {
    "assert",
    "bit",
    "cjson",
    "cmsgpack",
    "collectgarbage",
    "coroutine",
    "error",
    "gcinfo",
    "getmetatable",
    "ipairs",
    "load",
    "loadstring",
    "math",
    "next",
    "os",
    "pairs",
    "pcall",
    "rawequal",
    "rawget",
    "rawset",
    "select",
    "setmetatable",
    "string",
    "struct",
    "table",
    "tonumber",
    "tostring",
    "type",
    "unpack",
    "xpcall",
    "_VERSION",
    "__redis__err__handler",
    "__server__err__handler",
};

// In the registry: views, which become a thread's globals, and the tables behind them. Under
// numbers, which are found without making a string; References has those above 0.
constexpr int kScriptView = -1;
constexpr int kScriptTable = -2;
constexpr int kFunctionView = -3;
constexpr int kFunctionTable = -4;
constexpr int kLibraryTable = -5;
constexpr int kErrorHandler = -6;

void OpenLibraries(lua_State* lua) {
  constexpr luaL_Reg kOpened[] = {{"", luaopen_base},
                                  {LUA_TABLIBNAME, luaopen_table},
                                  {LUA_STRLIBNAME, luaopen_string},
                                  {LUA_MATHLIBNAME, luaopen_math}};
  for (const luaL_Reg& library : kOpened) {
    lua_pushcfunction(lua, library.func);
    lua_pushstring(lua, library.name);
    lua_call(lua, 1, 0);
  }
  for (const auto open : kLibraries) open(lua);
}

// How memory is collected is not a script's to say: the next one would inherit it.
int CollectGarbage(lua_State* lua) {
  constexpr const char* kRequests[] = {"collect", "count",    "step",       "stop",
                                       "restart", "setpause", "setstepmul", nullptr};
  constexpr int kUsualPercent = 200;
  switch (luaL_checkoption(lua, 1, "collect", kRequests)) {
    case 0:
      lua_gc(lua, LUA_GCCOLLECT, 0);
      break;
    case 1:
      lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
      return 1;
    case 2:
      lua_pushboolean(lua, lua_gc(lua, LUA_GCSTEP, luaL_optint(lua, 2, 0)));
      return 1;
    case 5:
    case 6:
      lua_pushinteger(lua, kUsualPercent);
      return 1;
    default:
      break;
  }
  lua_pushinteger(lua, 0);
  return 1;
}

int Clock(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  return 1;
}

// Puts ours into the globals, which are on the top of the stack.
void PutFunctions(lua_State* lua) {
  PutArrayFunctions(lua);
  MakeFrozenAware(lua);
  PutCatchingFunctions(lua);
  PutLoadingFunctions(lua);
  lua_pushcfunction(lua, CollectGarbage);
  lua_setfield(lua, -2, "collectgarbage");
  lua_getfield(lua, -1, "string");
  PutStringFunctions(lua);
  lua_pop(lua, 1);
  lua_getfield(lua, -1, "math");
  PutRandomFunctions(lua);
  lua_pop(lua, 1);
  lua_newtable(lua);
  lua_pushcfunction(lua, Clock);
  lua_setfield(lua, -2, "clock");
  lua_setfield(lua, -2, "os");
}

int RefuseUnknown(lua_State* lua) {
  if (lua_isstring(lua, 2) == 0) {
    return luaL_error(lua, "Second argument to luaProtectedTableError must be a string or number");
  }
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_tostring(lua, 2));
}

// A metatable for which fields that are absent are an error.
void PushStrictMetatable(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, RefuseUnknown);
  lua_setfield(lua, -2, "__index");
}

void MakeStrict(lua_State* lua) {
  PushStrictMetatable(lua);
  lua_setmetatable(lua, -2);
}

// Freezes the tables in the globals at `index`, so that all environments share their views.
void FreezeLibraries(lua_State* lua, int index) {
  for (const char* const name : kGlobals) {
    lua_getfield(lua, index, name);
    if (lua_istable(lua, -1)) {
      Freeze(lua);
      lua_setfield(lua, index, name);
    } else {
      lua_pop(lua, 1);
    }
  }
  lua_getfield(lua, index, "string");
  FreezeMetatableOfStrings(lua);
}

// Pops a table and stores it in the table below it, under Redis's name and under Valkey's.
void SetApiTable(lua_State* lua) {
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "redis");
  lua_setfield(lua, -2, "server");
}

// An environment with what is allowed of the globals at `index` and with the table on the top of
// the stack, which is taken, as `redis`. It is kept in the registry under these numbers.
void KeepEnvironment(lua_State* lua, int index, int table_place, int view_place) {
  lua_newtable(lua);
  lua_insert(lua, -2);
  Freeze(lua);
  SetApiTable(lua);
  for (const char* const name : kGlobals) {
    lua_getfield(lua, index, name);
    lua_setfield(lua, -2, name);
  }
  MakeStrict(lua);
  lua_pushvalue(lua, -1);
  lua_rawseti(lua, LUA_REGISTRYINDEX, table_place);
  PushStrictMetatable(lua);  // what getmetatable(_G) answers
  Freeze(lua);
  lua_insert(lua, -2);
  FreezeWithMetatable(lua);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, table_place);
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "_G");
  lua_pop(lua, 1);
  lua_rawseti(lua, LUA_REGISTRYINDEX, view_place);
}

void KeepLibraryTable(lua_State* lua) {
  lua_newtable(lua);
  PushRedisOfLoading(lua);
  const bool for_module = Interpreter::Of(lua).options().for_module;
  lua_pushcfunction(lua, for_module ? Guarded<RegisterCommand> : Guarded<RegisterFunction>);
  lua_setfield(lua, -2, for_module ? "register_command" : "register_function");
  MakeStrict(lua);
  Freeze(lua);
  SetApiTable(lua);
  MakeStrict(lua);
  lua_rawseti(lua, LUA_REGISTRYINDEX, kLibraryTable);
}

}  // namespace

int BuildSandbox(lua_State* lua) {
  lua_settop(lua, 0);
  OpenLibraries(lua);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  PutFunctions(lua);
  FreezeLibraries(lua, 1);
  PushRedis(lua);
  AddDebugging(lua);
  KeepEnvironment(lua, 1, kScriptTable, kScriptView);
  PushRedis(lua);
  KeepEnvironment(lua, 1, kFunctionTable, kFunctionView);
  KeepLibraryTable(lua);
  lua_pushcfunction(lua, NotePlace);
  lua_rawseti(lua, LUA_REGISTRYINDEX, kErrorHandler);
  SetArguments(lua, {}, {});
  return 0;
}

void Enter(lua_State* lua, Surroundings surroundings) {
  const bool script = surroundings == Surroundings::kScript;
  lua_rawgeti(lua, LUA_REGISTRYINDEX, script ? kScriptView : kFunctionView);
  if (!script) {
    const bool library = surroundings == Surroundings::kLibrary;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, library ? kLibraryTable : kFunctionTable);
    Redirect(lua, -2);
  }
  lua_replace(lua, LUA_GLOBALSINDEX);
}

void PushErrorHandler(lua_State* lua) { lua_rawgeti(lua, LUA_REGISTRYINDEX, kErrorHandler); }

void PushTexts(lua_State* lua, std::span<const std::string_view> texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  for (size_t i = 0; i < texts.size(); ++i) {
    lua_pushlstring(lua, texts[i].data(), texts[i].size());
    lua_rawseti(lua, -2, static_cast<int>(i) + 1);
  }
}

// New tables for each run: one that a script had its way with may give `pairs` another order.
void SetArguments(lua_State* lua, std::span<const std::string_view> keys,
                  std::span<const std::string_view> args) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, kScriptTable);
  PushTexts(lua, keys);
  lua_setfield(lua, -2, "KEYS");
  PushTexts(lua, args);
  lua_setfield(lua, -2, "ARGV");
  lua_pop(lua, 1);
}

}  // namespace holdfast::script
