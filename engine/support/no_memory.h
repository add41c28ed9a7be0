// The error for a value that cannot be allocated. A full disk has the same code, kNoSpace, so this
// text must end the message of the error. Any thread may call these functions.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast {

inline constexpr std::string_view kNoMemoryForValue =
    "the system has no memory for a value of this size";

inline std::unexpected<Error> NoMemoryForValue() {
  return MakeError(ErrorCode::kNoSpace, std::string(kNoMemoryForValue));
}

inline bool IsNoMemoryForValue(const Error& error) {
  return error.message.ends_with(kNoMemoryForValue);
}

}  // namespace holdfast
