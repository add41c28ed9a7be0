// Keeps each message of the operator's log on one line, whatever text a client put into it.
//
// Control characters, Unicode line separators and bytes that are not valid UTF-8 are written as
// \n, \r, \t or \xHH. Other text is unchanged, so escaping twice has no further effect. Any thread
// may call these functions, and they cannot fail.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/logger.h"

namespace holdfast {

std::string EscapeForLog(std::string_view text);
// Writes as much as fits into `out` and returns the length. It is async-signal-safe.
size_t EscapeForLog(std::string_view text, std::span<char> out);

// Escapes messages on their way to another logger, which must outlive this one.
class EscapingLogger final : public Logger {
 public:
  explicit EscapingLogger(Logger& target) : target_(target) {}
  void Write(LogLevel level, std::string_view line) override {
    target_.Write(level, EscapeForLog(line));
  }

 private:
  Logger& target_;
};

}  // namespace holdfast
