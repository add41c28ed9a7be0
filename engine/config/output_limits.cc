#include "engine/config/output_limits.h"

#include <algorithm>
#include <cstdint>

#include "engine/config/list_rules.h"
#include "holdfast/text.h"

namespace holdfast::config {

// A tool that changes one class may write all three back, as CONFIG GET has shown them.
bool SetsReplicaLimit(std::span<const std::string> words, std::string_view old_text,
                      std::string_view new_text) {
  constexpr size_t kWordsOfAllClasses = 12;
  if (words.size() == kWordsOfAllClasses) {
    const OutputBufferLimit before = ParseOutputBufferLimit(old_text, ClientClass::kReplica);
    const OutputBufferLimit after = ParseOutputBufferLimit(new_text, ClientClass::kReplica);
    return before.hard_bytes != after.hard_bytes || before.soft_bytes != after.soft_bytes ||
           before.soft_seconds != after.soft_seconds;
  }
  return std::ranges::any_of(words, [](const std::string& word) {
    return EqualIgnoringCase(word, "replica") || EqualIgnoringCase(word, "slave");
  });
}

bool IsReplicaOutputLimitSet(const Config& config) {
  constexpr uint16_t kLimitsRow = RowIndex("client-output-buffer-limit");
  return config.ValueAt(kLimitsRow).scalar != 0;
}

}  // namespace holdfast::config
