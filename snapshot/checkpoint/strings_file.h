// The files with which a checkpoint says that its piece tables may have strings that are stored
// apart from their rows, and large ones among them (formats.md, "Features"). LinkCheckpoint writes
// them. Only their presence matters.
#pragma once

#include <string_view>

namespace holdfast::snapshot {

// These names are stored on disk. A checkpoint lists a feature exactly if it has its file.
inline constexpr std::string_view kStringsFile = "STRINGS";
inline constexpr std::string_view kSeparateStringsFeature = "separate-strings";
inline constexpr std::string_view kLargeStringsFile = "LARGE-STRINGS";
inline constexpr std::string_view kLargeStringsFeature = "large-strings";

}  // namespace holdfast::snapshot
