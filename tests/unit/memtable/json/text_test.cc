// JSON text and numbers. The expected texts and messages are replies of Redis 8.8.
#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <string>
#include <utility>

#include "memtable/json/numbers.h"
#include "tests/sim/test_size.h"
#include "tests/unit/memtable/json/documents.h"

namespace holdfast::memtable::json {
namespace {

using TextPair = std::pair<std::string_view, std::string_view>;

std::string Rewritten(std::string_view text, Precision precision = Precision::kNone) {
  Value value;
  const Status parsed = ParseText(text, precision, value);
  return parsed ? TextOf(value) : parsed.error().message;
}

// The fast path gives up at this escape.
std::string ForTheFullParser(std::string_view text) {
  return "[" + std::string(text) + R"(,"\u0061"])";
}

TEST(JsonTextTest, RandomDocumentsComeBackUnchanged) {
  SeededRandom random(1);
  Value value;
  for (int round = 0; round < TestRounds(300); ++round) {
    const std::string text = RandomText(random, round % 7);
    ASSERT_TRUE(ParseText(text, Precision::kNone, value)) << text;
    ASSERT_EQ(TextOf(value), text);
    Reader reader(value);
    ASSERT_EQ(CheckDocument(reader).value(), value.depth);
  }
}

TEST(JsonTextTest, TheFastPathAgreesWithTheFullParserOnDamagedText) {
  using std::string_view_literals::operator""sv;
  constexpr std::string_view kBytes = "[]{},:\"\\ \t\n\r\f-+.e01tn/\0\x80"sv;
  SeededRandom random(8);
  int accepted = 0;
  for (int round = 0; round < TestRounds(2000); ++round) {
    std::string text = RandomText(random, 2);
    text.replace(random.Below(text.size()), random.Below(2), 1,
                 kBytes[random.Below(kBytes.size())]);
    Value quick;
    Value full;
    const Precision precision = round % 4 == 0 ? Precision::kBf16 : Precision::kNone;
    const bool is_valid = ParseText(ForTheFullParser(text), precision, full).has_value();
    ASSERT_EQ(ParseText("[" + text + R"(,"a"])", precision, quick).has_value(), is_valid) << text;
    ASSERT_TRUE(!is_valid || quick.items == full.items) << text;
    accepted += is_valid;
  }
  EXPECT_GT(accepted, TestRounds(200));
}

TEST(JsonTextTest, ScalarsAreFormattedAsInRedisWithAndWithoutTheFastPath) {
  for (const auto& [text, expected] : {
           TextPair{"-0", "-0.0"},
           {"1E2", "100.0"},
           {"1e15", "1000000000000000.0"},
           {"1e16", "1e16"},
           {"0.00001", "0.00001"},
           {"0.000001", "1e-6"},
           {"5e-324", "5e-324"},
           {"1e-999", "0.0"},
           {"18446744073709551616", "1.8446744073709552e19"},
           {"-9223372036854775809", "-9.223372036854776e18"},
           {"0.9999999999999999", "1.0"},
           {R"("\u00e9\/\ud83d\ude00\u007f\u001f\b")", "\"é/😀\x7f\\u001f\\b\""},
       }) {
    EXPECT_EQ(Rewritten(text), expected);
    EXPECT_EQ(Rewritten(ForTheFullParser(text)), "[" + std::string(expected) + ",\"a\"]");
  }
}

TEST(JsonTextTest, ErrorsHaveTheWordsAndPositionsOfRedis) {
  using std::string_view_literals::operator""sv;
  for (const auto& [text, expected] : {
           TextPair{"", "EOF while parsing a value at line 1 column 0"},
           {"hello", "expected value at line 1 column 1"},
           {"nul", "EOF while parsing a value at line 1 column 3"},
           {"trux", "expected ident at line 1 column 4"},
           {"01", "invalid number at line 1 column 2"},
           {"1e999", "number out of range at line 1 column 5"},
           {"[1,\n]", "trailing comma at line 2 column 1"},
           {"[1", "EOF while parsing a list at line 1 column 2"},
           {"[1 2]", "expected `,` or `]` at line 1 column 4"},
           {"{1:2}", "key must be a string at line 1 column 2"},
           {R"({"a" 1})", "expected `:` at line 1 column 6"},
           {R"("a"b")", "trailing characters at line 1 column 4"},
           {R"("\x")", "invalid escape at line 1 column 3"},
           {R"("\ud800")", "unexpected end of hex escape at line 1 column 8"},
           {R"("\udc00")", "lone leading surrogate in hex escape at line 1 column 7"},
           {"[]\0"sv, "trailing characters at line 1 column 3"},
           {"\xef\xbb\xbf[]", "expected value at line 1 column 1"},
           {"\"\xed\xa0\x80\"", "Couldn't parse as UTF-8 string"},
           {"[\"\xc0\x80\"]", "Couldn't parse as UTF-8 string"},
       }) {
    EXPECT_EQ(Rewritten(text), expected) << text;
  }
}

TEST(JsonTextTest, NestingIsLimited) {
  const std::string deepest = Repeated("[", 127) + Repeated("]", 127);
  EXPECT_EQ(Rewritten(deepest), deepest);
  EXPECT_EQ(Parsed(deepest).depth, 127U);
  EXPECT_EQ(Rewritten(Repeated("[", 100000)), "recursion limit exceeded at line 1 column 128");
}

TEST(JsonTextTest, TheLastValueOfADuplicateMemberTakesThePlaceOfTheFirst) {
  const Value value = Parsed(R"([{"a":[[[1]]],"b":2,"\u0061":{"x":1,"x":2}},3])");
  EXPECT_EQ(TextOf(value), R"([{"a":{"x":2},"b":2},3])");
  EXPECT_EQ(value.records, 6U);
  EXPECT_EQ(value.depth, 3U);
  std::string members;
  for (int i = 1; i < 200; ++i) members += ",\"" + std::to_string(i) + "\":0";
  EXPECT_EQ(Rewritten("{\"0\":0" + members + ",\"0\":1}"), "{\"0\":1" + members + "}");
}

TEST(JsonTextTest, APrecisionRoundsTheLeadingNumbersOfArrays) {
  EXPECT_EQ(Rewritten(R"({"a":[0.1,1,3.14159],"b":0.1234567})", Precision::kFp16),
            R"({"a":[0.1,1.0,3.14],"b":0.1234567})");
  EXPECT_EQ(Rewritten(R"([0.1,"x",0.1])", Precision::kFp16), R"([0.0999755859375,"x",0.1])");
  EXPECT_EQ(Rewritten("[0.123456789,1e13]", Precision::kFp32), "[0.12345679,1e13]");
  EXPECT_EQ(Rewritten("[257]", Precision::kBf16), "[256.0]");
  EXPECT_EQ(Parsed("[1]", Precision::kFp64).items, Parsed("[1.0]").items);
  EXPECT_EQ(Rewritten("[1,65520, 2]", Precision::kFp16),
            "value out of range for F16 at line 1 column 10");
  EXPECT_EQ(TextOf(Parsed("[0.1]", Precision::kFp16), {.exact = true}), "[0.0999755859375]");
  EXPECT_EQ(PrecisionWith(Precision::kFp16, Record::Double(0.5)), Precision::kFp16);
  EXPECT_EQ(PrecisionWith(Precision::kFp16, Record::Double(65536)), Precision::kFp32);
  EXPECT_EQ(PrecisionWith(Precision::kFp16, Record::Double(0.1)), Precision::kNone);
  EXPECT_EQ(PrecisionWith(Precision::kFp16, Record::Integer(1)), Precision::kNone);
}

TEST(JsonTextTest, EveryNumberOfSixteenBitsSurvivesItsConversions) {
  for (const Precision precision : {Precision::kFp16, Precision::kBf16}) {
    for (uint32_t bits = 0; bits <= UINT16_MAX; bits += kTestStride) {
      const double value = FromBits(bits, precision);
      if (!std::isfinite(value)) continue;
      ASSERT_EQ(ToBits(value, precision), bits);
      const double shown =
          std::stod(std::string(NumberText(Record::Double(value), precision).view()));
      ASSERT_EQ(RoundToPrecision(shown, precision), value);
    }
  }
}

TEST(JsonTextTest, ExactTextReadsBackAsTheSameDouble) {
  SeededRandom random(2);
  int other_digits = 0;
  int last_resorts = 0;
  for (int round = 0; round < TestRounds(10000); ++round) {
    const uint64_t bits = random.Next() >> (round % 50 == 0 ? random.Below(64) : 0);
    const Record number = Record::Double(std::bit_cast<double>(bits));
    if (!std::isfinite(number.number)) continue;
    const std::string text(NumberText::Exact(number).view());
    std::string items;
    AppendRecord(items, number);
    ASSERT_EQ(Parsed(text).items, items) << text;
    ASSERT_TRUE(Parsed(ForTheFullParser(text)).items.contains(items)) << text;
    other_digits += text != NumberText(number).view();
    last_resorts += text.contains('E');
  }
  EXPECT_GT(last_resorts, 0);
  EXPECT_GT(other_digits, 5 * last_resorts);
}

TEST(JsonTextTest, ExactTextOfTheExtremesReadsBack) {
  for (const double value :
       {0x1.fffffffffffffp1023, -0x1.ffffffffffffep1023, 0x1p-1074, 0x1p-1022}) {
    std::string items;
    AppendRecord(items, Record::Double(value));
    const NumberText text = NumberText::Exact(Record::Double(value));
    EXPECT_TRUE(Parsed(ForTheFullParser(text.view())).items.contains(items)) << text.view();
  }
}

TEST(JsonTextTest, IndentNewlineAndSpace) {
  EXPECT_EQ(TextOf(Parsed(R"({"a":[1,{}],"b":[]})"), {.indent = ">", .newline = "|", .space = "_"}),
            R"({|>"a":_[|>>1,|>>{}|>],|>"b":_[]|})");
}

TEST(JsonTextTest, ASinkGetsLongTextInParts) {
  const std::string text = "[\"" + Repeated("abcdefg\\n", 30000) + std::string(300000, 'x') + "\"]";
  std::string joined;
  const auto sink = [&](std::string_view part) {
    EXPECT_LE(part.size(), 129U << 10);
    joined += part;
    return Status();
  };
  EXPECT_EQ(TextOf(Parsed(text), {.sink = sink}), "");
  EXPECT_EQ(joined, text);
  const auto failing = [](std::string_view) -> Status {
    return MakeError(ErrorCode::kNoSpace, "the disk is full");
  };
  EXPECT_EQ(TextOf(Parsed(text), {.sink = failing}), "the disk is full");
}

TEST(JsonTextTest, TheSizeOfTextIsLimited) {
  EXPECT_EQ(TextOf(Parsed("[1,2]"), {.most_bytes = 5}), "[1,2]");
  EXPECT_EQ(TextOf(Parsed("[1,2]"), {.most_bytes = 4}), "ERR the JSON text is longer than 4 bytes");
  const std::string indent(1 << 20, ' ');
  EXPECT_EQ(TextOf(Parsed(Repeated("[", 127) + Repeated("]", 127)),
                   {.indent = indent, .most_bytes = 100}),
            "ERR the JSON text is longer than 100 bytes");
}

}  // namespace
}  // namespace holdfast::memtable::json
