#include "engine/script/loading.h"

#include <lua5.1/lua.hpp>
#include <utility>

#include "engine/script/interpreter.h"
#include "engine/script/libraries/guards.h"
#include "engine/script/source_text.h"

namespace holdfast::script {
namespace {

constexpr std::string_view kBytecode = LUA_SIGNATURE;

// Hands a script's text to lua_load. Lua's parser calls no hook and takes quadratic time for some
// texts, so it gets small pieces with a tick between them.
struct Source {
  SourceText rest;  // what the parser has not got yet
  bool started = false;
  bool ended = false;
  bool is_bytecode = false;

  void Continue(std::string_view text) {
    is_bytecode = !started && text.starts_with(kBytecode.front());
    rest = SourceText(text, !started);
  }

  const char* Next(lua_State* lua, size_t* size) {
    constexpr size_t kPieceBytes = 1024;
    if (started && !rest.empty()) Interpreter::Of(lua).Tick(lua);
    if (!std::exchange(started, true) && is_bytecode) {
      *size = 1;
      return " ";  // a blank before bytecode makes it a text, and a syntax error
    }
    const std::string_view piece = rest.Next(kPieceBytes);
    *size = piece.size();
    return piece.data();
  }
};

int Loaded(lua_State* lua, int status) {
  Interpreter::Of(lua).RaiseIfLeft(lua);
  if (status == 0) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int LoadString(lua_State* lua) {
  size_t size = 0;
  const char* text = luaL_checklstring(lua, 1, &size);
  const char* name = luaL_optstring(lua, 2, text);
  return Loaded(lua, CompileText(lua, {text, size}, name));
}

// The first argument is a function that returns the text piece by piece; the newest is kept as the
// third.
const char* ReadFromFunction(lua_State* lua, void* data, size_t* size) {
  auto& source = *static_cast<Source*>(data);
  if (!source.rest.empty()) return source.Next(lua, size);
  *size = 0;
  // Lua asks again after an end that came at once, when the name of the chunk can be collected
  // already.
  if (source.ended) return nullptr;
  luaL_checkstack(lua, 2, "too many nested functions");
  lua_pushvalue(lua, 1);
  lua_call(lua, 0, 1);
  if (lua_isnil(lua, -1)) {
    source.ended = true;
    return nullptr;
  }
  if (lua_isstring(lua, -1) == 0) luaL_error(lua, "reader function must return a string");
  lua_replace(lua, 3);
  const char* text = lua_tolstring(lua, 3, size);
  source.ended = *size == 0;
  source.Continue({text, *size});
  return source.Next(lua, size);
}

int Load(lua_State* lua) {
  CheckThreadStack(lua);
  const char* name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  lua_settop(lua, 3);
  Source source;
  return Loaded(lua, lua_load(lua, ReadFromFunction, &source, name));
}

const char* ReadText(lua_State* lua, void* data, size_t* size) {
  return static_cast<Source*>(data)->Next(lua, size);
}

}  // namespace

int CompileText(lua_State* lua, std::string_view text, const char* name) {
  Source source;
  source.Continue(text);
  return lua_load(lua, ReadText, &source, name);
}

void PutLoadingFunctions(lua_State* lua) {
  lua_pushcfunction(lua, Load);
  lua_setfield(lua, -2, "load");
  lua_pushcfunction(lua, LoadString);
  lua_setfield(lua, -2, "loadstring");
}

}  // namespace holdfast::script
