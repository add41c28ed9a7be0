// The libraries that Redis gives to scripts besides Lua's own. Each function leaves a table in the
// global variable named beside it, and the stack as it was. Debian's packages of these libraries
// are not used: they are made for the Lua of C programs, end the process when memory is short, and
// answer otherwise than Redis here and there.
//
// Called by the owner of the state, once for each state, in protected mode: an error is Lua's. What
// a script hands in, however large, deep or damaged, ends in a result or in an error of the script.
// A value that is too deep for the thread's stack is an error too (guards.h).
#pragma once

struct lua_State;

namespace holdfast::script {

void OpenBit(lua_State* lua);      // bit
void OpenJson(lua_State* lua);     // cjson
void OpenMsgpack(lua_State* lua);  // cmsgpack
void OpenStruct(lua_State* lua);   // struct

}  // namespace holdfast::script
