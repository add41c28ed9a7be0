// Writes the JSON document from which the status page draws itself. It leaves out what the client
// has no permission to see. Any thread may call it, and it cannot fail.
#pragma once

#include <string>

#include "server/monitor/access.h"
#include "server/monitor/history.h"
#include "server/monitor/reading.h"

namespace holdfast::monitor {

std::string StatusJson(const Reading& reading, const History& history, Permissions permissions);

}  // namespace holdfast::monitor
