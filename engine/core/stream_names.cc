#include "engine/core/stream_names.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast {

void StreamNames::Add(std::string_view original, std::string_view configured) {
  HF_CHECK(!original.empty() && !configured.empty());
  names_.push_back(
      {std::string(original), std::string(configured), fmt::format("${}\r\n", configured.size())});
}

const StreamNames::Name* StreamNames::Find(std::string_view original) const {
  for (const Name& name : names_) {
    if (EqualIgnoringCase(name.original, original)) return &name;
  }
  return nullptr;
}

std::string_view StreamNames::Configured(std::string_view original) const {
  const Name* name = Find(original);
  return name == nullptr ? std::string_view() : name->configured;
}

bool StreamNames::Scan(std::string_view bytes, bool renames) {
  constexpr size_t kLineEndBytes = 2;
  pieces_.clear();
  bool found = false;
  bool name_follows = false;
  size_t passed = 0;
  size_t at = 0;
  while (true) {
    const size_t skipped = std::min<uint64_t>(rest_of_argument_, bytes.size() - at);
    rest_of_argument_ -= skipped;
    at += skipped;
    if (at == bytes.size()) break;
    const size_t header = at;
    const size_t header_end = bytes.find('\r', header);
    HF_CHECK(header_end != std::string_view::npos);
    at = header_end + kLineEndBytes;
    const bool is_name = std::exchange(name_follows, bytes[header] == '*');
    if (name_follows) continue;
    const auto size = static_cast<size_t>(
        ParseInteger(bytes.substr(header + 1, header_end - header - 1)).value_or(0));
    rest_of_argument_ = size + kLineEndBytes;
    const Name* name = is_name ? Find(bytes.substr(at, size)) : nullptr;
    found |= name != nullptr;
    if (name == nullptr || !renames) continue;
    pieces_.insert(pieces_.end(),
                   {bytes.substr(passed, header - passed), name->header, name->configured});
    passed = at + size;
  }
  pieces_.push_back(bytes.substr(passed));
  return found;
}

}  // namespace holdfast
