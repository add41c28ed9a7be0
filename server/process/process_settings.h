// Applies the parameters that concern the whole process, at the start and in CONFIG SET:
// `maxclients` raises the limit on open files, and `oom-score-adj` sets the OOM score. main() owns
// it. CONFIG SET fails if the system refuses a new value.
#pragma once

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/process/oom_score.h"

namespace holdfast::server {

class ProcessSettings {
 public:
  // If the configured OOM score cannot be set, this logs a warning and the server starts anyway.
  ProcessSettings(config::Config& config, Logger& logger);
  ProcessSettings(const ProcessSettings&) = delete;
  ProcessSettings& operator=(const ProcessSettings&) = delete;

 private:
  Status ApplyOomScore(const config::Config& config);

  Logger& logger_;
  OomScore oom_score_;
  config::Subscription max_clients_changes_;
  config::Subscription oom_score_changes_;
};

}  // namespace holdfast::server
