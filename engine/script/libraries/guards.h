// Guards for the C++ functions that Lua calls. They turn a lack of stack or of heap memory into an
// error of the script. They run on the thread that runs the script.
#pragma once

#include <cstddef>

struct lua_State;

namespace holdfast::script {

// The stack that must remain for the code that has no guard: Lua's own 200 levels of nested calls,
// its parser, and a command that the script calls.
inline constexpr size_t kStackReserveBytes = 512 << 10;

// Raises "C stack overflow" if only the reserve is left. Every function that recurses over its
// input, or that calls back into Lua from a large frame, calls this first.
void CheckThreadStack(lua_State* lua);

// Lua catches every C++ exception but leaves an arbitrary value as the error. Functions that use
// standard containers are therefore registered as Guarded<Function>, which turns std::bad_alloc
// into the error "not enough memory".
int CallGuarded(lua_State* lua, int (*function)(lua_State*));
template <int (*kFunction)(lua_State*)>
int Guarded(lua_State* lua) {
  return CallGuarded(lua, kFunction);
}

}  // namespace holdfast::script
