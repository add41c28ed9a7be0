// Writes Lua values as JSON. It lives on the stack of the encoding function, and raises a Lua error
// for a value that JSON cannot represent.
#pragma once

#include <string_view>

#include "engine/script/libraries/json_settings.h"
#include "engine/script/libraries/output.h"

struct lua_State;

namespace holdfast::script {

class JsonWriter {
 public:
  JsonWriter(lua_State* lua, const JsonSettings& settings, Output& output)
      : lua_(lua), settings_(settings), output_(output) {}

  // Writes the value on top of the stack, which stays there.
  void WriteTop() { WriteTop(0); }

 private:
  void WriteTop(int depth);
  void WriteText(std::string_view text);
  void WriteNumber(int index);
  void WriteTable(int depth);
  void WriteArray(int size, int depth);
  void WriteObject(int depth);
  void WriteKey();
  int ArraySize();
  [[noreturn]] void Refuse(int index, const char* reason);

  lua_State* lua_;
  const JsonSettings& settings_;
  Output& output_;
};

}  // namespace holdfast::script
