#include "engine/script/arrays.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <limits>
#include <lua5.1/lua.hpp>
#include <string_view>
#include <vector>

#include "engine/script/frozen.h"
#include "engine/script/interpreter.h"
#include "engine/script/libraries/guards.h"

namespace holdfast::script {
namespace {

int Length(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(lua_objlen(lua, 1));
}

int Unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int first = luaL_optint(lua, 2, 1);
  const int last = lua_isnoneornil(lua, 3) ? Length(lua) : luaL_checkint(lua, 3);
  if (first > last) return 0;
  const int64_t count = int64_t{last} - first + 1;
  if (count > std::numeric_limits<int>::max() ||
      lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

int Insert(lua_State* lua) {
  const int end = Length(lua) + 1;
  int place = end;
  if (lua_gettop(lua) == 3) {
    place = luaL_checkint(lua, 2);
    Interpreter& interpreter = Interpreter::Of(lua);
    for (int i = std::max(end, place); i > place; --i) {
      interpreter.Charge(lua, 1);
      lua_rawgeti(lua, 1, i - 1);
      lua_rawseti(lua, 1, i);
    }
  } else if (lua_gettop(lua) != 2) {
    return luaL_error(lua, "wrong number of arguments to 'insert'");
  }
  lua_rawseti(lua, 1, place);
  return 0;
}

int Concat(lua_State* lua) {
  Interpreter::Of(lua).Charge(lua, static_cast<size_t>(Length(lua)));
  return CallReplaced(lua);
}

int Remove(lua_State* lua) {
  const int end = Length(lua);
  const int place = luaL_optint(lua, 2, end);
  if (place < 1 || place > end) return 0;
  Interpreter& interpreter = Interpreter::Of(lua);
  lua_rawgeti(lua, 1, place);
  for (int i = place; i < end; ++i) {
    interpreter.Charge(lua, 1);
    lua_rawgeti(lua, 1, i + 1);
    lua_rawseti(lua, 1, i);
  }
  lua_pushnil(lua);
  lua_rawseti(lua, 1, end);
  return 1;
}

// Calls the second argument with the key and value on the top of the stack, which are taken. True:
// it has pushed a result, which ends the walk.
bool Visit(lua_State* lua) {
  Interpreter::Of(lua).Charge(lua, 1);  // a C function has no instructions
  lua_pushvalue(lua, 2);
  lua_insert(lua, -3);
  lua_call(lua, 2, 1);
  if (!lua_isnil(lua, -1)) return true;
  lua_pop(lua, 1);
  return false;
}

int ForEach(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  lua_pushnil(lua);
  while (lua_next(lua, 1) != 0) {
    lua_pushvalue(lua, -2);
    lua_insert(lua, -2);
    if (Visit(lua)) return 1;
  }
  return 0;
}

int ForEachIndex(lua_State* lua) {
  const int length = Length(lua);
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  for (int i = 1; i <= length; ++i) {
    lua_pushinteger(lua, i);
    lua_rawgeti(lua, 1, i);
    if (Visit(lua)) return 1;
  }
  return 0;
}

// Pauses now and then.
class Comparer {
 public:
  explicit Comparer(lua_State* lua) : lua_(lua), interpreter_(Interpreter::Of(lua)) {}
  bool operator()(double one, double other) const {
    interpreter_.Charge(lua_, 1);
    return one < other;
  }
  bool operator()(std::string_view one, std::string_view other) const {
    constexpr size_t kBytesInAStep = 64;
    interpreter_.Charge(lua_, 1 + std::min(one.size(), other.size()) / kBytesInAStep);
    return one < other;
  }

 private:
  lua_State* const lua_;
  Interpreter& interpreter_;
};

void Push(lua_State* lua, double value) { lua_pushnumber(lua, value); }
void Push(lua_State* lua, std::string_view text) { lua_pushlstring(lua, text.data(), text.size()); }

bool Read(lua_State* lua, double& value) {
  value = lua_tonumber(lua, -1);
  return lua_type(lua, -1) == LUA_TNUMBER && !std::isnan(value);
}
bool Read(lua_State* lua, std::string_view& text) {
  if (lua_type(lua, -1) != LUA_TSTRING) return false;
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, -1, &size);
  text = {bytes, size};
  return true;
}

// False: they are not all of this type, and nothing has changed.
template <typename Value>
bool SortAll(lua_State* lua, int length) {
  std::vector<Value> values;  // grows: an array with holes may have a length without the items
  for (int i = 1; i <= length; ++i) {
    lua_rawgeti(lua, 1, i);
    const bool read = Read(lua, values.emplace_back());
    lua_pop(lua, 1);
    if (!read) return false;
  }
  std::sort(values.begin(), values.end(), Comparer(lua));
  // Each is in the table still, so that no text has gone.
  lua_createtable(lua, length, 0);
  for (int i = 0; i < length; ++i) {
    Push(lua, values[static_cast<size_t>(i)]);
    lua_rawseti(lua, -2, i + 1);
  }
  for (int i = 1; i <= length; ++i) {
    lua_rawgeti(lua, -1, i);
    lua_rawseti(lua, 1, i);
  }
  return true;
}

// Compares for Lua's own way to sort, with the function that is the upvalue or as `<` does.
int IsLess(lua_State* lua) {
  Interpreter::Of(lua).Charge(lua, 1);
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
  }
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 2, 1);
  return 1;
}

