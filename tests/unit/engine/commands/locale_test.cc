// A program that holds a store may have set a locale: numbers are Redis's all the same.
#include "tests/unit/engine/commands/comma_locale.h"
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

class LocaleTest : public CommandTest {
 protected:
  void SetUp() override { ASSERT_TRUE(locale_.chosen()); }

  CommaLocale locale_;
};

TEST_F(LocaleTest, FloatsHaveAPoint) {
  Expect({{"SET x 10.5", "OK"},
          {"INCRBYFLOAT x 0.25", "\"10.75\""},
          {"INCRBYFLOAT x 1e2", "\"110.75\""},
          {"INCRBYFLOAT whole 2", "\"2\""},
          {"INCRBYFLOAT x 1,5", "ERR value is not a valid float"},
          {"GET x", "\"110.75\""}});
}

TEST_F(LocaleTest, PayloadsHaveAPoint) {
  Expect({{"ZADD z 1.5 half -0.1 tenth -inf least 2 whole", "4"}});
  const std::string payload = Run("DUMP z");
  EXPECT_NE(payload.find("\\x831.5"), std::string::npos) << payload;
  Expect({{"RESTORE copy 0 " + payload, "OK"},
          {"ZRANGE copy 0 -1 WITHSCORES",
           R"(["least", -inf, "tenth", -0.1, "half", 1.5, "whole", 2])"}});
}

TEST_F(LocaleTest, ScriptsReadAndWriteAPoint) {
  Expect({{"EVAL 'return tostring(1.5)' 0", "\"1.5\""},
          {"EVAL 'return string.format(\"%.2f\", ARGV[1] * 2)' 0 0.25", "\"0.50\""},
          {"EVAL 'return tostring(tonumber(\"1,5\"))' 0", "\"nil\""}});
  EXPECT_EQ(std::localeconv()->decimal_point[0], ',');  // the program's own, as before
}

TEST_F(LocaleTest, FiguresHaveAPoint) {
  const std::string info = Run("INFO cpu");
  const size_t at = info.find("used_cpu_sys:");
  ASSERT_NE(at, std::string::npos);
  EXPECT_NE(info.substr(at, info.find('\\', at) - at).find('.'), std::string::npos) << info;
}

}  // namespace
}  // namespace holdfast::commands
