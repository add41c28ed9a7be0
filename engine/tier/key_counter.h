// Makes the counts of keys exact for callers that must not wait long, such as INFO. The tier is
// asked on a thread of this class, so a caller can stop waiting while the disk is still read.
//
// The ColdTier owns it. Any thread may call it, without a shard's lock. It reports no errors: a
// count that could not be settled still has unknown keys.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "engine/keyspace/cold_store.h"
#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"

namespace holdfast {

namespace keyspace {
class Keyspace;
}

class KeyCounter final : public keyspace::BoundedCounting {
 public:
  static constexpr std::chrono::seconds kLongestWait{1};

  explicit KeyCounter(keyspace::Keyspace& keyspace) : keyspace_(keyspace) {}

  bool IsOverdue() override;
  void Settle(keyspace::LockedShards& locks) override;
  // Waits until the tier has answered. Later calls of Settle return at once.
  void Stop();

 private:
  using Clock = std::chrono::steady_clock;

  bool HasUnknownKeys(keyspace::LockedShards& locks) const;
  bool AskAndWait(Clock::time_point deadline);
  bool StartThread() HF_REQUIRES(mutex_);
  void Ask();

  keyspace::Keyspace& keyspace_;
  Mutex mutex_;
  CondVar answered_;
  uint64_t requests_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t answered_requests_ HF_GUARDED_BY(mutex_) = 0;
  bool has_failed_ HF_GUARDED_BY(mutex_) = false;  // This is about the last question.
  bool stopped_ HF_GUARDED_BY(mutex_) = false;
  std::optional<Clock::time_point> asking_since_ HF_GUARDED_BY(mutex_);
  PeriodicThread thread_;  // It starts when it is first needed.
};

}  // namespace holdfast
