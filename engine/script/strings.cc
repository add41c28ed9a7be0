#include "engine/script/strings.h"

#include <algorithm>
#include <cstring>
#include <lua5.1/lua.hpp>
#include <string_view>

#include "engine/script/interpreter.h"
#include "engine/script/libraries/guards.h"
#include "engine/script/pattern.h"
#include "holdfast/text.h"

namespace holdfast::script {
namespace {

std::string_view TextArgument(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

// Where to begin: from 1, from the end if negative, within the text.
size_t StartArgument(lua_State* lua, int index, size_t size) {
  const auto length = static_cast<lua_Integer>(size);
  lua_Integer start = luaL_optinteger(lua, index, 1);
  if (start < 0) start = std::max<lua_Integer>(start + length + 1, 0);
  return static_cast<size_t>(std::clamp<lua_Integer>(start - 1, 0, length));
}

bool IsPlain(std::string_view pattern) {
  return UntilNul(pattern).find_first_of("^$*+?.([%-") == std::string_view::npos;
}

int FindPlain(lua_State* lua, std::string_view text, std::string_view wanted, size_t start) {
  // Unlike std::string_view's, its time is linear whatever the texts.
  const void* found =
      memmem(text.data() + start, text.size() - start, wanted.data(), wanted.size());
  if (found == nullptr) {
    lua_pushnil(lua);
    return 1;
  }
  const auto at = static_cast<lua_Integer>(static_cast<const char*>(found) - text.data());
  lua_pushinteger(lua, at + 1);
  lua_pushinteger(lua, at + static_cast<lua_Integer>(wanted.size()));
  return 2;
}

int FindOrMatch(lua_State* lua, bool find) {
  const std::string_view text = TextArgument(lua, 1);
  std::string_view pattern = TextArgument(lua, 2);
  size_t start = StartArgument(lua, 3, text.size());
  if (find && (lua_toboolean(lua, 4) != 0 || IsPlain(pattern))) {
    return FindPlain(lua, text, pattern, start);
  }
  const bool anchored = pattern.starts_with('^');
  if (anchored) pattern.remove_prefix(1);
  PatternMatcher matcher(lua, text, pattern);
  do {
    const size_t end = matcher.MatchAt(start);
    if (end == PatternMatcher::kNoMatch) continue;
    if (!find) return matcher.PushCaptures(start, end);
    lua_pushinteger(lua, static_cast<lua_Integer>(start) + 1);
    lua_pushinteger(lua, static_cast<lua_Integer>(end));
    return 2 + (matcher.captures() == 0 ? 0 : matcher.PushCaptures(start, end));
  } while (++start <= text.size() && !anchored);
  lua_pushnil(lua);
  return 1;
}

int Find(lua_State* lua) { return FindOrMatch(lua, true); }
int Match(lua_State* lua) { return FindOrMatch(lua, false); }

// Upvalues: text, pattern, where to go on.
int NextMatch(lua_State* lua) {
  const std::string_view text = TextArgument(lua, lua_upvalueindex(1));
  PatternMatcher matcher(lua, text, TextArgument(lua, lua_upvalueindex(2)));
  auto start = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  for (; start <= text.size(); ++start) {
    const size_t end = matcher.MatchAt(start);
    if (end == PatternMatcher::kNoMatch) continue;
    lua_pushinteger(lua, static_cast<lua_Integer>(end == start ? end + 1 : end));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.PushCaptures(start, end);
  }
  return 0;
}

int MatchAll(lua_State* lua) {
  TextArgument(lua, 1);
  TextArgument(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, Guarded<NextMatch>, 3);
  return 1;
}

void AddTemplate(lua_State* lua, luaL_Buffer& result, const PatternMatcher& matcher, size_t start,
                 size_t end) {
  const std::string_view text = TextArgument(lua, 3);
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      luaL_addchar(&result, text[i]);
      continue;
    }
    ++i;  // a '%' at the end stands for the NUL behind it
    const char digit = i < text.size() ? text[i] : '\0';
    if (digit < '0' || digit > '9') {
      luaL_addchar(&result, digit);
    } else if (digit == '0') {
      luaL_addlstring(&result, lua_tostring(lua, 1) + start, end - start);
    } else {
      matcher.PushCapture(static_cast<size_t>(digit - '1'), start, end);
      luaL_addvalue(&result);
    }
  }
}

// What takes the place of the match [start, end).
void AddReplacement(lua_State* lua, luaL_Buffer& result, const PatternMatcher& matcher,
                    size_t start, size_t end) {
  const int type = lua_type(lua, 3);
  if (type == LUA_TNUMBER || type == LUA_TSTRING) {
    return AddTemplate(lua, result, matcher, start, end);
  }
  if (type == LUA_TFUNCTION) {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.PushCaptures(start, end), 1);
  } else {
    matcher.PushCapture(0, start, end);
    lua_gettable(lua, 3);
  }
  if (lua_toboolean(lua, -1) == 0) {
    lua_pop(lua, 1);
    lua_pushlstring(lua, lua_tostring(lua, 1) + start, end - start);
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  luaL_addvalue(&result);
}

int Substitute(lua_State* lua) {
  CheckThreadStack(lua);
  const std::string_view text = TextArgument(lua, 1);
  std::string_view pattern = TextArgument(lua, 2);
  const int type = lua_type(lua, 3);
  const int most = luaL_optint(lua, 4, static_cast<int>(text.size() + 1));
  luaL_argcheck(
      lua,
      type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION || type == LUA_TTABLE, 3,
      "string/function/table expected");
  const bool anchored = pattern.starts_with('^');
  if (anchored) pattern.remove_prefix(1);
  PatternMatcher matcher(lua, text, pattern);
  luaL_Buffer result;
  luaL_buffinit(lua, &result);
  size_t at = 0;
  int count = 0;
  while (count < most) {
    const size_t end = matcher.MatchAt(at);
    if (end != PatternMatcher::kNoMatch) {
      ++count;
      AddReplacement(lua, result, matcher, at, end);
    }
    if (end != PatternMatcher::kNoMatch && end > at) {
      at = end;
    } else if (at < text.size()) {
      luaL_addchar(&result, text[at++]);
    } else {
      break;
    }
    if (anchored) break;
  }
  luaL_addlstring(&result, text.data() + at, text.size() - at);
  luaL_pushresult(&result);
  lua_pushinteger(lua, count);
  return 2;
}

int Repeat(lua_State* lua) {
  const std::string_view text = TextArgument(lua, 1);
  const lua_Integer times = luaL_checkinteger(lua, 2);
  if (times <= 0 || text.empty()) {
    lua_pushliteral(lua, "");
    return 1;
  }
  const auto count = static_cast<size_t>(times);
  // Once to make it, once as a string.
  Interpreter& interpreter = Interpreter::Of(lua);
  if (text.size() > interpreter.options().most_bytes / 2 / count ||
      !interpreter.MakeRoom(lua, 2 * text.size() * count)) {
    return luaL_error(lua, "resulting string too large");
  }
  const size_t size = text.size() * count;
  auto* const made = static_cast<char*>(lua_newuserdata(lua, size));
  std::memcpy(made, text.data(), text.size());
  for (size_t filled = text.size(); filled < size;) {
    const size_t more = std::min(filled, size - filled);
    std::memcpy(made + filled, made, more);
    filled += more;
  }
  lua_pushlstring(lua, made, size);
  return 1;
}

constexpr luaL_Reg kFunctions[] = {
    {"find", Guarded<Find>}, {"match", Guarded<Match>},     {"gmatch", MatchAll},
    {"gfind", MatchAll},     {"gsub", Guarded<Substitute>}, {"rep", Repeat},
};

}  // namespace

void PutStringFunctions(lua_State* lua) {
  for (const luaL_Reg& function : kFunctions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

}  // namespace holdfast::script
