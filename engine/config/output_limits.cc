#include "engine/config/output_limits.h"

#include <algorithm>
#include <cstdint>

#include "holdfast/text.h"

namespace holdfast::config {

bool NamesReplicaClass(std::span<const std::string> words) {
  return std::ranges::any_of(words, [](const std::string& word) {
    return EqualIgnoringCase(word, "replica") || EqualIgnoringCase(word, "slave");
  });
}

bool IsReplicaOutputLimitSet(const Config& config) {
  constexpr uint16_t kLimitsRow = RowIndex("client-output-buffer-limit");
  return config.ValueAt(kLimitsRow).scalar != 0;
}

}  // namespace holdfast::config
