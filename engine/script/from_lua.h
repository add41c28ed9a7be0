// Converts the value that a script returns to a reply, as Redis does. It runs on the thread of the
// Lua state, runs no code of the script and raises no errors. A value that is nested too deeply
// becomes an error inside the reply, and a value that is too large is replaced by an error.
#pragma once

#include <string>
#include <vector>

struct lua_State;

namespace holdfast {
class ReplySink;
}

namespace holdfast::script {

struct RunState;

// Of the value on the top of the stack, which is taken. The protocol that the script chose by
// redis.setresp decides what true and false are. `uncounted_errors` is Ending's. Returns false if
// the host ended the run before anything was replied.
bool ReplyValue(lua_State* lua, const RunState& run, ReplySink& reply,
                std::vector<std::string>& uncounted_errors);

// Whether the table on the top of the stack is the error of a command.
bool IsCountedError(lua_State* lua);

}  // namespace holdfast::script
