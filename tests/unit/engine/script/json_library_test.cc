// The global `cjson`. What is expected is what redis-server 7.0 answered, but for one test that
// says so.
#include <gtest/gtest.h>

#include "tests/unit/engine/script/expressions.h"

TEST(JsonLibrary, Encodes) {
  constexpr Expectation kExpectations[] = {
      {R"(cjson.encode({}))", R"('{}')"},
      {R"(cjson.encode({1, 2, 3}))", R"('[1,2,3]')"},
      {R"(cjson.encode({1, nil, 3}))", R"('[1,null,3]')"},
      {R"(cjson.encode({a = {b = {}}}))", R"('{"a":{"b":{}}}')"},
      {R"(cjson.encode({[1] = 1, [2] = 2, x = 3}))", R"('{"1":1,"2":2,"x":3}')"},
      {R"(cjson.encode({[1.5] = true}))", R"('{"1.5":true}')"},
      {R"(cjson.encode({[0] = true}))", R"('{"0":true}')"},
      {R"(cjson.encode({[10] = 1}))", R"('[null,null,null,null,null,null,null,null,null,1]')"},
      {R"(cjson.encode({[11] = 1}))", R"(error: Cannot serialise table: excessively sparse array)"},
      {R"(cjson.encode({[2^40] = 1}))", R"('{"1099511627776":1}')"},
      {R"(cjson.encode({true, false, cjson.null}))", R"('[true,false,null]')"},
      {R"(cjson.encode(nil))", R"('null')"},
      {R"(cjson.encode("a/b \\ \"c\"\n\r\t\b\f\1\31\127\200"))",
       R"('"a\/b \\ \"c\"\n\r\t\b\f\u0001\u001f\u007f\200"')"},
      {R"(cjson.encode(""))", R"('""')"},
      {R"(cjson.encode(0.1))", R"('0.1')"},
      {R"(cjson.encode(1/3))", R"('0.33333333333333')"},
      {R"(cjson.encode(100000000000000))", R"('1e+14')"},
      {R"(cjson.encode(1e15))", R"('1e+15')"},
      {R"(cjson.encode(123456789012345))", R"('1.2345678901234e+14')"},
      {R"(cjson.encode(-0))", R"('-0')"},
      {R"(cjson.encode(1e-5))", R"('1e-05')"},
      {R"(cjson.encode(0/0))", R"(error: Cannot serialise number: must not be NaN or Inf)"},
      {R"(cjson.encode({x = 1/0}))", R"(error: Cannot serialise number: must not be NaN or Inf)"},
      {R"(cjson.encode(tostring))", R"(error: Cannot serialise function: type not supported)"},
      {R"(cjson.encode({[true] = 1}))",
       R"(error: Cannot serialise boolean: table key must be a number or string)"},
      {R"(cjson.encode({{tostring}}))", R"(error: Cannot serialise function: type not supported)"},
      {R"(cjson.encode())", R"(error: bad argument #1 to 'encode' (expected 1 argument))"},
      {R"(cjson.encode(1, 2))", R"(error: bad argument #1 to 'encode' (expected 1 argument))"},
  };
  ExpectEach(kExpectations);
}

