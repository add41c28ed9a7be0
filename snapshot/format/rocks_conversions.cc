#include "snapshot/format/rocks_conversions.h"

#include <fmt/core.h>

namespace holdfast::snapshot {

Status FromRocks(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) return {};
  ErrorCode code = ErrorCode::kIoError;
  if (status.IsCorruption()) code = ErrorCode::kCorruption;
  if (status.IsNoSpace()) code = ErrorCode::kNoSpace;
  return MakeError(code, fmt::format("{}: {}", doing, status.ToString()));
}

std::vector<std::string> TablesNamedIn(std::string_view message) {
  constexpr std::string_view kSuffix = ".sst";
  std::vector<std::string> names;
  for (size_t at = 0; (at = message.find(kSuffix)) != std::string_view::npos;) {
    const size_t from = message.substr(0, at).find_last_not_of("0123456789") + 1;
    if (from < at) names.emplace_back(message.substr(from, at - from + kSuffix.size()));
    message.remove_prefix(at + kSuffix.size());
  }
  return names;
}

}  // namespace holdfast::snapshot
