#include "engine/script/libraries/json_writer.h"

#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>
#include <lua5.1/lua.hpp>

#include "engine/script/libraries/guards.h"

namespace holdfast::script {

namespace {

// For each byte the letter that follows its backslash; 'u' for a number, 0 for none.
constexpr auto kEscapes = [] {
  std::array<char, 256> escapes{};
  for (size_t control = 0; control < ' '; ++control) escapes[control] = 'u';
  escapes[0x7f] = 'u';
  escapes['\b'] = 'b';
  escapes['\t'] = 't';
  escapes['\n'] = 'n';
  escapes['\f'] = 'f';
  escapes['\r'] = 'r';
  for (const char same : {'"', '\\', '/'}) escapes[static_cast<uint8_t>(same)] = same;
  return escapes;
}();

constexpr char EscapeOf(char c) { return kEscapes[static_cast<uint8_t>(c)]; }

void AddEscaped(char c, Output& output) {
  const char escape = EscapeOf(c);
  if (escape != 'u') {
    const char text[] = {'\\', escape};
    return output.Add({text, sizeof(text)});
  }
  constexpr const char* kDigits = "0123456789abcdef";
  const char text[] = {'\\', 'u', '0', '0', kDigits[c >> 4], kDigits[c & 15]};
  output.Add({text, sizeof(text)});
}

}  // namespace

void JsonWriter::WriteTop(int depth) {
  switch (lua_type(lua_, -1)) {
    case LUA_TSTRING: {
      size_t length = 0;
      const char* text = lua_tolstring(lua_, -1, &length);
      return WriteText({text, length});
    }
    case LUA_TNUMBER:
      return WriteNumber(-1);
    case LUA_TBOOLEAN:
      return output_.Add(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
    case LUA_TTABLE:
      return WriteTable(depth + 1);
    case LUA_TNIL:
      return output_.Add("null");
    case LUA_TLIGHTUSERDATA:  // cjson.null
      if (lua_touserdata(lua_, -1) == nullptr) return output_.Add("null");
      [[fallthrough]];
    default:
      Refuse(-1, "type not supported");
  }
}

void JsonWriter::WriteText(std::string_view text) {
  output_.Add('"');
  size_t plain = 0;  // where the bytes begin that go out as they are
  for (size_t i = 0; i < text.size(); ++i) {
    if (EscapeOf(text[i]) == 0) continue;
    output_.Add(text.substr(plain, i - plain));
    AddEscaped(text[i], output_);
    plain = i + 1;
  }
  output_.Add(text.substr(plain));
  output_.Add('"');
}

void JsonWriter::WriteNumber(int index) {
  const double number = lua_tonumber(lua_, index);
  if (!std::isfinite(number)) {
    const auto invalid = static_cast<InvalidNumbers>(settings_.invalid_written);
    if (invalid == InvalidNumbers::kRefuse) Refuse(index, "must not be NaN or Inf");
    if (invalid == InvalidNumbers::kWriteNull) return output_.Add("null");
    if (std::isnan(number)) return output_.Add("nan");
  }
  char text[32];
  const auto written = std::to_chars(text, text + sizeof(text), number, std::chars_format::general,
                                     settings_.precision);
  output_.Add({text, static_cast<size_t>(written.ptr - text)});
}

void JsonWriter::WriteTable(int depth) {
  CheckThreadStack(lua_);
  // A key, its value and the text of an error.
  if (depth > settings_.max_write_depth || lua_checkstack(lua_, 3) == 0) {
    luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
  }
  const int size = ArraySize();
  if (size > 0) {
    WriteArray(size, depth);
  } else {
    WriteObject(depth);
  }
}

// The last index of the table on top of the stack; 0 if it is to be an object, as an empty one is.
int JsonWriter::ArraySize() {
  int64_t last = 0;
  int64_t items = 0;
  lua_pushnil(lua_);
  while (lua_next(lua_, -2) != 0) {
    lua_pop(lua_, 1);
    const double key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
    if (key < 1 || key > std::numeric_limits<int>::max() || std::floor(key) != key) {
      lua_pop(lua_, 1);
      return 0;
    }
    last = std::max(last, static_cast<int64_t>(key));
    ++items;
  }
  const bool sparse = settings_.sparse_ratio > 0 && last > items * settings_.sparse_ratio &&
                      last > settings_.sparse_safe;
  if (!sparse) return static_cast<int>(last);
  if (settings_.sparse_convert == 0) Refuse(-1, "excessively sparse array");
  return 0;
}

void JsonWriter::WriteArray(int size, int depth) {
  output_.Add('[');
  for (int i = 1; i <= size; ++i) {
    if (i > 1) output_.Add(',');
    lua_rawgeti(lua_, -1, i);
    WriteTop(depth);
    lua_pop(lua_, 1);
  }
  output_.Add(']');
}

void JsonWriter::WriteObject(int depth) {
  output_.Add('{');
  bool first = true;
  lua_pushnil(lua_);
  while (lua_next(lua_, -2) != 0) {
    if (!first) output_.Add(',');
    first = false;
    WriteKey();
    WriteTop(depth);
    lua_pop(lua_, 1);
  }
  output_.Add('}');
}

// The key stands below its value.
void JsonWriter::WriteKey() {
  const int type = lua_type(lua_, -2);
  if (type == LUA_TNUMBER) {
    output_.Add('"');
    WriteNumber(-2);
    output_.Add("\":");
  } else if (type == LUA_TSTRING) {
    size_t length = 0;
    const char* text = lua_tolstring(lua_, -2, &length);
    WriteText({text, length});
    output_.Add(':');
  } else {
    Refuse(-2, "table key must be a number or string");
  }
}

void JsonWriter::Refuse(int index, const char* reason) {
  luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), reason);
  __builtin_unreachable();
}

}  // namespace holdfast::script
