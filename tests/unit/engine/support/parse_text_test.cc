#include "engine/support/parse_text.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast {
namespace {

TEST(ParseTextTest, ANumberIsTheWholeTextAndFitsItsType) {
  EXPECT_EQ(ParseNumber<uint16_t>("065535"), 65535);
  EXPECT_EQ(ParseNumber<int>("-7"), -7);
  EXPECT_EQ(ParseNumber<uint64_t>("fFffffffffffffff", 16), UINT64_MAX);
  for (const char* text : {"", "65536", "-1", "+1", " 1", "1 ", "1a", "0x1"})
    EXPECT_FALSE(ParseNumber<uint16_t>(text)) << text;
}

TEST(ParseTextTest, AnInvalidNumberLeavesTheVariableUnchanged) {
  int number = 0;
  EXPECT_TRUE(ParseNumberInto("1f", number, 16));
  EXPECT_FALSE(ParseNumberInto("1f", number));
  EXPECT_EQ(number, 31);
}

TEST(ParseTextTest, AnInfoFieldIsFoundByItsWholeName) {
  const std::string_view info = "# role\r\nraft_role:a\r\nrole_x:b\r\nrole:c:d\r\nrole:e\nlast:f";
  EXPECT_EQ(FindInfoField(info, "role"), "c:d");
  EXPECT_EQ(FindInfoField(info, "last"), "f");
  EXPECT_EQ(FindInfoField(info, "rol"), "");
  EXPECT_EQ(FindInfoField("role\nx:y", "role"), "");
  EXPECT_EQ(FindInfoField("", "role"), "");
}

}  // namespace
}  // namespace holdfast