TEST(JsonLibrary, Decodes) {
  constexpr Expectation kExpectations[] = {
      {R"(cjson.decode('[1,2.5,"x",true,false,null]'))",
       R"({1=1 2=2.5 3='x' 4=true 5=false 6=null})"},
      {R"(cjson.decode('{"a":{"b":[]},"c":null}'))", R"({'a'={'b'={}} 'c'=null})"},
      {R"(cjson.decode(' \t\r\n[ ] '))", R"({})"},
      {R"(cjson.decode('"\\u0041\\u00e4\\u20ac\\ud83d\\ude00\\n\\/\\"\\\\"'))",
       R"('A\195\164\226\130\172\240\159\152\128\10/"\')"},
      {R"(cjson.decode('"\\ud83d"'))",
       R"(error: Expected value but found invalid unicode escape code at character 2)"},
      {R"(cjson.decode('"\\ude00\\ud83d"'))",
       R"(error: Expected value but found invalid unicode escape code at character 2)"},
      {R"(cjson.decode('"\\u12g4"'))",
       R"(error: Expected value but found invalid unicode escape code at character 2)"},
      {R"(cjson.decode('"\\x"'))",
       R"(error: Expected value but found invalid escape code at character 2)"},
      {R"(cjson.decode('"open'))",
       R"(error: Expected value but found unexpected end of string at character 6)"},
      {R"(cjson.decode('"a\nb"'))", R"('a\10b')"},
      {R"(cjson.decode('0x1F'))", R"(31)"},
      {R"(cjson.decode('-inf'))", R"(-inf)"},
      {R"(cjson.decode('+1'))", R"(1)"},
      {R"(cjson.decode('007'))", R"(7)"},
      {R"(cjson.decode('.5'))", R"(error: Expected value but found invalid token at character 1)"},
      {R"(cjson.decode('-'))", R"(error: Expected value but found invalid number at character 1)"},
      {R"(cjson.decode('1e999'))", R"(inf)"},
      {R"(cjson.decode('1.'))", R"(1)"},
      {R"(cjson.decode(''))", R"(error: Expected value but found T_END at character 1)"},
      {R"(cjson.decode('['))", R"(error: Expected value but found T_END at character 2)"},
      {R"(cjson.decode('[1'))",
       R"(error: Expected comma or array end but found T_END at character 3)"},
      {R"(cjson.decode('[1,]'))", R"(error: Expected value but found T_ARR_END at character 4)"},
      {R"(cjson.decode('[,1]'))", R"(error: Expected value but found T_COMMA at character 2)"},
      {R"(cjson.decode('{"a"}'))", R"(error: Expected colon but found T_OBJ_END at character 5)"},
      {R"(cjson.decode('{"a":1,}'))",
       R"(error: Expected object key string but found T_OBJ_END at character 8)"},
      {R"(cjson.decode('{1:2}'))",
       R"(error: Expected object key string but found T_NUMBER at character 2)"},
      {R"(cjson.decode('{"a":1 "b":2}'))",
       R"(error: Expected comma or object end but found T_STRING at character 8)"},
      {R"(cjson.decode('[1}'))",
       R"(error: Expected comma or array end but found T_OBJ_END at character 3)"},
      {R"(cjson.decode('1 2'))", R"(error: Expected the end but found T_NUMBER at character 3)"},
      {R"(cjson.decode('tru'))", R"(error: Expected value but found invalid token at character 1)"},
      {R"(cjson.decode("'a'"))", R"(error: Expected value but found invalid token at character 1)"},
      {R"(cjson.decode('{"a":1,"a":2}'))", R"({'a'=2})"},
      {R"(cjson.decode('[1]\0rest'))", R"({1=1})"},
      {R"(cjson.decode('\0[1]'))", R"(error: JSON parser does not support UTF-16 or UTF-32)"},
      {R"(cjson.decode(12))", R"(12)"},
      {R"(cjson.decode({}))", R"(error: bad argument #1 to 'decode' (string expected, got table))"},
  };
  ExpectEach(kExpectations);
}

TEST(JsonLibrary, KeepsSettings) {
  constexpr Expectation kExpectations[] = {
      {R"(cjson.encode_sparse_array())", R"(false 2 10)"},
      {R"(cjson.encode_sparse_array(true, 3, 5))", R"(true 3 5)"},
      {R"(cjson.encode({[6] = 1}))", R"('{"6":1}')"},
      {R"(cjson.encode({[5] = 1}))", R"('[null,null,null,null,1]')"},
      {R"(cjson.encode_sparse_array(false, 0))", R"(false 0 5)"},
      {R"(cjson.encode({[20] = 1}))",
       R"('[null,null,null,null,null,null,null,null,null,null,null,null,null,null,null,null,null,null,null,1]')"},
      {R"(cjson.encode_sparse_array(nil, -1))",
       R"(error: bad argument #1 to 'encode_sparse_array' (expected integer between 0 and 2147483647))"},
      {R"(cjson.encode_sparse_array(1, 2, 3, 4))",
       R"(error: bad argument #4 to 'encode_sparse_array' (found too many arguments))"},
      {R"(cjson.encode_max_depth())", R"(1000)"},
      {R"(cjson.encode_max_depth(2))", R"(2)"},
      {R"(cjson.encode({{}}))", R"('[{}]')"},
      {R"(cjson.encode({{{}}}))", R"(error: Cannot serialise, excessive nesting (3))"},
      {R"(cjson.encode_max_depth(0))",
       R"(error: bad argument #1 to 'encode_max_depth' (expected integer between 1 and 2147483647))"},
      {R"(cjson.decode_max_depth(2))", R"(2)"},
      {R"(cjson.decode('[[]]'))", R"({1={}})"},
      {R"(cjson.decode('[[[]]]'))",
       R"(error: Found too many nested data structures (3) at character 3)"},
      {R"(cjson.encode_number_precision(3))", R"(3)"},
      {R"(cjson.encode(1234.5))", R"('1.23e+03')"},
      {R"(cjson.encode_number_precision(15))",
       R"(error: bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14))"},
      {R"(cjson.encode_keep_buffer())", R"(true)"},
      {R"(cjson.encode_keep_buffer(false))", R"(false)"},
      {R"(cjson.encode_keep_buffer("maybe"))",
       R"(error: bad argument #1 to 'encode_keep_buffer' (invalid option 'maybe'))"},
      {R"(cjson.encode_invalid_numbers())", R"(false)"},
      {R"(cjson.encode_invalid_numbers(true))", R"(true)"},
      {R"(cjson.encode({1/0, -1/0, 0/0}))", R"('[inf,-inf,nan]')"},
      {R"(cjson.encode_invalid_numbers("null"))", R"('null')"},
      {R"(cjson.encode({1/0, -1/0, 0/0}))", R"('[null,null,null]')"},
      {R"(cjson.decode_invalid_numbers(false))", R"(false)"},
      {R"(cjson.decode('007'))",
       R"(error: Expected value but found invalid number at character 1)"},
      {R"(cjson.decode('nan'))", R"(error: Expected value but found invalid token at character 1)"},
      {R"(cjson.decode('-0x1'))",
       R"(error: Expected value but found invalid number at character 1)"},
      {R"(cjson.new().encode(1234.5))", R"('1234.5')"},
      {R"(cjson._NAME, cjson._VERSION)", R"('cjson' '2.1.0')"},
  };
  ExpectEach(kExpectations);
}

// Not as Redis, whose integers overflow here: it leaves items out, and takes arrays without holes
// for sparse ones.
TEST(JsonLibrary, LosesNoItems) {
  constexpr Expectation kExpectations[] = {
      {"cjson.decode(cjson.encode({[1] = 'a', [2^40] = 'b'}))", "{'1'='a' '1099511627776'='b'}"},
      {"cjson.encode_sparse_array(false, 2^31 - 1, 1)", "false 2147483647 1"},
      {"cjson.encode({1, 2})", "'[1,2]'"},
  };
  ExpectEach(kExpectations);
}

TEST(JsonLibrary, NestingEnds) {
  constexpr Expectation kExpectations[] = {
      {"cjson.encode_max_depth(2^31 - 1), cjson.decode_max_depth(2^31 - 1)",
       "2147483647 2147483647"},
      {"(function() local t = {} t[1] = t return cjson.encode(t) end)()",
       "error: Cannot serialise, excessive nesting (7998)"},
      {"cjson.decode(('['):rep(1000000))",
       "error: Found too many nested data structures (7999) at character 7999"},
  };
  ExpectEach(kExpectations);
}

// Memory is collected when the text has been made and becomes a string.
TEST(JsonLibrary, FinalizersMayEncode) {
  EXPECT_EQ(Evaluate(R"((function()
    local wrong = 0
    for i = 1, 20000 do
      getmetatable(newproxy(true)).__gc = function() cjson.encode({'another text', i}) end
      if cjson.encode({'text', i}) ~= '["text",' .. i .. ']' then wrong = wrong + 1 end
    end
    return wrong
  end)())"),
            "0");
}
