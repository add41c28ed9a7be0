#include "tests/unit/engine/script/expressions.h"

#include <gtest/gtest.h>

#include <lua5.1/lua.hpp>
#include <memory>

#include "engine/script/libraries/libraries.h"

namespace {

using State = std::unique_ptr<lua_State, decltype(&lua_close)>;

// A function of the text of a function body; returns what the body does, as text.
constexpr const char* kShowResults = R"(
local function show(value)
  if type(value) == 'number' then return string.format('%.17g', value) end
  if type(value) == 'string' then
    return "'" .. value:gsub('[%c\127-\255]', function(c) return '\\' .. c:byte() end) .. "'"
  end
  if type(value) == 'userdata' then return 'null' end
  if type(value) ~= 'table' then return tostring(value) end
  local items = {}
  for key, item in pairs(value) do items[#items + 1] = show(key) .. '=' .. show(item) end
  table.sort(items)
  return '{' .. table.concat(items, ' ') .. '}'
end
local function show_all(succeeded, ...)
  if not succeeded then return 'error: ' .. tostring((...)) end
  local results = {}
  for i = 1, select('#', ...) do results[i] = show((select(i, ...))) end
  return table.concat(results, ' ')
end
function show_results(body) return show_all(pcall(assert(loadstring(body, '=')))) end
)";

int Open(lua_State* lua) {
  luaL_openlibs(lua);
  holdfast::script::OpenBit(lua);
  holdfast::script::OpenJson(lua);
  holdfast::script::OpenMsgpack(lua);
  holdfast::script::OpenStruct(lua);
  if (luaL_dostring(lua, kShowResults)) lua_error(lua);
  return 0;
}

State NewState() {
  State state(luaL_newstate(), lua_close);
  EXPECT_EQ(lua_cpcall(state.get(), Open, nullptr), 0) << lua_tostring(state.get(), -1);
  EXPECT_EQ(lua_gettop(state.get()), 0);
  return state;
}

std::string EvaluateIn(lua_State* lua, const std::string& expression) {
  lua_getglobal(lua, "show_results");
  lua_pushstring(lua, ("return " + expression).c_str());
  const bool failed = lua_pcall(lua, 1, 1, 0) != 0;
  const std::string results = lua_tostring(lua, -1);
  lua_pop(lua, 1);
  // Where it was: Redis names its scripts.
  constexpr std::string_view kPlace = "error: :1: ";
  if (results.starts_with(kPlace)) return "error: " + results.substr(kPlace.size());
  return failed ? "no expression: " + results : results;
}

}  // namespace

void ExpectEach(std::span<const Expectation> expectations) {
  const State state = NewState();
  for (const auto& [expression, results] : expectations) {
    EXPECT_EQ(EvaluateIn(state.get(), expression), results) << expression;
  }
}

std::string Evaluate(const std::string& expression) {
  return EvaluateIn(NewState().get(), expression);
}
