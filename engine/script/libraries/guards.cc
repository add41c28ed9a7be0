#include "engine/script/libraries/guards.h"

#include <lua5.1/lua.hpp>
#include <new>

#include "holdfast/thread_stack.h"

namespace holdfast::script {

void CheckThreadStack(lua_State* lua) {
  if (StackBytesLeft() < kStackReserveBytes) luaL_error(lua, "C stack overflow");
}

int CallGuarded(lua_State* lua, int (*function)(lua_State*)) {
  try {
    return function(lua);
  } catch (const std::bad_alloc&) {
    lua_settop(lua, 0);
  }
  lua_pushliteral(lua, "not enough memory");  // Lua keeps this string, so it needs no allocation
  return lua_error(lua);
}

}  // namespace holdfast::script
