#include "memtable/json/patterns.h"

#include <re2/re2.h>

#include <algorithm>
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

uint64_t ProgramSizeOf(const RE2& compiled) {
  return compiled.ok() ? static_cast<uint64_t>(compiled.ProgramSize()) : 0;
}

// A class of Unicode such as \pL is slow to parse, even if the expression turns out to be invalid.
uint64_t StepsToCompile(std::string_view pattern, const RE2& compiled) {
  uint64_t steps = 500 + 200 * pattern.size() + 30 * ProgramSizeOf(compiled);
  for (size_t at = 1; at < pattern.size(); ++at) {
    if (pattern[at - 1] == '\\' && (pattern[at] == 'p' || pattern[at] == 'P')) steps += 3000;
  }
  return steps;
}

// At worst, each byte of the text costs time for each position that the expression has when its
// repetitions are written out. RE2 caches the states of short expressions, which makes them
// cheaper.
uint64_t StepsPerKilobyte(std::string_view pattern, const RE2& compiled) {
  const uint64_t program = ProgramSizeOf(compiled);
  uint64_t positions = std::min<uint64_t>(pattern.size(), program);
  uint64_t count = 0;
  for (const char byte : pattern) {
    if (byte == '}') positions = std::min(positions * std::max<uint64_t>(count, 1), program);
    const bool is_digit = byte >= '0' && byte <= '9';
    if (is_digit) count = std::min<uint64_t>(count * 10 + static_cast<uint8_t>(byte - '0'), 1000);
    // The two numbers of {2,5} are read as one, which is at least as large as either.
    if (!is_digit && byte != ',') count = 0;
  }
  return 64 + positions * std::min<uint64_t>(8 + positions / 4, 256);
}

}  // namespace

class Patterns::Cache {
 public:
  struct Entry {
    bool standard_dots = false;
    std::string pattern;
    std::optional<RE2> compiled;
    uint64_t steps_per_kilobyte = 0;
  };

  Result<const Entry*> Get(bool standard_dots, std::string_view pattern, StepBudget& budget) {
    for (const Entry& entry : entries_) {
      if (entry.compiled && entry.standard_dots == standard_dots && entry.pattern == pattern)
        return &entry;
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
    entry.steps_per_kilobyte = StepsPerKilobyte(pattern, compiled);
    if (!budget.Spend(StepsToCompile(pattern, compiled))) return TooManySteps();
    return &entry;
  }

 private:
  std::array<Entry, 8> entries_;
  size_t compilations_ = 0;
};

Patterns::Patterns() = default;
Patterns::~Patterns() = default;

Result<bool> Patterns::Test(PatternUse use, std::string_view pattern, std::string_view text,
                            StepBudget& budget) {
  if (pattern.size() > kMostPatternBytes) return PatternTooLarge();
  if (cache_ == nullptr) cache_ = std::make_unique<Cache>();
  const Cache::Entry* entry = HF_TRY(cache_->Get(use != PatternUse::kOperator, pattern, budget));
  const RE2& compiled = *entry->compiled;
  const RE2::ErrorCode error = compiled.error_code();
  if (error == RE2::ErrorPatternTooLarge || error == RE2::ErrorRepeatSize) return PatternTooLarge();
  if (!budget.Spend(4 + pattern.size() / 64 + text.size() * entry->steps_per_kilobyte / 1024))
    return TooManySteps();
  return compiled.ok() &&
         compiled.Match({text.data(), text.size()}, 0, text.size(),
                        use == PatternUse::kMatch ? RE2::ANCHOR_BOTH : RE2::UNANCHORED, nullptr, 0);
}

}  // namespace holdfast::memtable::json
