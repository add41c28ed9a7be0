#include "memtable/json/patterns.h"

#include <re2/re2.h>

#include <array>
#include <optional>
#include <string>

namespace holdfast::memtable::json {
namespace {

std::unexpected<Error> PatternTooLarge() {
  return MakeError(ErrorCode::kInvalidArgument,
                   "ERR the regular expression is too large, or has an invalid repetition count");
}

// Gives the dots outside character classes the meaning that they have in RFC 9485.
std::string WithStandardDots(std::string_view pattern) {
  std::string result;
  bool in_class = false;
  bool escaped = false;
  for (const char byte : pattern) {
    if (byte == '.' && !in_class && !escaped) {
      result += "[^\\n\\r]";
      continue;
    }
    result += byte;
    if (!escaped && (byte == '[' || byte == ']')) in_class = byte == '[';
    escaped = !escaped && byte == '\\';
  }
  return result;
}

}  // namespace

class Patterns::Cache {
 public:
  Result<const RE2*> Get(bool standard_dots, std::string_view pattern, StepBudget& budget) {
    for (const Entry& entry : entries_) {
      if (entry.compiled && entry.standard_dots == standard_dots && entry.pattern == pattern)
        return &*entry.compiled;
    }
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_max_mem(kMostCompiledPatternBytes);
    Entry& entry = entries_[compilations_++ % entries_.size()];
    entry.standard_dots = standard_dots;
    entry.pattern = pattern;
    const RE2& compiled =
        entry.compiled.emplace(standard_dots ? WithStandardDots(pattern) : entry.pattern, options);
    const uint64_t program = compiled.ok() ? static_cast<uint64_t>(compiled.ProgramSize()) : 0;
    if (!budget.Spend(500 + 200 * pattern.size() + 30 * program)) return TooManySteps();
    return &compiled;
  }

 private:
  struct Entry {
    bool standard_dots = false;
    std::string pattern;
    std::optional<RE2> compiled;
  };

  std::array<Entry, 8> entries_;
  size_t compilations_ = 0;
};

Patterns::Patterns() = default;
Patterns::~Patterns() = default;

Result<bool> Patterns::Test(PatternUse use, std::string_view pattern, std::string_view text,
                            StepBudget& budget) {
  if (pattern.size() > kMostPatternBytes) return PatternTooLarge();
  if (cache_ == nullptr) cache_ = std::make_unique<Cache>();
  const RE2& compiled = *HF_TRY(cache_->Get(use != PatternUse::kOperator, pattern, budget));
  const RE2::ErrorCode error = compiled.error_code();
  if (error == RE2::ErrorPatternTooLarge || error == RE2::ErrorRepeatSize) return PatternTooLarge();
  // At worst, each byte of the text costs time in proportion to the size of the program.
  const uint64_t program = compiled.ok() ? static_cast<uint64_t>(compiled.ProgramSize()) : 0;
  if (!budget.Spend(4 + pattern.size() / 64 + text.size() * (8 + program) / 128))
    return TooManySteps();
  return compiled.ok() &&
         compiled.Match({text.data(), text.size()}, 0, text.size(),
                        use == PatternUse::kMatch ? RE2::ANCHOR_BOTH : RE2::UNANCHORED, nullptr, 0);
}

}  // namespace holdfast::memtable::json
