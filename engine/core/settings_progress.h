// A store and its node's consensus use this class to exchange the state of the shared settings
// (cluster-design.md, "Shared settings"). The store's ClusterRole owns this object. Any thread may
// call it, and no call blocks or fails.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "engine/support/mutex.h"

namespace holdfast {

// Names one state of the shared settings. Neither number ever falls in a committed log.
struct SettingsMark {
  uint32_t level = 1;
  uint64_t version = 0;  // It counts the changes, and is 0 at level 1.
  friend bool operator==(const SettingsMark&, const SettingsMark&) = default;
};

class SettingsProgress {
 public:
  // A change that the leader's store has made. Its record lies in this part of the ring.
  struct Change {
    SettingsMark mark;
    uint64_t from = 0;
    uint64_t to = UINT64_MAX;  // It has this value until the record has been appended.
  };

  // The cluster has committed at least this much, whether or not the store has applied it.
  void NoteCommitted(SettingsMark mark) HF_EXCLUDES(mutex_);
  SettingsMark committed() const { return {level_.load(), version_.load()}; }

  // ---- for the store
  // These two surround the append of a record. No reply behind `tail` is released until the
  // consensus has dropped the change.
  void BeginChange(SettingsMark mark, uint64_t tail) HF_EXCLUDES(mutex_);
  void EndChange(uint64_t position) HF_EXCLUDES(mutex_);
  // The summary has a line "name value" for each setting that nodes compare.
  void set_summary(std::string summary) HF_EXCLUDES(mutex_);

  // ---- for the consensus
  std::optional<Change> OldestChange() const HF_EXCLUDES(mutex_);
  void DropOldestChange() HF_EXCLUDES(mutex_);
  std::string summary() const HF_EXCLUDES(mutex_);

 private:
  std::atomic<uint32_t> level_{1};
  std::atomic<uint64_t> version_{0};
  mutable Mutex mutex_;
  std::deque<Change> changes_ HF_GUARDED_BY(mutex_);
  std::string summary_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
