// Builds the `redis` table of scripts. It runs on the Lua state's thread and raises Lua errors.
#pragma once

struct lua_State;

namespace holdfast::script {

// Push a table each: what any script has, what only EVAL adds to it, and what there is while a
// library is loaded, redis.register_function aside.
void PushRedis(lua_State* lua);
void AddDebugging(lua_State* lua);
void PushRedisOfLoading(lua_State* lua);

// math.random and math.randomseed, put into the table on the top of the stack.
void PutRandomFunctions(lua_State* lua);

}  // namespace holdfast::script
