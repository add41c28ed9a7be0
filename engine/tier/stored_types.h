// Knows which module types the cold tier has keys of, so that a checkpoint names only those.
//
// Keys are overwritten without a look at their old type, so they cannot be counted. Instead, this
// class remembers the place of a key of each type. A snapshot checks that the key is still there,
// and searches its checkpoint for another one only if it is not. After a long search, the next
// snapshots make none, so that the average cost of a snapshot does not grow with the store.
//
// The ColdTier owns it. Any thread may call Note, and the snapshot's thread calls the rest.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "memtable/value_type.h"
#include "snapshot/checkpoint/type_files.h"

namespace holdfast {

class StoredTypes {
 public:
  // The tier begins with a checkpoint that has these examples.
  void Begin(const std::vector<snapshot::TypeExample>& examples);

  // This write is about to be queued.
  void Note(const keyspace::ColdItem& item) {
    const auto type = static_cast<size_t>(item.facts.type);
    if (IsModuleType(item.facts.type) && !is_noted_[type].load(std::memory_order_relaxed))
      NoteFirst(item);
  }

  // The tier equals the checkpoint that is being made, and no write is queued meanwhile (R8).
  void CheckAtCut(keyspace::ColdStore& tier, const snapshot::CheckpointMetadata& metadata);
  // Returns the examples for that checkpoint, which is linked now. A type counts as present if the
  // search for it is postponed, fails or is ended by `proceed`, or if damaged keys may have had it.
  std::vector<snapshot::TypeExample> Settle(const std::string& checkpoint,
                                            const snapshot::CheckpointMetadata& metadata,
                                            bool has_damage,
                                            const std::function<Status()>& proceed);

 private:
  template <typename T>
  using ByType = std::array<T, memtable::kValueTypeCount>;
  struct Known {
    std::optional<snapshot::TypeExample> example;  // Without one, no key has the type.
    bool is_confirmed = false;
    uint32_t snapshots_without_search = 0;
  };

  void NoteFirst(const keyspace::ColdItem& item);

  ByType<std::atomic<bool>> is_noted_{};
  Mutex mutex_;
  // The first key of each type that was queued since the last cut.
  ByType<std::optional<snapshot::TypeExample>> noted_ HF_GUARDED_BY(mutex_);
  ByType<Known> known_;
};

}  // namespace holdfast
