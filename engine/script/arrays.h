// Replaces Lua's array functions with ones that have the same results and errors. Those of `table`
// cannot be interrupted. In Debian's `unpack` the compiler has removed a check, so bounds that
// overflow make it write beyond the stack. The functions run on the thread of their Lua state.
#pragma once

struct lua_State;

namespace holdfast::script {

// Replaces them in the globals, which are on the top of the stack.
void PutArrayFunctions(lua_State* lua);

}  // namespace holdfast::script
