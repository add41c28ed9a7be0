// Guesses from the words of a script whether loops or recursion may make it run long, whatever its
// commands do. When in doubt, the answer is yes. Any thread may call these functions, except for
// those that take a Lua state.
#pragma once

#include <string_view>

struct lua_State;

namespace holdfast::script {

bool MayRepeat(std::string_view script);

// Lines of a text by their numbers, from 1. Looks on from where it was: functions mostly follow one
// another, and there may be thousands.
class LineFinder {
 public:
  explicit LineFinder(std::string_view text) : text_(text) {}
  std::string_view Lines(int first, int last);

 private:
  void GoTo(int line);

  const std::string_view text_;
  int line_ = 1;
  size_t begin_ = 0;  // of that line
};

// The same of the function on the top of the stack, which this code has made.
bool FunctionMayRepeat(lua_State* lua, LineFinder& code);
// Whether it has variables from around it. They outlive a run: one that is void has changed them.
bool FunctionKeepsState(lua_State* lua);

}  // namespace holdfast::script
