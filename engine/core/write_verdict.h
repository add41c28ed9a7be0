// Says whether writes are refused, and with which error. The cause may be the disk
// (engine/persistence/disk/disk_guard.h), too few replicas, or that the store is itself a replica.
// LogHandle covers a log that cannot be written. Any thread may call this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

namespace holdfast {

class WriteVerdict {
 public:
  // kSnapshotsLackRoom: they fail, but what is deleted may help them.
  enum Reason : uint16_t {
    kSnapshotsFail = 1,
    kNoRoom = 2,
    kSnapshotsLackRoom = 4,
    kLacksReplicas = 8,
    kReadOnlyReplica = 16,
    kLacksPrimary = 32,
    kIncomplete = 64,
    kHasPrimary = 128,         // This alone refuses nothing.
    kVolumeIsFull = 256,       // Commands that add data are refused.
    kVolumeIsExhausted = 512,  // All writes but deletions are refused.
    kExpectsRoom = 1024,       // This refuses nothing either.
  };
  void Set(Reason reason, bool holds);

  bool StopsWrites() const {
    return (reasons_.load(std::memory_order_seq_cst) & ~(kHasPrimary | kExpectsRoom)) != 0;
  }
  // The volume is small, but the data fits. If an eviction or a snapshot finds no space now, it is
  // likely to succeed soon, so writes are not refused for that failure.
  bool ExpectsRoom() const {
    return (reasons_.load(std::memory_order_relaxed) & kExpectsRoom) != 0;
  }
  // Writes are refused until a snapshot is made.
  bool AwaitsSnapshot() const {
    return (reasons_.load(std::memory_order_relaxed) & (kSnapshotsFail | kSnapshotsLackRoom)) != 0;
  }
  // No key of a replica expires by itself, because the primary may have given it a longer life.
  bool HasPrimary() const { return (reasons_.load(std::memory_order_seq_cst) & kHasPrimary) != 0; }
  // A replica that shows no data while it has no link to its primary.
  bool HidesData() const { return (reasons_.load(std::memory_order_relaxed) & kLacksPrimary) != 0; }
  // A full synchronization has replaced only a part of the data, so commands get LOADING.
  bool IsIncomplete() const {
    return (reasons_.load(std::memory_order_relaxed) & kIncomplete) != 0;
  }
  struct Effects {
    bool writes = false;
    bool grows = false;  // may let the data grow
    bool frees = false;  // can only delete
  };
  static constexpr std::string_view kHidesDataText =
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  // What a command of these effects is told; empty: it may run.
  std::string_view Refusal(const Effects& command) const;

  // Near a disk limit, writes are counted, and wait for the next measurement of the disk when their
  // bytes have reached a bound. The bound for deletions and other writes that add no data is the
  // higher one, but they also wait once they have taken `deletion_burst` bytes since this call.
  // What they took beyond their last burst counts again, up to 16 times that burst.
  //
  // The last `reserved` bytes below the first bound are for writes that have waited. The longer one
  // has waited, the more of them it may use, so that no thread's clients starve.
  static constexpr uint64_t kAnyBytes = UINT64_MAX;
  // With this bound, deletions have only their burst, and do not count among the admitted bytes.
  static constexpr uint64_t kNoSharedBound = kAnyBytes - 1;
  static constexpr int64_t kWaitForAllReservedMs = 1000;
  void AdmitUpTo(uint64_t bytes, uint64_t deletion_bytes, uint64_t deletion_burst,
                 uint64_t reserved = 0);
  bool CountsBytes() const { return bound_.load(std::memory_order_relaxed) != kAnyBytes; }
  // Counts a command, or returns false if it has to wait.
  bool TryAdmit(uint64_t bytes, bool adds_data, int64_t waited_ms = kWaitForAllReservedMs);
  // Counts what earlier commands have dirtied (engine/keyspace/dirtied_bytes.h). Call it after a
  // command was admitted, so that one of each kind can run after each measurement. Commands that
  // add data count with the larger of their logged and their dirtied bytes since AdmitUpTo.
  void ChargeDirtied(uint64_t bytes, bool adds_data);
  // Counts what a command has logged beyond the bytes with which it was admitted.
  void ChargeLogged(uint64_t bytes) { admitted_bytes_.fetch_add(bytes, std::memory_order_relaxed); }
  uint64_t admitted_bytes() const { return admitted_bytes_.load(std::memory_order_relaxed); }
  uint64_t deletion_burst_used() const {
    return deletion_burst_used_.load(std::memory_order_relaxed);
  }

 private:
  std::atomic<uint16_t> reasons_{0};
  std::atomic<uint64_t> bound_{kAnyBytes};
  std::atomic<uint64_t> deletion_bound_{kAnyBytes};
  std::atomic<uint64_t> deletion_burst_{0};
  std::atomic<uint64_t> reserved_{0};
  alignas(64) std::atomic<uint64_t> admitted_bytes_{0};
  std::atomic<uint64_t> dirtied_bytes_{0};  // AdmitUpTo sets it to `admitted_bytes_`.
  std::atomic<uint64_t> deletion_burst_used_{0};
};

}  // namespace holdfast
