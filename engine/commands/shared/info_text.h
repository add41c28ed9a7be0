// Formats typed fields as the text of INFO. It is a plain function for any thread.
#pragma once

#include <span>
#include <string>

#include "engine/stats/info_field.h"

namespace holdfast::commands {

std::string FormatInfo(std::span<const InfoSection> sections);

}  // namespace holdfast::commands
