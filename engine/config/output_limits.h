// Tells the default output limit of replicas from one that the user has set, even if both have the
// same numbers. Any thread may call these functions, and they cannot fail.
#pragma once

#include <span>
#include <string>

#include "engine/config/config.h"

namespace holdfast::config {

// `words` are a valid value of `client-output-buffer-limit`. The scalar of that parameter's Value
// is 1 once any such words have named the class.
bool NamesReplicaClass(std::span<const std::string> words);
bool IsReplicaOutputLimitSet(const Config& config);

}  // namespace holdfast::config
