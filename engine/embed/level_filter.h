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
    if (silent_.load()) return;
    const auto lowest = config_.Enum<config::LogLevel>("loglevel");
    const bool chosen = config_.IsSet("loglevel") || lowest != config::LogLevel::kNotice;
    if (chosen && static_cast<int64_t>(level) < static_cast<int64_t>(lowest)) return;
    target_.Write(level, line);
  }
  // Drops all later messages.
  void Silence() { silent_.store(true); }

 private:
  const config::Config& config_;
  Logger& target_;
  std::atomic<bool> silent_ = false;
};

}  // namespace holdfast
