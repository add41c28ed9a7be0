#include "engine/script/repetition.h"

#include <algorithm>
#include <lua5.1/lua.hpp>

namespace holdfast::script {
namespace {

constexpr std::string_view kFunction = "function";

// By the words of the language, wherever they stand: in a string they do no harm. A pattern may
// take as long as any loop.
bool HasLoops(std::string_view text) {
  constexpr std::string_view kWords[] = {"for", "while", "repeat", "load", "find", "match", "gsub"};
  return std::ranges::any_of(kWords, [text](std::string_view word) { return text.contains(word); });
}

size_t Count(std::string_view text, std::string_view word) {
  size_t count = 0;
  for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1))
    ++count;
  return count;
}

}  // namespace

bool MayRepeat(std::string_view script) { return HasLoops(script) || script.contains(kFunction); }

void LineFinder::GoTo(int line) {
  if (line < line_) {
    line_ = 1;
    begin_ = 0;
  }
  for (; line_ < line && begin_ < text_.size(); ++line_)
    begin_ = std::min(text_.find('\n', begin_), text_.size() - 1) + 1;
}

std::string_view LineFinder::Lines(int first, int last) {
  GoTo(first);
  LineFinder behind = *this;  // the next function may begin in the last line of this one
  behind.GoTo(last + 1);
  return text_.substr(begin_, behind.begin_ - begin_);
}

// It can call no function of Lua's but those that it makes, if it has none from around it: globals
// are read-only.
bool FunctionMayRepeat(lua_State* lua, LineFinder& code) {
  if (lua_iscfunction(lua, -1) != 0 || FunctionKeepsState(lua)) return true;
  lua_Debug place;
  lua_pushvalue(lua, -1);
  lua_getinfo(lua, ">S", &place);
  const std::string_view lines = code.Lines(place.linedefined, place.lastlinedefined);
  // All functions of a library may stand in one line: not to be read again for each.
  constexpr size_t kMostRead = 16 << 10;
  if (lines.size() > kMostRead) return true;
  const size_t made = Count(lines, kFunction) - Count(lines, "register_function");
  return HasLoops(lines) || made != 1;
}

bool FunctionKeepsState(lua_State* lua) {
  if (lua_getupvalue(lua, -1, 1) == nullptr) return false;
  lua_pop(lua, 1);
  return true;
}

}  // namespace holdfast::script
