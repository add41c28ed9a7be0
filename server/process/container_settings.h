// The settings that the server has in the container image (docs/container.md). They depend on the
// complete configuration and on the cgroup's limit, which a script could not read reliably.
//
// The main thread calls these functions before the store opens. An error is one line for the
// operator.
#pragma once

#include <cstdint>

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"

namespace holdfast::server {

// The image says so with the environment variable HOLDFAST_CONTAINER.
bool RunsInContainerImage();

// Returns the default of `maxmemory`. It is 0 if the cgroup's limit is not below the machine's
// memory.
uint64_t ContainerMaxmemory(uint64_t cgroup_bytes, uint64_t machine_bytes);

// Gives `bind` and `maxmemory` their defaults. The password has to be set before.
void ApplyContainerSettings(config::Config& config);

// Logs what ApplyContainerSettings has chosen.
void ReportContainerSettings(const config::Config& config, Logger& log);

// Fails with advice if the container's user may not write to the data directory. Root accesses
// files as the owner of the data.
Status PrepareContainerVolume(const config::Config& config);

}  // namespace holdfast::server
