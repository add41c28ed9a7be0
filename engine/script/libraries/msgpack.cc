// The global `cmsgpack`: Lua's values as MessagePack and back.
#include <algorithm>
#include <limits>
#include <lua5.1/lua.hpp>

#include "engine/script/libraries/guards.h"
#include "engine/script/libraries/libraries.h"
#include "engine/script/libraries/msgpack_reader.h"
#include "engine/script/libraries/msgpack_writer.h"
#include "engine/script/libraries/output.h"

namespace holdfast::script {

namespace {

int PackAll(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  if (lua_checkstack(lua, count) == 0) {
    return luaL_argerror(lua, 0, "Too many arguments for MessagePack pack.");
  }
  Output output(lua);
  MsgpackWriter writer(lua, output);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    writer.WriteTop();
  }
  output.Push();
  return 1;
}

size_t CheckedOffset(lua_State* lua, lua_Integer limit, lua_Integer offset, size_t size) {
  const int shown_size = static_cast<int>(size);
  if (offset < 0 || limit < 0) {  // the size stands where the limit should: Redis's words
    luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
               static_cast<int>(offset), shown_size);
  }
  if (static_cast<size_t>(offset) > size) {
    luaL_error(lua, "Start offset %d greater than input length %d.", static_cast<int>(offset),
               shown_size);
  }
  return static_cast<size_t>(offset);
}

// Up to `limit`; returns how many.
int PushValues(MsgpackReader& reader, lua_Integer limit) {
  int count = 0;
  for (; reader.left() > 0 && count < limit; ++count) reader.Push();
  return count;
}

int UnpackAll(lua_State* lua) {
  size_t size = 0;
  const char* data = luaL_checklstring(lua, 1, &size);
  MsgpackReader reader(lua, {data, size});
  return PushValues(reader, std::numeric_limits<int>::max());
}

// The results are the offset where to go on, -1 at the end, and the values.
int UnpackSome(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  lua_settop(lua, std::min(lua_gettop(lua), 1));
  if (limit == 0 && offset == 0) return UnpackAll(lua);  // Redis's way to say "all"
  size_t size = 0;
  const char* data = luaL_checklstring(lua, 1, &size);
  const size_t begin = CheckedOffset(lua, limit, offset, size);
  MsgpackReader reader(lua, {data + begin, size - begin});
  const int count = PushValues(reader, limit);
  luaL_checkstack(lua, 1, "in function mp_unpack_full");
  const size_t left = reader.left();
  lua_pushinteger(lua, left == 0 ? -1 : static_cast<lua_Integer>(size - left));
  lua_insert(lua, 2);
  return count + 1;
}

int UnpackOne(lua_State* lua) { return UnpackSome(lua, 1, luaL_optinteger(lua, 2, 0)); }

int UnpackLimit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  return UnpackSome(lua, limit, luaL_optinteger(lua, 3, 0));
}

constexpr luaL_Reg kMsgpackFunctions[] = {{"pack", Guarded<PackAll>},
                                          {"unpack", UnpackAll},
                                          {"unpack_one", UnpackOne},
                                          {"unpack_limit", UnpackLimit},
                                          {nullptr, nullptr}};

// What scripts may ask the library about itself.
constexpr const char* kMsgpackFacts[][2] = {
    {"_NAME", "cmsgpack"},
    {"_VERSION", "lua-cmsgpack 0.4.0"},
    {"_DESCRIPTION", "MessagePack C implementation for Lua"}};

}  // namespace

void OpenMsgpack(lua_State* lua) {
  lua_newtable(lua);
  luaL_register(lua, nullptr, kMsgpackFunctions);
  for (const auto& [name, text] : kMsgpackFacts) {
    lua_pushstring(lua, text);
    lua_setfield(lua, -2, name);
  }
  lua_setglobal(lua, "cmsgpack");
}

}  // namespace holdfast::script
