// Writes the lines about snapshot transfers to the operator's log, and limits their rate, because a
// transfer that fails is attempted again and again. One thread uses it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/support/printable.h"
#include "holdfast/clock.h"
#include "holdfast/logger.h"

namespace holdfast::cluster {

class TransferReport {
 public:
  static constexpr int kLinesPerMinute = 12;

  // `logger` may be null.
  TransferReport(Logger* logger, Clock& clock)
      : logger_(logger), clock_(clock), minute_began_ms_(clock.MonotonicMs()) {}

  void Write(LogLevel level, std::string_view line) {
    if (logger_ == nullptr) return;
    if (const int64_t now_ms = clock_.MonotonicMs(); now_ms - minute_began_ms_ >= 60'000) {
      minute_began_ms_ = now_ms;
      lines_ = 0;
    }
    if (lines_ == kLinesPerMinute) return;
    std::string text = Printable(line);
    if (++lines_ == kLinesPerMinute) text += " (further lines of this kind are omitted for now)";
    logger_->Write(level, text);
  }

 private:
  Logger* logger_;
  Clock& clock_;
  int64_t minute_began_ms_;
  int lines_ = 0;
};

}  // namespace holdfast::cluster
