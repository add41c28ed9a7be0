// The expiration times that clients have set on a writable replica, for keys and for hash fields.
// The primary does not know them, so the replica has to delete those keys and fields itself.
//
// A record is only a hint. Its key or field is deleted only if it still has exactly the recorded
// time, so an outdated record does no harm.
//
// The Execution owns this class, and any thread may call it. A record is changed under the lock of
// its key's shard. Nothing here can fail.
#pragma once

#include <atomic>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/clock.h"

namespace holdfast {

class LocalExpiries {
 public:
  struct Name {
    int database = 0;
    std::string key = {};
    std::optional<std::string> field = {};  // Without a field, the time is that of the key.

    auto operator<=>(const Name&) const = default;
  };
  struct Deadline {
    UnixMs expiry_ms = 0;
    uint64_t sequence = 0;  // It orders the records that have the same time.

    auto operator<=>(const Deadline&) const = default;
  };
  struct Record {
    Name name;
    Deadline deadline;
  };

  size_t size() const { return size_.load(std::memory_order_relaxed); }
  // It grows with each change.
  uint64_t version() const { return version_.load(std::memory_order_relaxed); }

  void Set(Name name, UnixMs expiry_ms) HF_EXCLUDES(mutex_);
  void Forget(const Name& name) HF_EXCLUDES(mutex_);
  // Forgets the times of the key and of all its fields.
  void ForgetKey(int database, std::string_view key) HF_EXCLUDES(mutex_);
  void ForgetDatabase(int database) HF_EXCLUDES(mutex_);
  void Clear() HF_EXCLUDES(mutex_);
  void SwapDatabases(int first, int second) HF_EXCLUDES(mutex_);
  // Forgets the record. Returns false if it was forgotten or replaced since it was listed.
  bool Take(const Record& record) HF_EXCLUDES(mutex_);

  // Returns at most `most` records that follow `after` and expire by `until_ms`, oldest first.
  std::vector<Record> List(Deadline after, UnixMs until_ms, size_t most) const HF_EXCLUDES(mutex_);

 private:
  using ByName = std::map<Name, Deadline>;

  ByName::iterator Erase(ByName::iterator record) HF_REQUIRES(mutex_);
  void NoteChange() HF_REQUIRES(mutex_);

  mutable Mutex mutex_;
  ByName by_name_ HF_GUARDED_BY(mutex_);
  std::map<Deadline, const Name*> by_time_ HF_GUARDED_BY(mutex_);  // It points into `by_name_`.
  std::atomic<size_t> size_{0};
  std::atomic<uint64_t> version_{0};
};

}  // namespace holdfast
