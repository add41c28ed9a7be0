// Writes a reading in Prometheus's text format. Every typed field of INFO becomes a metric, so a
// new field needs no change here. Any thread may call it, and it cannot fail.
#pragma once

#include <string>
#include <string_view>

#include "server/monitor/reading.h"

namespace holdfast::monitor {

inline constexpr std::string_view kMetricsContentType = "text/plain; version=0.0.4; charset=utf-8";

std::string MetricsText(const Reading& reading);

}  // namespace holdfast::monitor
