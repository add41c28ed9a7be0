// Gives scripts and functions the same globals as Redis does, all read-only. None of them reaches
// files, the process or other scripts, and a script cannot leave anything behind for the next one.
// These functions run on the thread of their Lua state and raise Lua errors.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

struct lua_State;

namespace holdfast::script {

// Makes the globals of a new state.
int BuildSandbox(lua_State* lua);

enum class Surroundings : uint8_t {
  kScript,    // EVAL: with KEYS and ARGV
  kFunction,  // FCALL
  kLibrary,   // FUNCTION LOAD: `redis`, with redis.register_function, and nothing else
};
// For whatever is compiled or called next.
void Enter(lua_State* lua, Surroundings surroundings);

// Pushes what lua_pcall calls where there is an error: NotePlace (catching.h).
void PushErrorHandler(lua_State* lua);
// Pushes an array of texts.
void PushTexts(lua_State* lua, std::span<const std::string_view> texts);
// KEYS and ARGV of scripts.
void SetArguments(lua_State* lua, std::span<const std::string_view> keys,
                  std::span<const std::string_view> args);

}  // namespace holdfast::script
