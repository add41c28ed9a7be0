// Limits how often the server log reports an event that may happen a thousand times a second. One
// thread at a time uses it.
#pragma once

#include <chrono>
#include <optional>

namespace holdfast::server {

class Reminder {
 public:
  // True for the first time, then once a minute at most.
  bool Due() {
    const auto now = std::chrono::steady_clock::now();
    if (last_ && now - *last_ < kPause) return false;
    last_ = now;
    return true;
  }

 private:
  static constexpr std::chrono::minutes kPause{1};
  std::optional<std::chrono::steady_clock::time_point> last_;
};

}  // namespace holdfast::server
