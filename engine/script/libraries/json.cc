// The global `cjson`: Lua's values as JSON and back, and the settings of that.
#include <limits>
#include <lua5.1/lua.hpp>
#include <new>
#include <string>
#include <utility>

#include "engine/script/libraries/guards.h"
#include "engine/script/libraries/json_reader.h"
#include "engine/script/libraries/json_settings.h"
#include "engine/script/libraries/json_writer.h"
#include "engine/script/libraries/libraries.h"
#include "engine/script/libraries/output.h"
#include "holdfast/text.h"

namespace holdfast::script {

namespace {

// A buffer that has grown beyond this is worth more than the time to make one.
constexpr size_t kMaxKeptBuffer = 65536;

JsonSettings& SettingsOf(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int Encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonSettings& settings = SettingsOf(lua);
  // Taken, not borrowed: the end of Push may run a script's finalizer, which may encode, too.
  Output output(lua, std::exchange(settings.buffer, {}));
  JsonWriter(lua, settings, output).WriteTop();
  output.Push();
  std::string buffer = output.TakeRoom();
  if (settings.keep_buffer != 0 && buffer.capacity() <= kMaxKeptBuffer) {
    settings.buffer = std::move(buffer);
  }
  return 1;
}

int Decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  size_t length = 0;
  const char* text = luaL_checklstring(lua, 1, &length);
  if (length >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  const JsonSettings& settings = SettingsOf(lua);
  JsonReader(lua, UntilNul({text, length}), settings.invalid_read == 0, settings.max_read_depth)
      .Push();
  return 1;
}

// Settings: each function takes new values, nil for none, and returns those that hold
// --------------

// The same settings, with nil for arguments that are absent.
JsonSettings& TakeArguments(lua_State* lua, int count) {
  luaL_argcheck(lua, lua_gettop(lua) <= count, count + 1, "found too many arguments");
  lua_settop(lua, count);
  return SettingsOf(lua);
}

void IntegerSetting(lua_State* lua, int argument, int& setting, int lowest, int highest) {
  if (!lua_isnil(lua, argument)) {
    const lua_Integer value = luaL_checkinteger(lua, argument);
    if (value < lowest || value > highest) {  // the first is blamed, whichever it is
      luaL_argerror(lua, 1,
                    lua_pushfstring(lua, "expected integer between %d and %d", lowest, highest));
    }
    setting = static_cast<int>(value);
  }
  lua_pushinteger(lua, setting);
}

constexpr const char* kOffOn[] = {"off", "on", nullptr};
constexpr const char* kOffOnNull[] = {"off", "on", "null", nullptr};

// A word or a boolean; the first two words are returned as booleans.
void WordSetting(lua_State* lua, int argument, int& setting, const char* const* words) {
  if (lua_isboolean(lua, argument)) {
    setting = lua_toboolean(lua, argument);
  } else if (!lua_isnil(lua, argument)) {
    setting = luaL_checkoption(lua, argument, nullptr, words);
  }
  if (setting <= 1) {
    lua_pushboolean(lua, setting);
  } else {
    lua_pushstring(lua, words[setting]);
  }
}

template <int JsonSettings::* kSetting, int kHighest>
int SetInteger(lua_State* lua) {
  IntegerSetting(lua, 1, TakeArguments(lua, 1).*kSetting, 1, kHighest);
  return 1;
}

template <int JsonSettings::* kSetting, const char* const* kWords>
int SetWord(lua_State* lua) {
  WordSetting(lua, 1, TakeArguments(lua, 1).*kSetting, kWords);
  return 1;
}

int SetSparseArray(lua_State* lua) {
  JsonSettings& settings = TakeArguments(lua, 3);
  WordSetting(lua, 1, settings.sparse_convert, kOffOn);
  IntegerSetting(lua, 2, settings.sparse_ratio, 0, std::numeric_limits<int>::max());
  IntegerSetting(lua, 3, settings.sparse_safe, 0, std::numeric_limits<int>::max());
  return 3;
}

int SetKeepBuffer(lua_State* lua) {
  JsonSettings& settings = TakeArguments(lua, 1);
  WordSetting(lua, 1, settings.keep_buffer, kOffOn);
  if (settings.keep_buffer == 0) settings.buffer = {};
  return 1;
}

// The table -------------------------------------------------------------------------------------

int DestroySettings(lua_State* lua) {
  static_cast<JsonSettings*>(lua_touserdata(lua, 1))->~JsonSettings();
  return 0;
}

void PushSettings(lua_State* lua) {
  new (lua_newuserdata(lua, sizeof(JsonSettings))) JsonSettings;
  lua_newtable(lua);
  lua_pushcfunction(lua, DestroySettings);
  lua_setfield(lua, -2, "__gc");
  lua_setmetatable(lua, -2);
}

// cjson.new: another table, with settings of its own.
int New(lua_State* lua);

constexpr int kAny = std::numeric_limits<int>::max();
constexpr luaL_Reg kJsonFunctions[] = {
    {"encode", Guarded<Encode>},
    {"decode", Guarded<Decode>},
    {"encode_sparse_array", SetSparseArray},
    {"encode_max_depth", SetInteger<&JsonSettings::max_write_depth, kAny>},
    {"decode_max_depth", SetInteger<&JsonSettings::max_read_depth, kAny>},
    {"encode_number_precision", SetInteger<&JsonSettings::precision, 14>},
    {"encode_keep_buffer", SetKeepBuffer},
    {"encode_invalid_numbers", SetWord<&JsonSettings::invalid_written, kOffOnNull>},
    {"decode_invalid_numbers", SetWord<&JsonSettings::invalid_read, kOffOn>},
    {"new", New},
};

int New(lua_State* lua) {
  lua_newtable(lua);
  PushSettings(lua);
  for (const luaL_Reg& function : kJsonFunctions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -3, function.name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
  return 1;
}

}  // namespace

void OpenJson(lua_State* lua) {
  New(lua);
  lua_setglobal(lua, "cjson");
}

}  // namespace holdfast::script
