// Reads MessagePack into Lua values. It lives on the stack of the unpacking function, and raises a
// Lua error for truncated or damaged input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

struct lua_State;

namespace holdfast::script {

class MsgpackReader {
 public:
  MsgpackReader(lua_State* lua, std::string_view input) : lua_(lua), input_(input) {}

  // Pushes the next value. Nested ones stand on the stack together, so that its limit, of some
  // thousand values, is theirs.
  void Push();
  // What has not been read.
  size_t left() const { return input_.size(); }

 private:
  std::string_view Take(uint64_t size);
  template <typename T>
  T TakeBigEndian();

  // By their first byte. False: it is no such value.
  bool PushShort(uint8_t first);
  bool PushNumber(uint8_t first);
  bool PushLong(uint8_t first);

  void PushInteger(int64_t number);
  void PushText(uint64_t size);
  void PushArray(uint64_t size);
  void PushMap(uint64_t size);

  lua_State* lua_;
  std::string_view input_;
};

}  // namespace holdfast::script
