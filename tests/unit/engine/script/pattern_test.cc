// Our matcher beside Lua's own, which is loaded into the same state.
#include "engine/script/pattern.h"

#include <gtest/gtest.h>

#include <lua5.1/lua.hpp>
#include <span>
#include <string>
#include <thread>

#include "engine/script/interpreter.h"
#include "engine/script/strings.h"
#include "engine/support/digest.h"
#include "holdfast/random.h"

namespace holdfast::script {
namespace {

// Calls each function with the same arguments and joins all that it gives, errors too.
constexpr const char* kCompare = R"(
local function all(...)
  local texts = {}
  for i = 1, select('#', ...) do texts[i] = tostring((select(i, ...))) end
  return table.concat(texts, '|')
end
local function each(library, text, pattern)
  local found = {}
  for a, b in library.gmatch(text, pattern) do found[#found + 1] = all(a, b) end
  return table.concat(found, ';')
end
return function(library, text, pattern, template, start)
  return all(pcall(library.find, text, pattern, start)) .. '\n' ..
         all(pcall(library.match, text, pattern, start)) .. '\n' ..
         all(pcall(library.gsub, text, pattern, template)) .. '\n' ..
         all(pcall(each, library, text, pattern))
end
)";

class PatternTest : public testing::Test {
 protected:
  PatternTest() : lua_(interpreter_.lua()) {
    lua_pushcfunction(lua_, luaopen_base);
    lua_call(lua_, 0, 0);
    lua_pushcfunction(lua_, luaopen_table);
    lua_call(lua_, 0, 0);
    EXPECT_EQ(luaL_dostring(lua_, kCompare), 0);
    lua_setglobal(lua_, "compare");
    lua_pushcfunction(lua_, luaopen_string);
    lua_call(lua_, 0, 1);
    lua_setglobal(lua_, "theirs");
    lua_newtable(lua_);
    PutStringFunctions(lua_);
    lua_setglobal(lua_, "ours");
  }

  std::string Ask(const char* library, const std::string& text, const std::string& pattern,
                  const std::string& replacement, int start) {
    lua_getglobal(lua_, "compare");
    lua_getglobal(lua_, library);
    lua_pushlstring(lua_, text.data(), text.size());
    lua_pushlstring(lua_, pattern.data(), pattern.size());
    lua_pushlstring(lua_, replacement.data(), replacement.size());
    lua_pushinteger(lua_, start);
    EXPECT_EQ(lua_pcall(lua_, 5, 1, 0), 0) << lua_tostring(lua_, -1);
    size_t size = 0;
    const char* answer = lua_tolstring(lua_, -1, &size);
    std::string result(answer, size);
    lua_pop(lua_, 1);
    return result;
  }

  Interpreter interpreter_{{.redis_version = "7.2.0", .sha1 = Sha1}};
  lua_State* const lua_;
};

class Maker {
 public:
  explicit Maker(uint64_t seed) : random_(seed) {}
  std::string Join(std::span<const std::string_view> pieces, size_t most) {
    std::string text;
    for (size_t left = random_.Below(most + 1); left > 0; --left)
      text += pieces[random_.Below(pieces.size())];
    return text;
  }
  int Start() { return static_cast<int>(random_.Below(12)) - 4; }

 private:
  SeededRandom random_;
};

TEST_F(PatternTest, AnswersAsLuaDoes) {
  using namespace std::string_view_literals;
  constexpr std::string_view kText[] = {"a"sv, "b"sv, "ab"sv, "("sv,  ")"sv, " "sv,
                                        "1"sv, "-"sv, "]"sv,  "\0"sv, "A"sv, "\xe9"sv};
  constexpr std::string_view kPattern[] = {
      "a"sv,     "b"sv,    "."sv,    "*"sv,     "+"sv,      "-"sv,     "?"sv,      "("sv,  ")"sv,
      "()"sv,    "(a*)"sv, "(.-)"sv, "%1"sv,    "%2"sv,     "%b()"sv,  "%f[%a]"sv, "%a"sv, "%W"sv,
      "%s*"sv,   "%d"sv,   "[ab]"sv, "[^a]+"sv, "[a-z]*"sv, "[%w-]"sv, "[]]"sv,    "["sv,  "%"sv,
      "^"sv,     "$"sv,    "\0"sv,   "%z"sv,    "%x+"sv,    "%f"sv,    "%b"sv,     "%-"sv, "]"sv,
      "[^%s]"sv, "[%]]"sv, "[a-]"sv, "%U"sv,    "%p"sv,     "%c"sv,    "%L?"sv};
  constexpr std::string_view kReplacement[] = {"x"sv, "%0"sv, "%1"sv, "%2"sv, "%"sv, "%%"sv};
  constexpr uint64_t kSeedsPerThread = 1000;
  const auto compare = [&](uint64_t first) {
    for (uint64_t seed = first; seed < first + kSeedsPerThread; ++seed) {
      Maker maker(seed);
      const std::string text = maker.Join(kText, 12);
      const std::string pattern = maker.Join(kPattern, 6);
      const std::string replacement = maker.Join(kReplacement, 2);
      const int start = maker.Start();
      ASSERT_EQ(Ask("ours", text, pattern, replacement, start),
                Ask("theirs", text, pattern, replacement, start))
          << "seed " << seed << ", text '" << text << "', pattern '" << pattern << "'";
    }
  };
  // An error of Lua leaves a frame in TSan's copy of the stack, which slows the thread for good.
  for (uint64_t first = 0; first < 30000 && !HasFailure(); first += kSeedsPerThread)
    std::thread(compare, first).join();
}

// Lua's own recurses once for each of these.
TEST_F(PatternTest, TakesAnyNumberOfItems) {
  constexpr int kItems = 300000;
  std::string pattern;
  for (int i = 0; i < kItems; ++i) pattern += "a?";
  PatternMatcher matcher(lua_, "aaa", pattern);
  EXPECT_EQ(matcher.MatchAt(0), 3);
}

}  // namespace
}  // namespace holdfast::script
