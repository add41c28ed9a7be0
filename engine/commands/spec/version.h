// What this store says about itself. `kCompatibleVersion` is the Redis version whose commands it
// speaks: client libraries choose what they send by it. The parameter `redis-version` overrides
// what clients are told.
#pragma once

#include <string_view>

namespace holdfast::commands {

inline constexpr std::string_view kCompatibleVersion = "7.4.0";
inline constexpr std::string_view kHoldfastVersion = "0.7.0";

}  // namespace holdfast::commands
