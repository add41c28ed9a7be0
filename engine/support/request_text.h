// Encodes a request in RESP: *<n> CR LF, and then $<bytes> CR LF <argument> CR LF for each
// argument. These are pure functions for any thread. A request must have at least one argument.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace holdfast {

void AppendRequest(std::string& out, std::span<const std::string_view> args);

// These two are for a caller that provides the memory. WriteRequest returns the end of the request.
size_t RequestBytes(std::span<const std::string_view> args);
char* WriteRequest(char* out, std::span<const std::string_view> args);

}  // namespace holdfast
