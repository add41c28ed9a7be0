// Some of the entries that the column family `references` is known to have. A large collection is
// written repeatedly under the same key, and its entry needs to be written only once.
//
// The tier's database owns it. Any thread may call it, but it changes only under the ingestion
// lock, so only an answer that was given under that mutex stays true. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>

#include "engine/support/mutex.h"
#include "snapshot/format/key_batch.h"

namespace holdfast::snapshot {

class KnownReferences {
 public:
  // Returns true if ingesting these changes would change nothing.
  bool HasAll(const KeyBatch& changes) const;
  // The changes were sorted, and have been ingested.
  void NoteIngested(const KeyBatch& changes);
  // A damaged table may have lost some of the references.
  void Clear();
  size_t MemoryBytes() const;

 private:
  mutable Mutex mutex_;
  std::set<std::string, std::less<>> keys_ HF_GUARDED_BY(mutex_);
  size_t bytes_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
