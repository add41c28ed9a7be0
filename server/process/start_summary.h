// The lines that tell an operator how the server runs: one line with its addresses, directory,
// durability and memory settings, followed by warnings about settings that are probably mistakes.
//
// The main thread calls this once, after the store has been created, because the store decides some
// of the defaults. It cannot fail.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::server {

struct StartFacts {
  bool has_cold_tier = false;
  std::optional<uint16_t> cluster_port = std::nullopt;  // Only a node of a cluster has one.
};

void WriteStartSummary(const config::Config& config, const StartFacts& facts, Logger& log);

}  // namespace holdfast::server
