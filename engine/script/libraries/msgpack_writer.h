// Writes Lua values as MessagePack. It lives on the stack of the packing function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/script/libraries/output.h"

struct lua_State;

namespace holdfast::script {

class MsgpackWriter {
 public:
  MsgpackWriter(lua_State* lua, Output& output) : lua_(lua), output_(output) {}

  // Writes the value on top of the stack and takes it off. What has no form here, and tables in
  // more than 16 others, are nil.
  void WriteTop() { WriteTop(0); }

 private:
  struct Heads;  // the first bytes of a kind of item, by its length

  void WriteTop(int depth);
  void WriteNumber(double number);
  void WriteInteger(int64_t number);
  void WriteText(std::string_view text);
  void WriteTable(int depth);
  void WriteArray(size_t size, int depth);
  void WriteMap(size_t size, int depth);
  void WriteHead(const Heads& heads, size_t size);

  lua_State* lua_;
  Output& output_;
};

}  // namespace holdfast::script
