// Measures the reply that a Lua value would become (from_lua.h) before any of it is written. A
// table can contain itself or the same table many times, so a small value can describe a reply that
// fits in no memory.
//
// It runs on the thread that makes the reply, runs no code of the script and raises no Lua error.
#pragma once

#include <cstddef>
#include <cstdint>

struct lua_State;

namespace holdfast::script {

class Host;

struct ReplyLimits {
  size_t elements;
  size_t bytes;  // of strings
  int depth;     // a table that is nested deeper becomes an error inside the reply
};

// The slots of Lua's stack that one level of a reply needs: a table, its field, and the key and the
// value of one element.
inline constexpr int kSlotsPerReplyLevel = 4;

enum class ReplySize : uint8_t {
  kSmall,
  kLarge,  // writing it takes long
  kTooLarge,
  kInterrupted,  // by Host::Tick
};

// Measures the value on the top of the stack and leaves it there.
ReplySize MeasureReply(lua_State* lua, const ReplyLimits& limits, Host& host);

}  // namespace holdfast::script
