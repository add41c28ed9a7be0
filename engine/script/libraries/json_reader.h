// Reads JSON into Lua values. It lives on the stack of the decoding function, and raises a Lua
// error for invalid JSON.
#pragma once

#include <string_view>

#include "engine/script/libraries/json_scanner.h"

struct lua_State;

namespace holdfast::script {

class JsonReader {
 public:
  // The text is what JsonScanner asks for.
  JsonReader(lua_State* lua, std::string_view text, bool strict, int max_depth)
      : lua_(lua), scanner_(text, strict), max_depth_(max_depth) {}

  // Pushes the one value that the text is.
  void Push();

 private:
  void Push(const JsonToken& token);
  void PushObject();
  void PushArray();
  // Begins the table of an object or array, for which the stack needs `slots`.
  void Enter(int slots);
  // After an item: reads the token behind the comma, or returns false at the end of the table.
  bool GoOn(JsonToken& token, JsonToken::Kind end, const char* expected);
  [[noreturn]] void Refuse(const char* expected, const JsonToken& found);

  lua_State* lua_;
  JsonScanner scanner_;
  int max_depth_;
  int depth_ = 0;
};

}  // namespace holdfast::script
