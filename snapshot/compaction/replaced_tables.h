// Finds out when the last checkpoint keeps many tables that compactions have replaced.
// Only a new checkpoint frees their disk space, and an idle store has no other reason to make one.
//
// The tier's database owns it. Any thread may call it. Nothing here fails. It is private to
// snapshot/.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

class ReplacedTables {
 public:
  // Each pair has the number of a file and its size. The numbers ascend.
  using Tables = std::vector<std::pair<uint64_t, uint64_t>>;

  static constexpr uint64_t kLeastBytes = uint64_t{16} << 20;
  static constexpr int kQuietLooks = 3;

  void NoteCheckpoint(Tables linked);
  // Call it about once a second. While the tier is `busy`, more tables are going to be replaced.
  // Returns true once in each quiet period, one look before the checkpoint can count as stale.
  // `live` may be nullopt if the tables are those of the last look.
  bool Look(std::optional<Tables> live, bool busy);
  // Returns the size of the tables that the last checkpoint links, and that are not among `live`.
  uint64_t BytesMissingFrom(const Tables& live);
  // It does not block.
  bool CheckpointIsStale() const { return stale_.load(); }

 private:
  uint64_t BytesMissingLocked(const Tables& live) const HF_REQUIRES(mutex_);
  void Compare() HF_REQUIRES(mutex_);

  Mutex mutex_;
  Tables linked_ HF_GUARDED_BY(mutex_);
  Tables live_ HF_GUARDED_BY(mutex_);
  bool has_replaced_much_ HF_GUARDED_BY(mutex_) = false;
  int quiet_looks_ HF_GUARDED_BY(mutex_) = 0;
  std::atomic<bool> stale_{false};
};

}  // namespace holdfast::snapshot
