// The globals `bit` and `struct`, and the limit of what all libraries write. What is expected is
// what redis-server 7.0 answered.
#include <gtest/gtest.h>

#include <lua5.1/lua.hpp>
#include <memory>

#include "engine/script/libraries/output.h"
#include "tests/unit/engine/script/expressions.h"

TEST(BitLibrary, Computes) {
  constexpr Expectation kExpectations[] = {
      {R"(bit.tobit(0xffffffff))", R"(-1)"},
      {R"(bit.tobit(2^32+5))", R"(5)"},
      {R"(bit.tobit(-2^31-1))", R"(2147483647)"},
      {R"(bit.tobit(2.5))", R"(2)"},
      {R"(bit.tobit("0x10"))", R"(16)"},
      {R"(bit.bnot(0))", R"(-1)"},
      {R"(bit.bswap(0x12345678))", R"(2018915346)"},
      {R"(bit.band(0x12345678, 0xff, 0x70))", R"(112)"},
      {R"(bit.bor(1, 2, 4, 8))", R"(15)"},
      {R"(bit.bxor(0xa5a5f0f0, 0xaa55ff00))", R"(267390960)"},
      {R"(bit.lshift(1, 31))", R"(-2147483648)"},
      {R"(bit.lshift(1, 33))", R"(2)"},
      {R"(bit.rshift(-256, 8))", R"(16777215)"},
      {R"(bit.arshift(-256, 8))", R"(-1)"},
      {R"(bit.rol(0x12345678, 12))", R"(1164411171)"},
      {R"(bit.ror(0x12345678, 12))", R"(1736516421)"},
      {R"(bit.rol(5, 0))", R"(5)"},
      {R"(bit.tohex(1))", R"('00000001')"},
      {R"(bit.tohex(-1))", R"('ffffffff')"},
      {R"(bit.tohex(0xffff, -4))", R"('FFFF')"},
      {R"(bit.tohex(0x21655, 4))", R"('1655')"},
      {R"(bit.tohex(1, 0))", R"('')"},
      {R"(bit.tohex(1, 100))", R"('00000001')"},
      {R"(bit.tohex(1, -2^31))", R"('00000001')"},
      {R"(bit.band())", R"(error: bad argument #1 to 'band' (number expected, got no value))"},
      {R"(bit.bor(1, {}))", R"(error: bad argument #2 to 'bor' (number expected, got table))"},
      {R"(bit.lshift(1))", R"(error: bad argument #2 to 'lshift' (number expected, got no value))"},
      {R"(bit.tobit("x"))", R"(error: bad argument #1 to 'tobit' (number expected, got string))"},
  };
  ExpectEach(kExpectations);
}

TEST(StructLibrary, Packs) {
  constexpr Expectation kExpectations[] = {
      {R"(struct.pack("bBhHlLT", -1, 255, -2, 65534, -3, 3, 4))",
       R"('\255\255\254\255\254\255\253\255\255\255\255\255\255\255\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0')"},
      {R"(struct.pack(">hil", 1, 2, 3))", R"('\0\1\0\0\0\2\0\0\0\0\0\0\0\3')"},
      {R"(struct.pack("<i3>i3", -2, -2))", R"('\254\255\255\255\255\254')"},
      {R"(struct.pack("i12", -1))", R"('\255\255\255\255\255\255\255\255\0\0\0\0')"},
      {R"(struct.pack("fd", 1.5, -0.1))", R"('\0\0\192?\154\153\153\153\153\153\185\191')"},
      {R"(struct.pack(">f<d", 1.5, -0.1))", R"('?\192\0\0\154\153\153\153\153\153\185\191')"},
      {R"(struct.pack("!bhbi", 1, 2, 3, 4))", R"('\1\0\2\0\3\0\0\0\4\0\0\0')"},
      {R"(struct.pack("!4bd", 1, 2))", R"('\1\0\0\0\0\0\0\0\0\0\0@')"},
      {R"(struct.pack("bxb", 1, 2))", R"('\1\0\2')"},
      {R"(struct.pack("sc0c2", "ab", "cd", "xyz"))", R"('ab\0cdxy')"},
      {R"(struct.pack("l", 2^63), struct.pack("L", 2^64), struct.pack("l", -1e30))",
       R"('\0\0\0\0\0\0\0\128' '\0\0\0\0\0\0\0\0' '\0\0\0\0\0\0\0\128')"},
      {R"(struct.pack("c5", "abc"))", R"(error: bad argument #3 to 'pack' (string too short))"},
      {R"(struct.pack("i"))", R"(error: bad argument #2 to 'pack' (number expected, got nil))"},
      {R"(struct.pack("ib", 1, "x"))",
       R"(error: bad argument #3 to 'pack' (number expected, got string))"},
      {R"(struct.pack("y", 1))", R"(error: bad argument #1 to 'pack' (invalid format option 'y'))"},
      {R"(struct.pack("i33", 1))", R"(error: integral size 33 is larger than limit of 32)"},
      {R"(struct.pack("!3"))", R"(error: alignment 3 is not a power of 2)"},
      {R"(struct.pack("c99999999999", ""))", R"(error: integral size overflow)"},
      {R"(struct.pack())", R"(error: bad argument #1 to 'pack' (string expected, got no value))"},
      {R"(struct.size("bhil"), struct.size("!bhil"), struct.size("!4bd"), struct.size("c7y"))",
       R"(15 16 12 7)"},
      {R"(struct.size("s"))", R"(error: bad argument #1 to 'size' (option 's' has no fixed size))"},
      {R"(struct.size("c0"))",
       R"(error: bad argument #1 to 'size' (option 'c0' has no fixed size))"},
      {R"(struct.size("?"))", R"(error: bad argument #1 to 'size' (invalid format option '?'))"},
  };
  ExpectEach(kExpectations);
}

