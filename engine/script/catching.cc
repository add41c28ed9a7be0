#include "engine/script/catching.h"

#include <lua5.1/lua.hpp>
#include <string_view>

#include "engine/script/frozen.h"
#include "engine/script/interpreter.h"
#include "engine/script/libraries/guards.h"

namespace holdfast::script {
namespace {

// In the registry: Lua's own coroutine.resume.
constexpr const char* kResume = "resume";

// A table of Redis's errors is caught as its text: so it was before errors were tables. Any other
// table is followed by what it has in the place of the text, as in Redis.
void TakeText(lua_State* lua) {
  if (!lua_istable(lua, -1)) return;
  lua_getfield(lua, -1, "err");
  if (lua_isstring(lua, -1) != 0) lua_replace(lua, -2);
}

// What a protected call has left on the stack, behind whether it went well.
int Results(lua_State* lua, int status) {
  Interpreter::Of(lua).RaiseIfLeft(lua);
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int ProtectedCall(lua_State* lua) {
  if (lua_gettop(lua) == 0) lua_pushnil(lua);
  const int status = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
  if (status != 0) TakeText(lua);
  return Results(lua, status);
}

// The script's own handler, which is the upvalue, unless there is nothing left to handle: hooks
// rest while it runs, so that nobody could stop it.
int Handle(lua_State* lua) {
  const RunState* run = Interpreter::Of(lua).run();
  if (run != nullptr && run->left) return 1;
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, 1);
  return 1;
}

int ProtectedCallWithHandler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  // NotePlace counts the calls between itself and the error.
  if (lua_tocfunction(lua, 2) != NotePlace) lua_pushcclosure(lua, Handle, 1);
  lua_insert(lua, 1);
  const int status = lua_pcall(lua, 0, LUA_MULTRET, 1);
  lua_remove(lua, 1);
  return Results(lua, status);
}

// For as long as it is there; Lua's errors pass as exceptions.
class RunningCoroutine {
 public:
  RunningCoroutine(Interpreter& interpreter, lua_State* caller, lua_State* coroutine)
      : interpreter_(interpreter), caller_(caller) {
    interpreter_.SwitchTo(coroutine);
  }
  ~RunningCoroutine() { interpreter_.SwitchTo(caller_); }
  RunningCoroutine(const RunningCoroutine&) = delete;
  RunningCoroutine& operator=(const RunningCoroutine&) = delete;

 private:
  Interpreter& interpreter_;
  lua_State* const caller_;
};

int CallResume(lua_State* lua, Interpreter& interpreter, lua_State* coroutine) {
  const RunningCoroutine running(interpreter, lua, coroutine);
  return CallReplaced(lua);
}

int Resume(lua_State* lua) {
  Interpreter& interpreter = Interpreter::Of(lua);
  CheckThreadStack(lua);
  lua_State* const coroutine = lua_tothread(lua, 1);
  luaL_argcheck(lua, coroutine != nullptr, 1, "coroutine expected");
  const int results = CallResume(lua, interpreter, coroutine);
  interpreter.RaiseIfLeft(lua);
  return results;
}

// Upvalues as Resume's, and the coroutine.
int ResumeWrapped(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(2));
  lua_insert(lua, 1);
  const int results = Resume(lua);
  if (lua_toboolean(lua, -results) != 0) return results - 1;
  if (lua_isstring(lua, -1) != 0) {
    luaL_where(lua, 1);
    lua_insert(lua, -2);
    lua_concat(lua, 2);
  }
  return lua_error(lua);
}

int Wrap(lua_State* lua) {
  luaL_argcheck(lua, lua_isfunction(lua, 1) && lua_iscfunction(lua, 1) == 0, 1,
                "Lua function expected");
  lua_getfield(lua, LUA_REGISTRYINDEX, kResume);
  lua_State* const coroutine = lua_newthread(lua);
  lua_pushvalue(lua, 1);
  lua_xmove(lua, coroutine, 1);
  lua_pushcclosure(lua, ResumeWrapped, 2);
  return 1;
}

constexpr Replacement kCoroutines[] = {{"resume", Resume}, {"wrap", Wrap}};

// Of an error that is no table.
void PushErrorText(lua_State* lua) {
  if (lua_isstring(lua, 1) != 0) {
    lua_pushfstring(lua, "ERR %s", lua_tostring(lua, 1));
  } else if (lua_isboolean(lua, 1)) {
    lua_pushfstring(lua, "ERR %s", lua_toboolean(lua, 1) != 0 ? "true" : "false");
  } else if (lua_isnoneornil(lua, 1)) {
    lua_pushliteral(lua, "ERR nil");
  } else {
    lua_pushfstring(lua, "ERR %s: %p", luaL_typename(lua, 1), lua_topointer(lua, 1));
  }
}

constexpr luaL_Reg kCatchingFunctions[] = {
    {"pcall", ProtectedCall},
    {"xpcall", ProtectedCallWithHandler},
    {"__redis__err__handler", NotePlace},
    {"__server__err__handler", NotePlace},
};

}  // namespace

void PutCatchingFunctions(lua_State* lua) {
  for (const luaL_Reg& function : kCatchingFunctions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
  lua_getfield(lua, -1, "coroutine");
  lua_getfield(lua, -1, "resume");
  lua_pushlightuserdata(lua, reinterpret_cast<void*>(lua_tocfunction(lua, -1)));
  lua_setfield(lua, LUA_REGISTRYINDEX, kResume);
  lua_pop(lua, 1);
  Replace(lua, kCoroutines);
  lua_pop(lua, 1);
}

int NotePlace(lua_State* lua) {
  lua_settop(lua, 1);
  const RunState* run = Interpreter::Of(lua).run();
  if (run != nullptr && run->left) return 1;
  lua_Debug place;
  // An error of a function of ours is the caller's.
  bool known = lua_getstack(lua, 1, &place) == 1 && lua_getinfo(lua, "Sl", &place) != 0;
  if (known && std::string_view(place.what) == "C") {
    known = lua_getstack(lua, 2, &place) == 1 && lua_getinfo(lua, "Sl", &place) != 0;
  }
  if (!lua_istable(lua, 1)) {
    PushErrorText(lua);
    lua_newtable(lua);
    lua_replace(lua, 1);
    lua_setfield(lua, 1, "err");
  }
  if (known) {
    lua_pushstring(lua, place.source);
    lua_setfield(lua, 1, "source");
    lua_pushinteger(lua, place.currentline);
    lua_setfield(lua, 1, "line");
  }
  return 1;
}

}  // namespace holdfast::script
