// The file with which a checkpoint says that its piece tables may have strings that are stored
// apart from their rows (formats.md, "Features"). LinkCheckpoint writes it. Only its presence
// matters.
#pragma once

#include <string_view>

namespace holdfast::snapshot {

// These names are stored on disk. A checkpoint lists the feature exactly if it has the file.
inline constexpr std::string_view kStringsFile = "STRINGS";
inline constexpr std::string_view kSeparateStringsFeature = "separate-strings";

}  // namespace holdfast::snapshot
