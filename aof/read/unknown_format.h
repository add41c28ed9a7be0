// Tells what a file may be that is neither a log nor an RDB file, so that it is not called damaged
// and no repair changes it.
//
// Any thread may call these pure functions. `head` is the beginning of the file.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::aof {

inline constexpr size_t kFormatHeadBytes = size_t{4} << 10;

// Returns kUnsupported, with advice, if the file has the signature of a compressor, an archiver or
// a similar program.
Status RefuseWrappedFile(const std::string& path, std::string_view head);

// Whether `text` begins with a command or a comment line, or with a part of one.
bool BeginsLikeLog(std::string_view text);

// Whether the file has parts of a log or an RDB file, or only zeros, although it does not begin
// like one.
bool HasPartsOfLog(std::string_view head);

// The error for a file for which none of the above applies. Its code is kUnsupported.
Error UnknownFormatError(const std::string& path, std::string_view head);

// Whether the error comes from this file, and therefore has its own advice.
bool IsFormatRefusal(const Error& error);

}  // namespace holdfast::aof
