// Records a store's log messages. The test owns it, it outlives the store, and it is thread-safe.
#pragma once

#include <mutex>
#include <string>
#include <string_view>

#include "holdfast/logger.h"

namespace holdfast::engine_test {

class RecordingLogger final : public Logger {
 public:
  void Write(LogLevel, std::string_view line) override {
    const std::lock_guard lock(mutex_);
    lines_.append(line).append("\n");
  }
  bool Has(std::string_view part) const { return lines().contains(part); }
  std::string lines() const {
    const std::lock_guard lock(mutex_);
    return lines_;
  }

 private:
  mutable std::mutex mutex_;
  std::string lines_;
};

}  // namespace holdfast::engine_test
