#include "engine/script/frozen.h"

#include <lua5.1/lua.hpp>

#include "holdfast/check.h"

namespace holdfast::script {
namespace {

// Keys of a view's metatable that no script can make.
constexpr char kKeys[] = {0, 0};
constexpr const char* kBehind = &kKeys[0];
constexpr const char* kMetatable = &kKeys[1];

// In the registry.
constexpr const char* kNext = "next";
constexpr const char* kNextBehind = "next of views";
constexpr const char* kMetatableOfStrings = "metatable of strings";

void PushKey(lua_State* lua, const char* key) {
  lua_pushlightuserdata(lua, const_cast<char*>(key));
}

// Of the view at `index`. False, and nothing pushed, if it is none or the field is absent.
bool PushField(lua_State* lua, int index, const char* key) {
  if (lua_type(lua, index) != LUA_TTABLE || lua_getmetatable(lua, index) == 0) return false;
  PushKey(lua, key);
  lua_rawget(lua, -2);
  lua_remove(lua, -2);
  if (lua_istable(lua, -1)) return true;
  lua_pop(lua, 1);
  return false;
}

int RefuseToWrite(lua_State* lua) { return luaL_error(lua, "Attempt to modify a readonly table"); }

void RefuseView(lua_State* lua) {
  if (!PushBehind(lua, 1)) return;
  lua_pushliteral(lua, "Attempt to modify a readonly table");
  lua_error(lua);
}

int WriteIfNotFrozen(lua_State* lua) {
  RefuseView(lua);
  return CallReplaced(lua);
}

int ReadBehind(lua_State* lua) {
  if (PushBehind(lua, 1)) lua_replace(lua, 1);
  return CallReplaced(lua);
}

// Ordinary tables are walked by Lua's own `next`.
int Pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const bool frozen = PushBehind(lua, 1);
  lua_settop(lua, 1);
  lua_getfield(lua, LUA_REGISTRYINDEX, frozen ? kNextBehind : kNext);
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

int GetMetatable(lua_State* lua) {
  if (lua_type(lua, 1) == LUA_TSTRING) {
    lua_getfield(lua, LUA_REGISTRYINDEX, kMetatableOfStrings);
    return 1;
  }
  if (!PushBehind(lua, 1)) return CallReplaced(lua);
  if (!PushField(lua, 1, kMetatable)) lua_pushnil(lua);
  return 1;
}

constexpr Replacement kOfGlobals[] = {
    {"getmetatable", GetMetatable},
    {"next", ReadBehind},
    {"pairs", Pairs},
    {"rawget", ReadBehind},
    {"rawset", WriteIfNotFrozen},
    {"setmetatable", WriteIfNotFrozen},
};
constexpr Replacement kTableWriters[] = {
    {"foreach", ReadBehind},
    {"insert", WriteIfNotFrozen},
};

}  // namespace

void MakeFrozenAware(lua_State* lua) {
  lua_getfield(lua, -1, "next");
  lua_setfield(lua, LUA_REGISTRYINDEX, kNext);
  Replace(lua, kOfGlobals);
  lua_getfield(lua, -1, "next");
  lua_setfield(lua, LUA_REGISTRYINDEX, kNextBehind);
  lua_getfield(lua, -1, "table");
  Replace(lua, kTableWriters);
  lua_pop(lua, 1);
}

void FreezeMetatableOfStrings(lua_State* lua) {
  lua_newtable(lua);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, "__index");
  Freeze(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kMetatableOfStrings);
}

void Freeze(lua_State* lua) {
  HF_DCHECK(lua_istable(lua, -1));
  lua_newtable(lua);
  lua_newtable(lua);
  lua_pushcfunction(lua, RefuseToWrite);
  lua_setfield(lua, -2, "__newindex");
  lua_setmetatable(lua, -2);
  lua_insert(lua, -2);
  Redirect(lua, -2);
}

void FreezeWithMetatable(lua_State* lua) {
  Freeze(lua);
  lua_getmetatable(lua, -1);
  PushKey(lua, kMetatable);
  lua_pushvalue(lua, -4);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
  lua_remove(lua, -2);
}

void Redirect(lua_State* lua, int index) {
  HF_CHECK(lua_getmetatable(lua, index) == 1);
  PushKey(lua, kBehind);
  lua_pushvalue(lua, -3);
  lua_rawset(lua, -3);
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 2);
}

bool PushBehind(lua_State* lua, int index) { return PushField(lua, index, kBehind); }

void Replace(lua_State* lua, std::span<const Replacement> replacements) {
  for (const auto& [name, function] : replacements) {
    lua_getfield(lua, -1, name);
    const lua_CFunction replaced = lua_tocfunction(lua, -1);
    HF_CHECK(replaced != nullptr);
    lua_pop(lua, 1);
    lua_pushlightuserdata(lua, reinterpret_cast<void*>(replaced));
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
  }
}

int CallReplaced(lua_State* lua) {
  return reinterpret_cast<lua_CFunction>(lua_touserdata(lua, lua_upvalueindex(1)))(lua);
}

}  // namespace holdfast::script
