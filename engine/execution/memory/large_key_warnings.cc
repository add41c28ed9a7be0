#include "engine/execution/memory/large_key_warnings.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <string>

#include "engine/core/core.h"
#include "engine/support/printable.h"

namespace holdfast {

bool LargeKeyWarnings::IsNew(size_t hash) {
  constexpr int64_t kPeriodNs = 600'000'000'000;
  constexpr size_t kMostNamed = 16;
  const int64_t now_ns = core_.clock().MonotonicNs();
  const std::lock_guard lock(mutex_);
  if (named_.empty() || now_ns - period_began_ns_ >= kPeriodNs) {
    named_.clear();
    period_began_ns_ = now_ns;
  }
  if (named_.size() == kMostNamed || std::ranges::find(named_, hash) != named_.end()) return false;
  named_.push_back(hash);
  return true;
}

void LargeKeyWarnings::Warn(int database, std::string_view name, uint64_t bytes, bool spilled) {
  constexpr size_t kLongestShown = 200;
  if (!IsNew(std::hash<std::string_view>{}(name) + static_cast<size_t>(database))) return;
  std::string shown = DoubleQuoted(name.substr(0, kLongestShown));
  if (name.size() > kLongestShown) shown += "...";
  if (core_.config().Bool("hide-user-data-from-log")) shown = "(redacted)";
  core_.Report(
      LogLevel::kWarning,
      fmt::format("The key {} in database {} is too large to stay in memory: it takes {} bytes, "
                  "and maxmemory is {}. {} Raise maxmemory or split the key.",
                  shown, database, bytes, core_.keyspace().budget().limit(),
                  spilled ? "It moves to the cold tier, and a command that needs its value reads "
                            "all of it again."
                          : "It was evicted."));
}

}  // namespace holdfast
