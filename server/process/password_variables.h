// The environment variables HOLDFAST_PASSWORD and HOLDFAST_PASSWORD_FILE, which replace
// `requirepass`.
//
// The main thread calls these functions before the store opens. An error is one line for the
// operator, and it never contains the password.
#pragma once

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"

namespace holdfast::server {

// Fails if a variable is set, but gives no usable password.
Status ApplyPasswordVariables(config::Config& config);

// Fails if the server has no password or users, but a variable of another container image gives
// one.
Status RefusePasswordOfOtherImage(const config::Config& config);

// Logs which variable is in effect.
void ReportPasswordVariables(Logger& log);

}  // namespace holdfast::server
