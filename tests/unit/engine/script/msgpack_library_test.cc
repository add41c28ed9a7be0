// The global `cmsgpack`. What is expected is what redis-server 7.0 answered.
#include <gtest/gtest.h>

#include "tests/unit/engine/script/expressions.h"

TEST(MsgpackLibrary, Packs) {
  constexpr Expectation kExpectations[] = {
      {R"(cmsgpack.pack(0, 127, 128, 255, 256, 65535, 65536, 2^32-1, 2^32, 2^53))",
       R"('\0\127\204\128\204\255\205\1\0\205\255\255\206\0\1\0\0\206\255\255\255\255\207\0\0\0\1\0\0\0\0\207\0 \0\0\0\0\0\0')"},
      {R"(cmsgpack.pack(-1, -32, -33, -128, -129, -32768, -32769, -2^31, -2^31-1, -2^63))",
       R"('\255\224\208\223\208\128\209\255\127\209\128\0\210\255\255\127\255\210\128\0\0\0\211\255\255\255\255\127\255\255\255\211\128\0\0\0\0\0\0\0')"},
      {R"(cmsgpack.pack(1.5, 0.1, 2^63, 2^64, 1/0, -1/0, 0/0))",
       R"('\202?\192\0\0\203?\185\153\153\153\153\153\154\202_\0\0\0\202_\128\0\0\202\127\128\0\0\202\255\128\0\0\203\255\248\0\0\0\0\0\0')"},
      {R"(cmsgpack.pack(nil, true, false, cjson.null, tostring))", R"('\192\195\194\192\192')"},
      {R"(cmsgpack.pack("", "abc", ("x"):rep(31)))",
       R"('\160\163abc\191xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx')"},
      {R"(#cmsgpack.pack(("x"):rep(32)), #cmsgpack.pack(("x"):rep(255)), #cmsgpack.pack(("x"):rep(256)))",
       R"(34 257 259)"},
      {R"(#cmsgpack.pack(("x"):rep(65535)), #cmsgpack.pack(("x"):rep(65536)))", R"(65538 65541)"},
      {R"(cmsgpack.pack({}, {1, 2}, {a = 1}, {[2] = 1}, {1, nil, 3}))",
       R"('\144\146\1\2\129\161a\1\129\2\1\130\1\1\3\3')"},
      {R"(cmsgpack.pack({1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}))",
       R"('\220\0\16\1\2\3\4\5\6\7\8\9\10\11\12\13\14\15\16')"},
      {R"(cmsgpack.pack({{{{{{{{{{{{{{{{{{}}}}}}}}}}}}}}}}}}))",
       R"('\145\145\145\145\145\145\145\145\145\145\145\145\145\145\145\145\192')"},
      {R"(cmsgpack.pack())", R"(error: bad argument #0 to 'pack' (MessagePack pack needs input.))"},
  };
  ExpectEach(kExpectations);
}

TEST(MsgpackLibrary, Unpacks) {
  constexpr Expectation kExpectations[] = {
      {R"(cmsgpack.unpack("\1\127\224\255\204\255\205\1\2\206\255\255\255\255"))",
       R"(1 127 -32 -1 255 258 4294967295)"},
      {R"(cmsgpack.unpack("\208\128\209\128\0\210\128\0\0\0\211\255\255\255\255\255\255\255\254"))",
       R"(-128 -32768 -2147483648 -2)"},
      {R"(cmsgpack.unpack("\207\0\0\0\1\0\0\0\0\207\255\255\255\255\255\255\255\255"))",
       R"(4294967296 -1)"},
      {R"(cmsgpack.unpack("\202\63\192\0\0\203\63\240\0\0\0\0\0\0\192\194\195"))",
       R"(1.5 1 nil false true)"},
      {R"(cmsgpack.unpack("\163abc\217\1x\218\0\1y\219\0\0\0\1z"))", R"('abc' 'x' 'y' 'z')"},
      {R"(cmsgpack.unpack("\146\1\2\220\0\1\3\221\0\0\0\1\4"))", R"({1=1 2=2} {1=3} {1=4})"},
      {R"(cmsgpack.unpack("\129\1\2\222\0\1\161a\3\223\0\0\0\1\195\4"))",
       R"({1=2} {'a'=3} {true=4})"},
      {R"(cmsgpack.unpack(""))", R"()"},
      {R"(cmsgpack.unpack("\193"))", R"(error: Bad data format in input.)"},
      {R"(cmsgpack.unpack("\199\1\1\1"))", R"(error: Bad data format in input.)"},
      {R"(cmsgpack.unpack("\163ab"))", R"(error: Missing bytes in input.)"},
      {R"(cmsgpack.unpack("\205\1"))", R"(error: Missing bytes in input.)"},
      {R"(cmsgpack.unpack("\221\255\255\255\255"))", R"(error: Missing bytes in input.)"},
      {R"(cmsgpack.unpack("\223\255\255\255\255\1\1"))", R"(error: Missing bytes in input.)"},
      {R"(cmsgpack.unpack("\129\192\1"))", R"(error: table index is nil)"},
      {R"(cmsgpack.unpack_one("\1\2\3"))", R"(1 1)"},
      {R"(cmsgpack.unpack_one("\1\2\3", 2))", R"(-1 3)"},
      {R"(cmsgpack.unpack_one("\1\2\3", 3))", R"(-1)"},
      {R"(cmsgpack.unpack_one("\1\2\3", 4))",
       R"(error: Start offset 4 greater than input length 3.)"},
      {R"(cmsgpack.unpack_one("\1\2\3", -1))",
       R"(error: Invalid request to unpack with offset of -1 and limit of 3.)"},
      {R"(cmsgpack.unpack_limit("\1\2\3", 2))", R"(2 1 2)"},
      {R"(cmsgpack.unpack_limit("\1\2\3", 0))", R"(1 2 3)"},
      {R"(cmsgpack.unpack_limit("\1\2\3", 0, 1))", R"(1)"},
      {R"(cmsgpack.unpack_limit("\1\2\3", 5, 1))", R"(-1 2 3)"},
      {R"(cmsgpack.unpack_limit("\1\2\3", -1))",
       R"(error: Invalid request to unpack with offset of 0 and limit of 3.)"},
      {R"(cmsgpack.unpack_limit("\1"))",
       R"(error: bad argument #2 to 'unpack_limit' (number expected, got no value))"},
      {R"(cmsgpack.unpack_one())",
       R"(error: bad argument #1 to 'unpack_one' (string expected, got no value))"},
      {R"(cmsgpack.unpack({}))",
       R"(error: bad argument #1 to 'unpack' (string expected, got table))"},
  };
  ExpectEach(kExpectations);
}

TEST(MsgpackLibrary, NestingEnds) {
  constexpr Expectation kExpectations[] = {
      {"(function() local t = {} t[1] = t return #cmsgpack.pack(t) end)()", "17"},
      {R"(cmsgpack.unpack(('\145'):rep(1000000)))",
       "error: stack overflow (in function mp_decode_to_lua_array)"},
      {R"(cmsgpack.unpack(('\129'):rep(1000000)))",
       "error: stack overflow (too many return values at once; use unpack_one or unpack_limit "
       "instead.)"},
      {R"(cmsgpack.unpack(('\1'):rep(1000000)))",
       "error: stack overflow (too many return values at once; use unpack_one or unpack_limit "
       "instead.)"},
  };
  ExpectEach(kExpectations);
}
