// Replaces some functions of Lua's `string`. Those with patterns must be interruptible (pattern.h),
// and `rep` must be fast and stay within the memory limit. They run on the thread of their Lua
// state and raise Lua errors.
#pragma once

struct lua_State;

namespace holdfast::script {

// Puts them into the table on the top of the stack.
void PutStringFunctions(lua_State* lua);

}  // namespace holdfast::script
