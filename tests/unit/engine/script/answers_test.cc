// Hundreds of small scripts whose answers redis-server gave: answers.txt.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

std::string Escaped(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char c : bytes) {
    const auto value = static_cast<unsigned char>(c);
    if (c == '\r') {
      text += "\\r";
    } else if (c == '\n') {
      text += "\\n";
    } else if (c == '\\') {
      text += "\\\\";
    } else if (value >= 32 && value < 127) {
      text += c;
    } else {
      text += {'\\', 'x', kDigits[value >> 4], kDigits[value & 15]};
    }
  }
  return text;
}

TEST(ScriptAnswersTest, AreThoseOfRedis) {
  const char* const folder = std::getenv("HOLDFAST_SOURCE");
  std::ifstream file(std::string(folder == nullptr ? "." : folder) +
                     "/tests/unit/engine/script/answers.txt");
  std::string text{std::istreambuf_iterator<char>(file), {}};
  constexpr std::string_view kAnswer = "\n=> ";
  ScriptFixture redis;
  size_t asked = 0;
  size_t at = text.find("\n\n") + 2;
  while (at < text.size()) {
    const size_t end = text.find(kAnswer, at);
    const size_t line_end = text.find('\n', end + 1);
    ASSERT_NE(line_end, std::string::npos);
    std::string_view script = std::string_view(text).substr(at, end - at);
    const int protocol = script.starts_with("#3 ") ? 3 : 2;
    if (protocol == 3) script.remove_prefix(3);
    std::string reply = redis.Eval(script, {}, {}, protocol);
    const auto compiled = redis.machine.Compile(script);
    const std::string sha = compiled ? (*compiled)->sha : "none";
    if (const size_t found = reply.find(sha); found != std::string::npos) {
      reply.replace(found, sha.size(), "SHA");
    }
    EXPECT_EQ(Escaped(reply), text.substr(end + kAnswer.size(), line_end - end - kAnswer.size()))
        << script;
    ++asked;
    at = line_end + 2;
  }
  EXPECT_GT(asked, 400);
}

}  // namespace
}  // namespace holdfast::script
