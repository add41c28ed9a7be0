#include "engine/script/from_lua.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <lua5.1/lua.hpp>
#include <string>

#include "engine/script/interpreter.h"
#include "engine/script/reply_size.h"
#include "engine/support/printable.h"
#include "holdfast/reply.h"
#include "holdfast/text.h"
#include "holdfast/thread_stack.h"

namespace holdfast::script {
namespace {

// Only a value that contains the same table or string many times can exceed these limits.
ReplyLimits LimitsOfReply(const Interpreter& interpreter) {
  constexpr size_t kExtraElements = 8'000'000;
  constexpr size_t kExtraBytes = size_t{512} << 20;
  constexpr size_t kLuaBytesPerElement = 16;
  // This also leaves an embedded caller the stack to walk and to destroy the reply.
  constexpr size_t kStackBytesPerLevel = 1000;
  constexpr size_t kLeastDepth = 32;
  const size_t depth =
      std::clamp<size_t>(StackBytesLeft() / kStackBytesPerLevel, kLeastDepth, LUAI_MAXCSTACK);
  return {.elements = kExtraElements + interpreter.used_bytes() / kLuaBytesPerElement,
          .bytes = kExtraBytes + interpreter.used_bytes(),
          .depth = static_cast<int>(depth)};
}

// Cut towards zero. What no int64_t can hold is what x86 makes of it.
int64_t WholeNumber(double value) {
  constexpr double kBound = 0x1p63;
  if (value >= -kBound && value < kBound) return static_cast<int64_t>(value);
  return std::numeric_limits<int64_t>::min();
}

std::string_view TextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return {text, size};
}

class ValueReplier {
 public:
  // `host` gets ticks while the reply is written. It may be null.
  ValueReplier(lua_State* lua, int protocol, int most_depth, Host* host, ReplySink& reply,
               std::vector<std::string>& uncounted_errors)
      : lua_(lua),
        protocol_(protocol),
        levels_left_(most_depth),
        host_(host),
        reply_(reply),
        uncounted_errors_(uncounted_errors) {}

  // Half a reply cannot be taken back, so an exception of the sink ends the process.
  void ReplyWhole() noexcept { Reply(); }

 private:
  void Reply() {
    if (host_ != nullptr && ReplyIfKilled()) return lua_pop(lua_, 1);
    if (lua_checkstack(lua_, kSlotsPerReplyLevel) == 0 ||
        (levels_left_ == 0 && lua_istable(lua_, -1))) {
      ReplyOwnError("ERR reached lua stack limit");
      return lua_pop(lua_, 1);
    }
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        reply_.BulkString(TextAt(lua_, -1));
        break;
      case LUA_TBOOLEAN:
        ReplyBoolean(lua_toboolean(lua_, -1) != 0);
        break;
      case LUA_TNUMBER:
        reply_.Integer(WholeNumber(lua_tonumber(lua_, -1)));
        break;
      case LUA_TTABLE:
        --levels_left_;
        ReplyTable();
        ++levels_left_;
        break;
      default:
        reply_.Null();
    }
    lua_pop(lua_, 1);
  }

  // The elements that were announced must follow: the first is an error and the others are null.
  bool ReplyIfKilled() {
    constexpr size_t kValuesBetweenTicks = 4096;
    if (killed_) {
      reply_.Null();
    } else if (++values_ % kValuesBetweenTicks == 0 && !host_->Tick()) {
      killed_ = true;
      ReplyOwnError("ERR Script killed by user with SCRIPT KILL... The reply is incomplete.");
    }
    return killed_;
  }

  void ReplyBoolean(bool value) {
    if (protocol_ >= 3) return reply_.Boolean(value);
    if (value) return reply_.Integer(1);
    reply_.Null();
  }

  // A table with a field of a certain name and type is not an array.
  void ReplyTable() {
    const bool replied = ReplyField("err", LUA_TSTRING, &ValueReplier::ReplyError) ||
                         ReplyField("ok", LUA_TSTRING, &ValueReplier::ReplyStatus) ||
                         ReplyField("double", LUA_TNUMBER, &ValueReplier::ReplyDouble) ||
                         ReplyField("big_number", LUA_TSTRING, &ValueReplier::ReplyBigNumber) ||
                         ReplyField("verbatim_string", LUA_TTABLE, &ValueReplier::ReplyVerbatim) ||
                         ReplyField("map", LUA_TTABLE, &ValueReplier::ReplyMap) ||
                         ReplyField("set", LUA_TTABLE, &ValueReplier::ReplySet);
    if (!replied) ReplyArray();
  }

