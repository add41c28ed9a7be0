#include "engine/support/printable.h"

#include <gtest/gtest.h>

#include <string>

namespace holdfast {
namespace {

TEST(PrintableTest, EscapesAllButPrintableAscii) {
  EXPECT_EQ(Printable(std::string_view(" a\\~\0\n\x7f\xc3\xa9", 9)), R"( a\~\x00\x0a\x7f\xc3\xa9)");
}

TEST(PrintableTest, AnExcerptSaysThatItIsShortened) {
  EXPECT_EQ(PrintableExcerpt("a\tc", 3), R"(a\x09c)");
  EXPECT_EQ(PrintableExcerpt("a\tc", 2), R"(a\x09...)");
  EXPECT_EQ(PrintableExcerpt(std::string(401, 'a')), std::string(400, 'a') + "...");
}

TEST(PrintableTest, Utf8KeepsOnlyValidAndVisibleCharacters) {
  EXPECT_EQ(PrintableUtf8("aé€😀<"), "aé€😀<");
  EXPECT_EQ(PrintableUtf8(std::string_view("\0\x7f\\x00", 6)), R"(\x00\x7f\\x00)");
  EXPECT_EQ(PrintableUtf8("\xc0\xaf"), R"(\xc0\xaf)");                  // an overlong form
  EXPECT_EQ(PrintableUtf8("\xed\xa0\x80"), R"(\xed\xa0\x80)");          // a surrogate
  EXPECT_EQ(PrintableUtf8("\xf4\x90\x80\x80"), R"(\xf4\x90\x80\x80)");  // above U+10FFFF
  EXPECT_EQ(PrintableUtf8("\xe2\x82"), R"(\xe2\x82)");                  // a truncated character
}

TEST(PrintableTest, Utf8EscapesWhatChangesTheLayout) {
  const std::string reverses = {'\xe2', '\x80', '\xae'};
  EXPECT_EQ(PrintableUtf8(reverses), R"(\xe2\x80\xae)");
  EXPECT_EQ(PrintableUtf8("\xe2\x80\xa8"), R"(\xe2\x80\xa8)");
  EXPECT_EQ(PrintableUtf8("\xc2\x9b"), R"(\xc2\x9b)");
}

}  // namespace
}  // namespace holdfast
