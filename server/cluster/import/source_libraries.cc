#include "server/cluster/import/source_libraries.h"

#include <fmt/core.h>

#include "engine/support/printable.h"
#include "holdfast/text.h"
#include "memtable/rdb/payload.h"

namespace holdfast::cluster {
namespace {

// The code begins with a line such as "#!lua name=shop". The target checks that line.
std::string NameOfLibrary(std::string_view code) {
  constexpr std::string_view kKey = "name=";
  const std::string_view line = code.substr(0, code.find('\n'));
  const size_t key = InLowerCase(line).find(kKey);
  std::string name(key == std::string::npos ? line : line.substr(key + kKey.size()));
  std::erase_if(name, [](char c) { return std::string_view("\"' \t\r").contains(c); });
  return name;
}

}  // namespace

void SourceLibraries::Add(const std::string& source, std::string_view code) {
  codes_[source][NameOfLibrary(code)] = code;
  has_changed_ = true;
}

Status SourceLibraries::Apply(const std::string& source, std::span<const std::string_view> args) {
  const std::string verb = InLowerCase(args.size() > 1 ? args[1] : "");
  has_changed_ = true;
  if (verb == "flush") {
    codes_.erase(source);
  } else if (verb == "load" && args.size() > 2) {
    Add(source, args.back());
  } else if (verb == "delete" && args.size() == 3) {
    codes_[source].erase(std::string(args[2]));
  } else if (verb == "restore" && args.size() > 2) {
    const std::vector<std::string> restored = HF_TRY(memtable::DecodeLibraries(args[2]));
    if (args.size() > 3 && EqualIgnoringCase(args[3], "flush")) codes_.erase(source);
    for (const std::string& code : restored) Add(source, code);
  } else {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("{} has sent an unknown form of FUNCTION", source));
  }
  return {};
}

Result<std::vector<std::string>> SourceLibraries::Merge() const {
  std::map<std::string_view, std::pair<std::string_view, std::string_view>> first;
  std::vector<std::string> merged;
  for (const auto& [source, libraries] : codes_) {
    for (const auto& [name, code] : libraries) {
      const auto [known, is_new] = first.try_emplace(name, source, code);
      if (is_new) merged.push_back(code);
      if (known->second.second == code) continue;
      return MakeError(ErrorCode::kInvalidArgument,
                       fmt::format("the library '{}' has different code in {} and {}",
                                   PrintableExcerpt(name), known->second.first, source));
    }
  }
  return merged;
}

}  // namespace holdfast::cluster
