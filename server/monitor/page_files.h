// The files of the status page, which cmake/embed_files.cmake compiles into the program. They are
// constants, and any thread may read them.
#pragma once

#include <string_view>

namespace holdfast::monitor {

// Returns the content of the file with this name, or an empty string if there is none.
std::string_view PageFile(std::string_view name);

}  // namespace holdfast::monitor
