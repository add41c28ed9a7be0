#include "engine/support/request_text.h"

#include <gtest/gtest.h>

#include <string>

namespace holdfast {
namespace {

TEST(RequestTextTest, AppendsArgumentsOfEveryLength) {
  std::string value;
  while (value.size() <= 101) {
    const std::string_view args[] = {"ECHO", value};
    std::string out = "before";
    AppendRequest(out, args);
    EXPECT_EQ(out, "before*2\r\n$4\r\nECHO\r\n$" + std::to_string(value.size()) + "\r\n" + value +
                       "\r\n");
    value += static_cast<char>(value.size());
  }
}

}  // namespace
}  // namespace holdfast