// Whether `<` knows each two of the items. If not, the error has to be that of Lua's own function,
// or it would not tell the script's line.
bool AreComparable(lua_State* lua, int length) {
  lua_rawgeti(lua, 1, 1);
  const int type = lua_type(lua, -1);
  bool comparable = type == LUA_TNUMBER || luaL_getmetafield(lua, -1, "__lt") != 0;
  for (int i = 2; comparable && i <= length; ++i) {
    lua_rawgeti(lua, 1, i);
    comparable = lua_type(lua, -1) == type;
    lua_pop(lua, 1);
  }
  lua_settop(lua, 2);
  return comparable;
}

// Where values are equal without being the same, the order is that of Lua's own way to sort.
int Sort(lua_State* lua) {
  CheckThreadStack(lua);
  const int length = Length(lua);
  lua_settop(lua, 2);
  const bool ordinary = lua_isnil(lua, 2);
  // A function of the script's own has instructions, which make pauses.
  if (length < 2 || (!ordinary && lua_iscfunction(lua, 2) == 0)) return CallReplaced(lua);
  if (ordinary) {
    lua_rawgeti(lua, 1, 1);
    const int type = lua_type(lua, -1);
    lua_pop(lua, 1);
    if (type == LUA_TNUMBER && SortAll<double>(lua, length)) return 0;
    if (type == LUA_TSTRING && SortAll<std::string_view>(lua, length)) return 0;
    if (!AreComparable(lua, length)) return CallReplaced(lua);
  }
  lua_pushcclosure(lua, IsLess, 1);
  return CallReplaced(lua);
}

constexpr Replacement kOfTable[] = {{"concat", Concat}, {"sort", Guarded<Sort>}};

}  // namespace

void PutArrayFunctions(lua_State* lua) {
  lua_pushcfunction(lua, Unpack);
  lua_setfield(lua, -2, "unpack");
  lua_getfield(lua, -1, "table");
  lua_pushcfunction(lua, Insert);
  lua_setfield(lua, -2, "insert");
  lua_pushcfunction(lua, Remove);
  lua_setfield(lua, -2, "remove");
  lua_pushcfunction(lua, ForEach);
  lua_setfield(lua, -2, "foreach");
  lua_pushcfunction(lua, ForEachIndex);
  lua_setfield(lua, -2, "foreachi");
  Replace(lua, kOfTable);
  lua_pop(lua, 1);
}

}  // namespace holdfast::script
