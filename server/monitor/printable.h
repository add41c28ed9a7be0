// Turns arbitrary bytes into text that Prometheus and browsers accept. Any thread may call it.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::monitor {

// Returns valid UTF-8. Control characters, marks that change the direction of text, and bytes that
// are not UTF-8 become \xNN, and a backslash is doubled, so different inputs stay different.
std::string Printable(std::string_view bytes);

}  // namespace holdfast::monitor
