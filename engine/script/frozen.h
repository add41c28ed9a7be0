// Implements read-only tables, which Lua 5.1 lacks. A script gets a view: an empty table whose
// metatable reads from the real table and refuses writes. Lua's functions that bypass metatables
// are replaced, so a script can neither write to a view nor reach the real table. These functions
// run on the thread of their Lua state and raise Lua errors.
#pragma once

#include <span>

struct lua_State;

namespace holdfast::script {

// Replaces the table on the top of the stack by a view of it.
void Freeze(lua_State* lua);
// The same, and what getmetatable says of the view is the view below it on the stack, which is
// taken.
void FreezeWithMetatable(lua_State* lua);
// Makes the view at `index` read from the table on the top of the stack, which is taken.
void Redirect(lua_State* lua, int index);
// Pushes the table behind the view at `index`; pushes nothing and answers false for all else.
bool PushBehind(lua_State* lua, int index);

// A function that takes the place of Lua's own of this name, which is its first upvalue.
struct Replacement {
  const char* name;
  int (*function)(lua_State*);
};
// In the table on the top of the stack.
void Replace(lua_State* lua, std::span<const Replacement> replacements);
// Calls what was replaced, as if it had been called itself.
int CallReplaced(lua_State* lua);

// Replaces what passes by metatables in the globals, which are on the top of the stack.
void MakeFrozenAware(lua_State* lua);
// Takes the view of `string` from the stack, which scripts find in getmetatable("").
void FreezeMetatableOfStrings(lua_State* lua);

}  // namespace holdfast::script
