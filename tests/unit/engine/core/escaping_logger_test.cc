#include "engine/core/escaping_logger.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <string_view>

#include "holdfast/db.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {
namespace {

TEST(EscapeForLogTest, EscapesWhatCanEndALineOrControlATerminal) {
  EXPECT_EQ(EscapeForLog(std::string_view("a\nb\r\t\0\x1b[2J\x7f", 11)),
            R"(a\nb\r\t\x00\x1b[2J\x7f)");
  EXPECT_EQ(EscapeForLog("\xc2\x85 \xe2\x80\xa8"), R"(\xc2\x85 \xe2\x80\xa8)");
  EXPECT_EQ(EscapeForLog("\x9b \xc0\x8a \xe2\n \xf0\x9f"), R"(\x9b \xc0\x8a \xe2\n \xf0\x9f)");
}

TEST(EscapeForLogTest, LeavesOtherTextUnchanged) {
  const std::string text = "caf\xc3\xa9 \xe6\x97\xa5 \xf0\x9f\x98\x80 \\n 'quoted' {}";
  EXPECT_EQ(EscapeForLog(text), text);
}

TEST(EscapeForLogTest, StopsBeforeAnEscapeThatDoesNotFit) {
  std::array<char, 5> out{};
  EXPECT_EQ(std::string_view(out.data(), EscapeForLog("a\n\x01z", out)), R"(a\n)");
}

TEST(EscapeForLogTest, TheLoggerOfAnEmbeddedStoreGetsSingleLines) {
  RecordingLogger logger;
  const auto db = Db::Open({.settings = {{"pidfile", "one\ntwo"}}, .logger = &logger});
  ASSERT_TRUE(db);
  Execute(*(*db)->NewSession(),
          Command{"EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", "0", "three\nfour"});
  EXPECT_TRUE(logger.Has(R"(one\ntwo)")) << logger.lines();
  EXPECT_TRUE(logger.Has(R"(three\nfour)")) << logger.lines();
}

}  // namespace
}  // namespace holdfast::engine_test
