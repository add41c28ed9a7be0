#include "engine/script/libraries/msgpack_reader.h"

#include <bit>
#include <lua5.1/lua.hpp>

#include "engine/script/libraries/guards.h"

namespace holdfast::script {

std::string_view MsgpackReader::Take(uint64_t size) {
  if (size > input_.size()) luaL_error(lua_, "Missing bytes in input.");
  const std::string_view taken = input_.substr(0, size);
  input_.remove_prefix(size);
  return taken;
}

template <typename T>
T MsgpackReader::TakeBigEndian() {
  uint64_t value = 0;
  for (const char byte : Take(sizeof(T))) value = value << 8 | static_cast<uint8_t>(byte);
  return static_cast<T>(value);
}

void MsgpackReader::Push() {
  const auto first = TakeBigEndian<uint8_t>();
  luaL_checkstack(lua_, 1,
                  "too many return values at once; use unpack_one or unpack_limit instead.");
  if (!PushShort(first) && !PushNumber(first) && !PushLong(first)) {
    luaL_error(lua_, "Bad data format in input.");
  }
}

// What the first byte says alone: the value, or the length too.
bool MsgpackReader::PushShort(uint8_t first) {
  if (first < 0x80 || first >= 0xe0) {
    PushInteger(static_cast<int8_t>(first));
  } else if (first < 0x90) {
    PushMap(first & 0xf);
  } else if (first < 0xa0) {
    PushArray(first & 0xf);
  } else if (first < 0xc0) {
    PushText(first & 0x1f);
  } else if (first == 0xc0) {
    lua_pushnil(lua_);
  } else if (first == 0xc2 || first == 0xc3) {
    lua_pushboolean(lua_, first & 1);
  } else {
    return false;
  }
  return true;
}

bool MsgpackReader::PushNumber(uint8_t first) {
  switch (first) {
    case 0xca:
      lua_pushnumber(lua_, std::bit_cast<float>(TakeBigEndian<uint32_t>()));
      return true;
    case 0xcb:
      lua_pushnumber(lua_, std::bit_cast<double>(TakeBigEndian<uint64_t>()));
      return true;
    case 0xcc:
      PushInteger(TakeBigEndian<uint8_t>());
      return true;
    case 0xcd:
      PushInteger(TakeBigEndian<uint16_t>());
      return true;
    case 0xce:
      PushInteger(TakeBigEndian<uint32_t>());
      return true;
    case 0xcf:  // from 2^63 on it turns negative, as in Redis
    case 0xd3:
      PushInteger(TakeBigEndian<int64_t>());
      return true;
    case 0xd0:
      PushInteger(TakeBigEndian<int8_t>());
      return true;
    case 0xd1:
      PushInteger(TakeBigEndian<int16_t>());
      return true;
    case 0xd2:
      PushInteger(TakeBigEndian<int32_t>());
      return true;
    default:
      return false;
  }
}

// With a length of its own.
bool MsgpackReader::PushLong(uint8_t first) {
  switch (first) {
    case 0xd9:
      PushText(TakeBigEndian<uint8_t>());
      return true;
    case 0xda:
      PushText(TakeBigEndian<uint16_t>());
      return true;
    case 0xdb:
      PushText(TakeBigEndian<uint32_t>());
      return true;
    case 0xdc:
      PushArray(TakeBigEndian<uint16_t>());
      return true;
    case 0xdd:
      PushArray(TakeBigEndian<uint32_t>());
      return true;
    case 0xde:
      PushMap(TakeBigEndian<uint16_t>());
      return true;
    case 0xdf:
      PushMap(TakeBigEndian<uint32_t>());
      return true;
    default:
      return false;
  }
}

void MsgpackReader::PushInteger(int64_t number) {
  lua_pushnumber(lua_, static_cast<lua_Number>(number));
}

void MsgpackReader::PushText(uint64_t size) {
  const std::string_view text = Take(size);
  lua_pushlstring(lua_, text.data(), text.size());
}

// The tables grow with what is read: a length is believed only as far as there are bytes.
void MsgpackReader::PushArray(uint64_t size) {
  CheckThreadStack(lua_);
  lua_newtable(lua_);
  luaL_checkstack(lua_, 1, "in function mp_decode_to_lua_array");
  for (uint64_t i = 1; i <= size; ++i) {
    lua_pushnumber(lua_, static_cast<lua_Number>(i));
    Push();
    lua_rawset(lua_, -3);
  }
}

void MsgpackReader::PushMap(uint64_t size) {
  CheckThreadStack(lua_);
  lua_newtable(lua_);
  for (uint64_t i = 0; i < size; ++i) {
    Push();
    Push();
    lua_rawset(lua_, -3);  // an error if the key is nil
  }
}

}  // namespace holdfast::script
