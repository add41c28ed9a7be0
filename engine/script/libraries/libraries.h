// The libraries that Redis gives to scripts besides Lua's own. Each function stores a table in the
// global variable named beside it, and leaves the stack unchanged. Debian's packages of these
// libraries are not used, because they are built for the Lua of C programs, end the process when
// memory is short, and sometimes give other results than Redis.
//
// The owner of a state calls each function once, in protected mode, and errors are Lua errors. Any
// input from a script, however large, deep or damaged, gives a result or an error of the script. A
// value that is too deep for the thread's stack is an error too (guards.h).
#pragma once

struct lua_State;

namespace holdfast::script {

void OpenBit(lua_State* lua);      // bit
void OpenJson(lua_State* lua);     // cjson
void OpenMsgpack(lua_State* lua);  // cmsgpack
void OpenStruct(lua_State* lua);   // struct

}  // namespace holdfast::script
