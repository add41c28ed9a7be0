#include "engine/mail/wake_signal.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::mail {

void WakeSignal::Arm(WakeListener& listener) {
  const MutexLock lock(mutex_);
  HF_DCHECK(std::ranges::find(listeners_, &listener) == listeners_.end());
  listeners_.push_back(&listener);
  // A plain store would not acquire what an earlier Notify has released.
  armed_.exchange(true, std::memory_order_acq_rel);
}

void WakeSignal::Disarm(WakeListener& listener) {
  const MutexLock lock(mutex_);
  std::erase(listeners_, &listener);
}

void WakeSignal::CallListeners() {
  const MutexLock lock(mutex_);
  for (WakeListener* listener : listeners_) listener->OnWake();
  listeners_.clear();
}

}  // namespace holdfast::mail
