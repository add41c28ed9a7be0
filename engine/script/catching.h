// Replaces Lua's functions that catch errors (pcall, xpcall, coroutines), so that a script cannot
// catch being aborted or killed. They run on the thread of their Lua state and raise Lua errors.
#pragma once

struct lua_State;

namespace holdfast::script {

// Replaces them in the globals, which are on the top of the stack.
void PutCatchingFunctions(lua_State* lua);

// The handler of a run's errors, to which scripts have access as well: it makes a table of an
// error, and notes in it the line where it happened.
int NotePlace(lua_State* lua);

}  // namespace holdfast::script
