// Implements redis.register_command, with which a Lua module declares its commands while it is
// being loaded.
#pragma once

struct lua_State;

namespace holdfast::script {

// For the table `redis`.
int RegisterCommand(lua_State* lua);

}  // namespace holdfast::script
