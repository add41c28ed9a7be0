// The settings that the server has in the container image (docs/container.md). They depend on the
// complete configuration, which a script could not read reliably.
//
// The main thread calls these functions before the store opens. An error is one line for the
// operator.
#pragma once

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"

namespace holdfast::server {

// The image says so with the environment variable HOLDFAST_CONTAINER.
bool RunsInContainerImage();

// Gives `bind` its default. The password has to be set before.
void ApplyContainerSettings(config::Config& config);

// Logs what ApplyContainerSettings has chosen.
void ReportContainerSettings(const config::Config& config, Logger& log);

// Fails with advice if the container's user may not write to the data directory. Root accesses
// files as the owner of the data.
Status PrepareContainerVolume(const config::Config& config);

}  // namespace holdfast::server
