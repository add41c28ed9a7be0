// A file without contents that holds disk space for the store. The store shrinks it when it needs
// the space to log deletions, to compact or to take a snapshot, and grows it again afterwards.
//
// It uses the machine's file system directly, because no data depends on it. The DataDirectory owns
// it, and any thread may call it. Nothing here fails: a file that cannot grow stays smaller, and
// the object does nothing until it is open.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/support/mutex.h"

namespace holdfast::aof {

struct VolumeFacts {
  uint64_t device = 0;
  uint64_t free_bytes = 0;
  bool lacks_inodes = false;  // It has too few for a snapshot.
};

// Describes the file system that has this path. Returns nothing if the machine has no such path.
std::optional<VolumeFacts> VolumeOf(const std::string& path);

class ReserveFile {
 public:
  // Takes over the file that an earlier process has left. It creates none.
  void Open(std::string path) HF_EXCLUDES(mutex_);
  // The file stays, so that the next start has its space.
  void Close() HF_EXCLUDES(mutex_);

  bool is_open() const { return open_.load(); }
  uint64_t bytes() const { return bytes_.load(); }
  // The volume cannot preallocate, so the file has to be written to grow.
  bool is_written() const { return is_written_.load(); }
  // A size of 0 removes the file. Returns true if a quota has stopped its growth.
  bool Resize(uint64_t bytes, uint64_t most_written_bytes = uint64_t{16} << 20) HF_EXCLUDES(mutex_);
  // Gives so many bytes back to the file system, or all that it has.
  void Release(uint64_t bytes) HF_EXCLUDES(mutex_);

  // A quota does not show in the free space, so the store says here how much the known one leaves.
  void SetLeftByQuota(uint64_t bytes) { left_by_quota_.store(bytes); }
  uint64_t left_by_quota() const { return left_by_quota_.load(); }

  // The store's own evictions, snapshots and compactions can take all free space for a moment. It
  // says here how long a write may be that will find room again soon. By default none will.
  void ExpectRoomFor(uint64_t bytes) { expected_bytes_.store(bytes); }
  // The log reports whether a write has found room. One that has not should wait if ShouldWait is
  // true. That ends when the longest of such writes has found no room for two seconds.
  void NoteRoom(uint64_t bytes);
  bool ShouldWait(uint64_t bytes, int64_t now_ns);
  bool MayHaveWaiters(int64_t now_ns) const;

 private:
  void Shrink(uint64_t bytes) HF_REQUIRES(mutex_);
  bool Grow(uint64_t bytes, uint64_t most_written_bytes) HF_REQUIRES(mutex_);

  std::atomic<uint64_t> left_by_quota_{UINT64_MAX};
  std::atomic<uint64_t> expected_bytes_{0};
  // A write of so many bytes has lacked room since this time. The time is 0 if none does. A race
  // between two writes can only make a wait somewhat shorter or longer.
  std::atomic<uint64_t> lacking_bytes_{0};
  std::atomic<int64_t> lacks_room_since_ns_{0};
  Mutex mutex_;
  std::string path_ HF_GUARDED_BY(mutex_);
  // These three are written under the mutex and read without it.
  std::atomic<bool> open_{false};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<bool> is_written_{false};
};

}  // namespace holdfast::aof
