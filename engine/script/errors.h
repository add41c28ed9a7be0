// Builds the errors of `redis` as tables {err = "CODE text"}, on the thread of the Lua state.
#pragma once

#include <string_view>

struct lua_State;

namespace holdfast::script {

// "-CODE text" has a code of its own; anything else gets the code ERR.
void PushError(lua_State* lua, std::string_view text);
int RaiseError(lua_State* lua, std::string_view text);

}  // namespace holdfast::script