  // Each member replies the field, which is on the top of the stack, and leaves it there. False: it
  // cannot.
  bool ReplyField(const char* name, int type, bool (ValueReplier::*member)()) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    const bool replied = lua_type(lua_, -1) == type && (this->*member)();
    lua_pop(lua_, 1);
    return replied;
  }

  void ReplyOwnError(std::string_view text) {
    reply_.Error(text);
    uncounted_errors_.emplace_back(reply_.error_code());
  }

  bool ReplyError() {
    const std::string_view text = UntilNul(TextAt(lua_, -1));
    lua_pushvalue(lua_, -2);
    const bool counted = IsCountedError(lua_);
    lua_pop(lua_, 1);
    counted ? reply_.Error(text) : ReplyOwnError(text);
    return true;
  }

  bool ReplyStatus() {
    reply_.SimpleString(CopyWithoutBreaks(UntilNul(TextAt(lua_, -1))));
    return true;
  }

  bool ReplyDouble() {
    reply_.Double(lua_tonumber(lua_, -1));
    return true;
  }

  bool ReplyBigNumber() {
    reply_.BigNumber(CopyWithoutBreaks(TextAt(lua_, -1)));
    return true;
  }

  bool ReplyVerbatim() {
    constexpr size_t kFormatBytes = 3;
    lua_pushliteral(lua_, "format");
    lua_rawget(lua_, -2);
    lua_pushliteral(lua_, "string");
    lua_rawget(lua_, -3);
    const bool whole = lua_type(lua_, -1) == LUA_TSTRING && lua_type(lua_, -2) == LUA_TSTRING;
    if (whole) {
      std::string format(UntilNul(TextAt(lua_, -2)));
      format.resize(kFormatBytes, ' ');
      reply_.Verbatim(format, TextAt(lua_, -1));
    }
    lua_pop(lua_, 2);
    return whole;
  }

  size_t CountFields() {
    size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    return count;
  }

  bool ReplyMap() {
    reply_.Map(CountFields());
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      Reply();  // the key
      Reply();  // the value
    }
    return true;
  }

  bool ReplySet() {
    reply_.Set(CountFields());
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pop(lua_, 1);
      lua_pushvalue(lua_, -1);
      Reply();
    }
    return true;
  }

  // Up to its first nil.
  void ReplyArray() {
    int length = 0;
    for (bool more = true; more; lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, -1, length + 1);
      more = !lua_isnil(lua_, -1);
      if (more) ++length;
    }
    reply_.Array(static_cast<size_t>(length));
    for (int i = 1; i <= length; ++i) {
      lua_rawgeti(lua_, -1, i);
      Reply();
    }
  }

  lua_State* const lua_;
  const int protocol_;
  int levels_left_;
  Host* const host_;
  size_t values_ = 0;
  bool killed_ = false;
  ReplySink& reply_;
  std::vector<std::string>& uncounted_errors_;
};

}  // namespace

bool ReplyValue(lua_State* lua, const RunState& run, ReplySink& reply,
                std::vector<std::string>& uncounted_errors) {
  ReplyLimits limits{};
  ReplySize size = ReplySize::kSmall;
  if (lua_istable(lua, -1)) {
    limits = LimitsOfReply(Interpreter::Of(lua));
    size = MeasureReply(lua, limits, run.host);
  }
  if (size == ReplySize::kInterrupted) return false;
  if (size == ReplySize::kTooLarge) {
    reply.Error("ERR The reply of the script is too large: it repeats tables or strings too often");
    uncounted_errors.emplace_back(reply.error_code());
    lua_pop(lua, 1);
    return true;
  }
  Host* const host = size == ReplySize::kLarge ? &run.host : nullptr;
  if (host != nullptr && !host->BeginLongReply()) return false;
  ValueReplier(lua, run.protocol, limits.depth, host, reply, uncounted_errors).ReplyWhole();
  return true;
}

bool IsCountedError(lua_State* lua) {
  lua_pushliteral(lua, "ignore_error_stats_update");
  lua_rawget(lua, -2);
  const bool counted = lua_toboolean(lua, -1) != 0;
  lua_pop(lua, 1);
  return counted;
}

}  // namespace holdfast::script
