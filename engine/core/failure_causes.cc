#include "engine/core/failure_causes.h"

namespace holdfast {

Error FailureCauses::Note(Error error, FailureCause cause) {
  constexpr size_t kMostNotes = 64;
  if (error.message.empty()) return error;
  const MutexLock lock(mutex_);
  if (newest_first_.size() == kMostNotes) newest_first_.pop_back();
  newest_first_.emplace(newest_first_.begin(), error.message, cause);
  return error;
}

FailureCause FailureCauses::Of(const Error& error) const {
  const MutexLock lock(mutex_);
  for (const auto& [noted, cause] : newest_first_) {
    if (error.message.contains(noted)) return cause;
  }
  return FailureCause::kUnknown;
}

}  // namespace holdfast
