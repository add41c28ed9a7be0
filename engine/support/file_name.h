// Takes the last name from a path. It is a pure function for any thread, and does not fail.
#pragma once

#include <string>
#include <string_view>

namespace holdfast {

// Returns what follows the last slash, or the whole path if it has none.
inline std::string FileNameOf(std::string_view path) {
  return std::string(path.substr(path.rfind('/') + 1));
}

}  // namespace holdfast
