// Tells the default output limit of replicas from one that the user has set, even if both have the
// same numbers. Any thread may call these functions, and they cannot fail.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/config/config.h"

namespace holdfast::config {

// `words` have changed `client-output-buffer-limit` from `old_text` to `new_text`. The scalar of
// that parameter's Value is 1 once this has returned true.
bool SetsReplicaLimit(std::span<const std::string> words, std::string_view old_text,
                      std::string_view new_text);
bool IsReplicaOutputLimitSet(const Config& config);

}  // namespace holdfast::config
