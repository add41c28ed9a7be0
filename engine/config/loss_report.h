// Tells an operator which data the settings allow a store to lose or to refuse. The same sentences
// are logged at the start and after each CONFIG SET that changes one of them, even if it does so
// only through a derived default.
//
// Any thread may call these functions, and none of them can fail.
#pragma once

#include <string>

#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::config {

// These facts decide what the settings mean, and they do not change while the store is open.
struct StoreTraits {
  bool has_cold_tier = false;
  bool is_cluster_node = false;
};

// Describes the durability and the eviction from memory, for the first line of a server's log.
std::string SummarizeLosses(const Config& config, StoreTraits traits);

// Logs the other sentences that matter at a start. The default settings have none.
void ReportLossesAtStart(const Config& config, StoreTraits traits, Logger& logger);

// Logs each sentence that changes from now on. It is a warning if more can be lost than before.
// The logger must outlive the subscription.
[[nodiscard]] Subscription ReportLossChanges(Config& config, StoreTraits traits, Logger& logger);

}  // namespace holdfast::config
