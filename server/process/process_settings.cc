#include "server/process/process_settings.h"

#include "server/process/file_limit.h"

namespace holdfast::server {

ProcessSettings::ProcessSettings(config::Config& config, Logger& logger)
    : logger_(logger),
      max_clients_changes_(config.OnChange({"maxclients"}, CheckClientsFit)),
      oom_score_changes_(
          config.OnChange({"oom-score-adj", "oom-score-adj-values"},
                          [this](const config::Config& now) { return ApplyOomScore(now); })) {
  static_cast<void>(ApplyOomScore(config));
}

// The client gets Redis's error text, and the log gets the cause.
Status ProcessSettings::ApplyOomScore(const config::Config& config) {
  const Status applied = oom_score_.Follow(config);
  if (applied) return {};
  logger_.Write(LogLevel::kWarning, applied.error().message);
  return MakeError(applied.error().code, "Failed to set current oom_score_adj. Check server logs.");
}

}  // namespace holdfast::server
