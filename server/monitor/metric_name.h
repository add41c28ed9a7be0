// Derives the name and the value of a Prometheus metric from an INFO field, by its type. Any thread
// may call the functions, and they cannot fail.
#pragma once

#include <string>
#include <string_view>

#include "engine/stats/info_field.h"

namespace holdfast::monitor {

// Returns a name that follows Prometheus's conventions: it begins with "holdfast_" and ends with
// the base unit, followed by "_total" for a counter or by "_info" for text.
std::string MetricName(std::string_view field_name, const commands::InfoType& type);

// Converts a value to seconds, bytes or a ratio.
double InBaseUnit(double value, commands::InfoUnit unit);

}  // namespace holdfast::monitor
