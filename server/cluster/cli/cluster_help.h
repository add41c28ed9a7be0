// Composes the help of `holdfast-server cluster`, which begins with examples. Any thread may call
// this function, and it cannot fail.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::cluster {

// Returns the verb's examples and its entry in `usage`. For any other word, it returns common
// examples and all of `usage`.
std::string ComposeClusterHelp(std::string_view verb, std::string_view usage);

}  // namespace holdfast::cluster
