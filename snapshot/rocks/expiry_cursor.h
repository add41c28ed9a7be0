// Remembers where the search for due hints continues. Removed hints stay in the index as tombstones
// until a compaction, so a search that always began at the start would take quadratic time.
//
// The search runs in passes, each of which ends at the first hint that is not due. The next pass
// begins there, or at the lowest hint that was written since. It also goes back once to the first
// hint that was returned, because the caller may not have removed it. If the same hint remains
// again and again, these retries become rare.
//
// The tier's database owns it. Any thread may call NoteLanded, and one search at a time calls the
// other functions. Nothing here fails. It is private to snapshot/.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/support/mutex.h"
#include "holdfast/clock.h"

namespace holdfast::snapshot {

class ExpiryCursor {
 public:
  // It sorts after all hints, because their times are not negative.
  static constexpr std::string_view kEnd = "\xff";

  // Returns the key from which to read, or nothing if no hint can be due.
  std::optional<std::string> Begin(UnixMs now_ms);
  // The search has returned the hints from `first` to before `next`. If it has returned none,
  // `first` is kEnd.
  void Advance(std::string_view first, std::string next, UnixMs now_ms);
  // Call it after the ingestion.
  void NoteLanded(std::string_view lowest_hint);

 private:
  void BeginPass(UnixMs now_ms) HF_REQUIRES(mutex_);

  Mutex mutex_;
  std::string position_ HF_GUARDED_BY(mutex_);
  bool in_pass_ HF_GUARDED_BY(mutex_) = false;
  std::string lowest_landed_ HF_GUARDED_BY(mutex_){kEnd};
  std::string lowest_returned_ HF_GUARDED_BY(mutex_){kEnd};
  // The last retry began at this hint, and so did this many retries before it.
  std::string retried_ HF_GUARDED_BY(mutex_);
  int repeats_ HF_GUARDED_BY(mutex_) = 0;
  UnixMs retried_ms_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
