// What to do about an error that ended a start. The error says what is wrong and where; whoever
// reads it is seldom the one who knows which program or parameter helps. Pure; any thread.
#pragma once

#include "engine/config/config.h"
#include "holdfast/result.h"

namespace holdfast {

// The same error with its next step behind it, unless it names one itself.
Error WithAdvice(Error error, const config::Config& config);

}  // namespace holdfast
