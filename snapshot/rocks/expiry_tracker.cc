#include "snapshot/rocks/expiry_tracker.h"

#include <algorithm>
#include <string_view>

#include "holdfast/check.h"

namespace holdfast::snapshot {

ExpiryTracker::Watch::Watch(ExpiryTracker& tracker, std::span<const std::string> hints)
    : tracker_(tracker), hints_(hints), landed_(hints.size()) {
  HF_CHECK(std::ranges::is_sorted(hints));
  const MutexLock lock(tracker_.mutex_);
  tracker_.watches_.push_back(this);
}

ExpiryTracker::Watch::~Watch() {
  const MutexLock lock(tracker_.mutex_);
  const size_t erased = std::erase(tracker_.watches_, this);
  HF_CHECK(erased == 1);
}

void ExpiryTracker::NoteIngested(const KeyBatch& changes) {
  const auto first = std::ranges::find(changes.changes(), false, &KeyBatch::Change::erase);
  if (first == changes.changes().end()) return;
  landings_.fetch_add(1);
  cursor_.NoteLanded(changes.Key(*first));
  const MutexLock lock(mutex_);
  for (Watch* watch : watches_) {
    auto watched = watch->hints_.begin();
    for (const KeyBatch::Change& change : changes.changes()) {
      const std::string_view hint = changes.Key(change);
      while (watched != watch->hints_.end() && *watched < hint) ++watched;
      if (watched == watch->hints_.end()) break;
      if (!change.erase && *watched == hint)
        watch->landed_[static_cast<size_t>(watched - watch->hints_.begin())] = true;
    }
  }
}

}  // namespace holdfast::snapshot
