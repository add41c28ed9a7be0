// Estimates a quota that the free space of the volume does not show, by saying when to claim space
// for a moment. If a quota stops such a probe, the space that the store could get counts as the
// size of its volume.
//
// A store that has run into its quota may lack the room for the snapshot that would free its log.
// So a growing store probes ahead, and finds the quota while its reserve still fits. Failed writes
// also cause a probe, and further ones follow the changes of a known quota.
//
// The DiskMeter owns it. Any thread may call Apply, and one thread at a time the other functions.
// It has no clock, and nothing here fails.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

#include "aof/write/space_claim.h"
#include "engine/persistence/disk/disk_usage.h"

namespace holdfast {

class QuotaEstimate {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Situation {
    uint64_t max_disk = 0;
    bool writes_fail = false;   // The file system has refused a write for lack of space.
    bool lacks_volume = false;  // The ledger sees that the volume is full.
    bool has_job = false;       // A snapshot or a compaction is running.
    Time now = {};
  };

  // A store has to be measured again when it may have grown by so much.
  static uint64_t NoticedGrowth(const DiskUsage& usage);

  // Sets `usage.hides_quota`. If the quota makes the volume tight, it also lowers `usage.free` to
  // what that leaves, and sets `usage.quota` and `usage.doubts_quota`.
  void Apply(DiskUsage& usage) const;
  // Returns the probe that is due, without a limit for memory.
  std::optional<aof::ProbeLimits> NextProbe(const DiskUsage& usage, const Situation& situation);
  void NoteProbe(const DiskUsage& usage, const aof::ProbeResult& result);

 private:
  std::optional<aof::ProbeLimits> ProbeAhead(const DiskUsage& usage, uint64_t max_disk);
  bool IsProbeDue(const DiskUsage& usage, const Situation& situation) const;

  std::atomic<uint64_t> quota_bytes_{0};  // It is 0 while no quota is known.
  // A new or much lower quota may only have been the probe of another store.
  std::atomic<bool> is_doubtful_{false};
  std::atomic<bool> has_to_write_{false};  // The volume cannot preallocate.
  uint64_t probed_end_ = 0;                // The probes ahead have reached this size of the store.
  int unchanged_probes_ = 0;               // So many in a row have found nothing new.
  uint64_t written_bytes_ = 0;             // The last probe had to write so much.
  std::optional<Time> probed_at_;
};

}  // namespace holdfast
