// Finds out when the last checkpoint keeps many tables that compactions have replaced.
// Only a new checkpoint frees their disk space, and an idle store has no other reason to make one.
//
// The tier's database owns it. Any thread may call it. Nothing here fails. It is private to
// snapshot/.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

class ReplacedTables {
 public:
  using Tables = std::map<uint64_t, uint64_t>;  // It maps the number of a file to its size.

  static constexpr uint64_t kLeastBytes = uint64_t{16} << 20;
  static constexpr int kQuietLooks = 3;

  void NoteCheckpoint(Tables linked);
  // Call it about once a second. While the tier is `busy`, more tables are going to be replaced.
  // Returns true once in each quiet period, one look before the checkpoint can count as stale.
  bool Look(Tables live, bool busy);
  // It does not block.
  bool CheckpointIsStale() const { return stale_.load(); }

 private:
  Mutex mutex_;
  Tables linked_ HF_GUARDED_BY(mutex_);
  Tables live_ HF_GUARDED_BY(mutex_);
  int quiet_looks_ HF_GUARDED_BY(mutex_) = 0;
  std::atomic<bool> stale_{false};
};

}  // namespace holdfast::snapshot
