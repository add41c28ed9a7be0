// Adds the operator's next step to an error that has ended a start. The advice depends on the
// error's code, and on the cause that the failing code has noted in `StoreParts::failures`. Any
// thread may call these functions.
#pragma once

#include <exception>

#include "engine/core/core.h"
#include "holdfast/result.h"

namespace holdfast {

// Returns the error unchanged if it already has advice, or if there is none to give.
Error WithAdvice(Error error, const StoreParts& parts);

// Asio and std::thread throw if the system has no descriptors, threads or memory left.
std::unexpected<Error> CouldNotStart(const std::exception& thrown);

}  // namespace holdfast
