// Applies the parameter `loglevel` to the logger of an embedded store. As long as the parameter is
// left at its default, every message passes, because the host program usually has its own filter.
//
// EmbeddedParts owns it. Any thread may call it, and it takes no lock and cannot fail.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "engine/config/config.h"
#include "engine/config/config_values.h"
#include "holdfast/logger.h"

namespace holdfast {

class LevelFilter final : public Logger {
 public:
  // Both arguments must outlive the last call of Write.
  LevelFilter(const config::Config& config, Logger& target) : config_(config), target_(target) {}

  void Write(LogLevel level, std::string_view line) override {
    const RunningCall call(running_calls_);
    if (silent_.load()) return;
    const auto lowest = config_.Enum<config::LogLevel>("loglevel");
    const bool chosen = config_.IsSet("loglevel") || lowest != config::LogLevel::kNotice;
    if (chosen && static_cast<int64_t>(level) < static_cast<int64_t>(lowest)) return;
    target_.Write(level, line);
  }
  // Drops all later messages, and blocks until the calls that have begun have returned.
  void Silence() {
    silent_.store(true);
    while (const int calls = running_calls_.load()) running_calls_.wait(calls);
  }

 private:
  class RunningCall {
   public:
    explicit RunningCall(std::atomic<int>& count) : count_(count) { ++count_; }
    ~RunningCall() {
      if (--count_ == 0) count_.notify_all();
    }
    RunningCall(const RunningCall&) = delete;
    RunningCall& operator=(const RunningCall&) = delete;

   private:
    std::atomic<int>& count_;
  };

  const config::Config& config_;
  Logger& target_;
  std::atomic<bool> silent_ = false;
  std::atomic<int> running_calls_ = 0;
};

}  // namespace holdfast
