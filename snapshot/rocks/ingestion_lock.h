// The ingestion lock, and the two states in which the tier must not delete anything (N8).
//
// The mutex is held while files are ingested. Readers see a write one column family at a time, so a
// caller that concludes from one family what another lacks has to hold the mutex too.
//
// The tier's database owns it. Any thread may use it, and nothing here fails. It is private to
// snapshot/.
#pragma once

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast::snapshot {

class IngestionLock {
 public:
  Mutex& mutex() HF_THREAD_ANNOTATION(lock_returned(mutex_)) { return mutex_; }

  // Returns false while the rows are no evidence of what may be deleted.
  bool MayDelete() const HF_REQUIRES(mutex_) { return !frozen_ && !contains_damage_; }
  // The tier is frozen between LiveTier::Freeze and LiveTier::Thaw.
  bool frozen() const HF_REQUIRES(mutex_) { return frozen_; }
  void SetFrozen(bool is_frozen) HF_REQUIRES(mutex_) { frozen_ = is_frozen; }
  // See DamageContainment::Begin.
  void SetContainsDamage(bool contains) HF_REQUIRES(mutex_) { contains_damage_ = contains; }

 private:
  Mutex mutex_;
  bool frozen_ HF_GUARDED_BY(mutex_) = false;
  bool contains_damage_ HF_GUARDED_BY(mutex_) = false;
};

// The error of a deletion that has to wait for a snapshot (IngestionLock::MayDelete).
inline std::unexpected<Error> SnapshotIsLinking() {
  return MakeError(ErrorCode::kBusy, "a snapshot is linking the tables of the cold tier");
}

}  // namespace holdfast::snapshot
