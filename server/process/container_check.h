// Compares `maxmemory` with the memory limit of the process's cgroup. Any thread may call it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::server {

// Returns a warning that names the value to use, if the server could outgrow the cgroup's limit.
// `maxmemory` is the parameter's value, which is negative for a percentage. A limit that is not
// below the machine's memory counts as none.
std::optional<std::string> ContainerWarning(int64_t maxmemory, uint64_t cgroup_bytes,
                                            uint64_t machine_bytes);

// Logs that warning for this process. It reads /proc and /sys.
void WarnIfContainerIsTooSmall(const config::Config& config, Logger& log);

}  // namespace holdfast::server
