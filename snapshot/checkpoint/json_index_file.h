// The files with which a checkpoint says that its JSON documents may have indexes, and that those
// may have hash keys (formats.md, "Features"). PutTypeFiles writes them. Only their presence
// matters.
#pragma once

#include <string_view>

namespace holdfast::snapshot {

// These names are stored on disk. A checkpoint lists a feature exactly if it has its file.
inline constexpr std::string_view kJsonIndexFile = "JSON-INDEX";
inline constexpr std::string_view kJsonIndexFeature = "json-index";
inline constexpr std::string_view kJsonHashKeysFile = "JSON-HASH-KEYS";
inline constexpr std::string_view kJsonHashKeysFeature = "json-hash-keys";

}  // namespace holdfast::snapshot