TEST(StructLibrary, Unpacks) {
  constexpr Expectation kExpectations[] = {
      {R"(struct.unpack("bBhH", "\255\255\254\255\254\255"))", R"(-1 255 -2 65534 7)"},
      {R"(struct.unpack(">I4<I4", "\0\0\1\2\0\0\1\2"))", R"(258 33619968 9)"},
      {R"(struct.unpack("i3I3", "\254\255\255\254\255\255"))", R"(-2 16777214 7)"},
      {R"(struct.unpack("i9", "\0\1\0\0\0\0\0\0\0"))", R"(-128 10)"},
      {R"(struct.unpack(">i16", ("\255"):rep(16)))", R"(-1 17)"},
      {R"(struct.unpack("fd", struct.pack("fd", 1.5, -0.1)))", R"(1.5 -0.10000000000000001 13)"},
      {R"(struct.unpack("!bxi", "\1\0\0\0\2\0\0\0"))", R"(1 2 9)"},
      {R"(struct.unpack("sbs", "ab\0\7\0"))", R"('ab' 7 '' 6)"},
      {R"(struct.unpack("bc0b", "\3abc\5"))", R"('abc' 5 6)"},
      {R"(struct.unpack("c0", "abc"))", R"(error: format 'c0' needs a previous size)"},
      {R"(struct.unpack("bc0", "\200abc"))",
       R"(error: bad argument #2 to 'unpack' (data string too short))"},
      {R"(struct.unpack("bc0", "\3ab"))",
       R"(error: bad argument #2 to 'unpack' (data string too short))"},
      {R"(struct.unpack("s", "abc"))", R"(error: unfinished string in data)"},
      {R"(struct.unpack("i", "abc"))",
       R"(error: bad argument #2 to 'unpack' (data string too short))"},
      {R"(struct.unpack("b", "abc", 3))", R"(99 4)"},
      {R"(struct.unpack("b", "abc", 4))",
       R"(error: bad argument #2 to 'unpack' (data string too short))"},
      {R"(struct.unpack("b", "abc", 0))",
       R"(error: bad argument #3 to 'unpack' (offset must be 1 or greater))"},
      {R"(struct.unpack("b", "abc", -1))",
       R"(error: bad argument #2 to 'unpack' (data string too short))"},
      {R"(struct.unpack("", "abc", 9))", R"(9)"},
      {R"(struct.unpack("c2147483647", "abc"))",
       R"(error: bad argument #2 to 'unpack' (data string too short))"},
      {R"(struct.unpack("b"))",
       R"(error: bad argument #2 to 'unpack' (string expected, got no value))"},
  };
  ExpectEach(kExpectations);
}

// Of a script that is some bytes long: a table of 2^40 items, a text of 600 MB.
TEST(ScriptLibraries, ResultsEnd) {
  const auto write = [](lua_State* lua) {
    holdfast::script::Output output(lua, {}, 10);
    output.Add("123456789");
    output.Add('0');
    output.Add("");
    EXPECT_EQ(output.size(), 10U);
    output.Add("1");
    ADD_FAILURE() << "more than the limit";
    return 0;
  };
  const std::unique_ptr<lua_State, decltype(&lua_close)> state(luaL_newstate(), lua_close);
  EXPECT_EQ(lua_cpcall(state.get(), write, nullptr), LUA_ERRRUN);
  EXPECT_STREQ(lua_tostring(state.get(), -1), "the result is longer than 10 bytes");
}
