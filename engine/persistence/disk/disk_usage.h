// One measurement of a store's files and of the volume that they lie on. All sizes are in bytes.
//
// It is a plain value, and nothing here can fail.
#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast {

constexpr uint64_t ExcessOver(uint64_t bytes, uint64_t bound) {
  return bytes - std::min(bytes, bound);
}

// Limits go up to 2^63, so the product must not be formed first.
constexpr uint64_t PercentOf(uint64_t bytes, uint64_t percent) {
  return bytes / 100 * percent + bytes % 100 * percent / 100;
}

struct DiskUsage {
  // It stands for free space that is not known. No sum with it overflows.
  static constexpr uint64_t kUnlimited = uint64_t{1} << 60;
  // The store or another program may take so much of the volume between two measurements.
  static constexpr uint64_t kSuddenBytes = uint64_t{1} << 30;

  uint64_t total = 0;     // all files; a file with several links counts once
  uint64_t tier = 0;      // the tables that the live tier uses
  uint64_t unmerged = 0;  // the part of `tier` above its bottom level
  uint64_t newest = 0;    // the largest level 0 of any column family
  uint64_t outside = 0;   // the log, and files that only checkpoints have

  uint64_t pending = 0;        // The next snapshot or log rewrite writes about so much.
  uint64_t spilled = 0;        // This part of `tier` is the spill log, which a flush copies.
  uint64_t name_lists = 0;     // This part of `tier` is only a cache.
  uint64_t compacting = 0;     // The running compactions write at most so much.
  uint64_t obsolete = 0;       // This part of `total` is tables that RocksDB has yet to remove.
  uint64_t largest_table = 0;  // This is the size of the largest table of the live tier.
  uint64_t merge_speed = 0;    // The recent merges have read so many bytes a second.
  uint64_t preallocated = 0;   // These zeros lie ahead of the log, and are not part of `total`.
  uint64_t retained = 0;       // Nor is this rest of a node's Raft directory.
  uint64_t history = 0;        // Nor are the files that only `history-keep` retains.
  uint64_t released = 0;       // Nor is this former history, which is being removed.
  uint64_t admitted = 0;       // This was WriteVerdict::admitted_bytes before the measurement.
  uint64_t frames = 0;         // This was LogStats::frames. A node has applied so many entries.

  uint64_t free = kUnlimited;   // This is the free space on the volume of the log.
  uint64_t quota = 0;           // If it is not 0, `free` is what this quota leaves instead.
  uint64_t reserve = 0;         // This is the size of the reserve file.
  bool writes_reserve = false;  // That file has to be written to grow.
  bool lacks_tier = false;      // A rewrite of the log has to write all data.
  bool lacks_inodes = false;    // No further file can be created there.
  bool saving = false;          // A snapshot or a rewrite is running.
  bool cleaning = false;        // Steps or a repair need the space of the reserve.
  bool is_saved = false;        // Nothing has changed since the last snapshot or rewrite.
  // The store has no keys, or its tier has yet to drop a flushed database. This is measured only
  // for a save.
  bool is_flushed = false;
  // These two apply if the tier is on another volume, so that a snapshot has to copy it.
  uint64_t free_for_tier = kUnlimited;
  uint64_t copied = 0;

  // The files may take this much when the running jobs and the next snapshot have written.
  uint64_t Committed() const {
    return std::max(total, tier + outside + spilled + compacting) + pending;
  }
  // The store can get this much more. A tier on another volume has no reserve there.
  uint64_t Available() const {
    return std::min(free + reserve + preallocated, free_for_tier + copied);
  }
  // No other program can take this space from the store.
  uint64_t Occupied() const {
    return reserve + preallocated + retained + history + released + (copied == 0 ? total : outside);
  }
};

}  // namespace holdfast
