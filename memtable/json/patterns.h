// The regular expressions of one evaluation of a path. RE2 runs them in linear time, and the
// expressions that were used last stay compiled.
//
// The object belongs to one thread. An invalid expression matches nothing, and one beyond the
// limits is an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/json/step_budget.h"

namespace holdfast::memtable::json {

inline constexpr size_t kMostPatternBytes = 4096;
inline constexpr int64_t kMostCompiledPatternBytes = int64_t{1} << 20;

enum class PatternUse : uint8_t {
  kOperator,  // The operator `=~` searches, and its dot excludes only a line feed.
  kSearch,    // In the two functions of RFC 9535, a dot also excludes a carriage return.
  kMatch,
};

class Patterns {
 public:
  Patterns();
  Patterns(const Patterns&) = delete;
  Patterns& operator=(const Patterns&) = delete;
  ~Patterns();

  Result<bool> Test(PatternUse use, std::string_view pattern, std::string_view text,
                    StepBudget& budget);

 private:
  class Cache;
  std::unique_ptr<Cache> cache_;
};

}  // namespace holdfast::memtable::json
