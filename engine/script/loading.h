// Implements Lua's load and loadstring, and the function that compiles every script. Bytecode could
// do anything to the process, so it is read as text and gives a syntax error, as in Redis. These
// functions run on the thread of their Lua state and raise Lua errors.
#pragma once

#include <string_view>

struct lua_State;

namespace holdfast::script {

// Pushes the function or, if the answer is not 0, the error.
int CompileText(lua_State* lua, std::string_view text, const char* name);

// Replaces both in the globals, which are on the top of the stack.
void PutLoadingFunctions(lua_State* lua);

}  // namespace holdfast::script
