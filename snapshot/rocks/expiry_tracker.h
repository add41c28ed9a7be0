// This class tells the readers of the expiry index which hints are written while they work.
//
// The tier's database owns it. Any thread may call it. Nothing here fails. It is private to
// snapshot/.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "snapshot/format/key_batch.h"
#include "snapshot/rocks/expiry_cursor.h"

namespace holdfast::snapshot {

class ExpiryTracker {
 public:
  // Records which of some hints land again during its lifetime. They are sorted, and outlive it.
  class Watch {
   public:
    Watch(ExpiryTracker& tracker, std::span<const std::string> hints);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

    // The caller holds the ingestion lock.
    bool HasLanded(size_t index) const { return landed_[index]; }

   private:
    friend class ExpiryTracker;
    ExpiryTracker& tracker_;
    const std::span<const std::string> hints_;
    std::vector<bool> landed_;
  };

  // The changes were sorted, and have been ingested. The caller holds the ingestion lock.
  void NoteIngested(const KeyBatch& changes);
  // So many ingestions have added hints.
  uint64_t landings() const { return landings_.load(); }

  ExpiryCursor& cursor() { return cursor_; }
  // A search for due hints holds it while it uses the cursor.
  Mutex& search_mutex() { return search_mutex_; }

 private:
  ExpiryCursor cursor_;
  Mutex search_mutex_;
  std::atomic<uint64_t> landings_{0};
  Mutex mutex_;
  std::vector<Watch*> watches_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
