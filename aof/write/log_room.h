// Decides how much of the log's file is preallocated with zeros, and whether a write still fits
// when the disk is small or nearly full.
//
// The preallocation follows the writes: it is what the file has received since it was opened, or
// twice the peak use of the ring buffer, and lies between some kilobytes and the buffer's limit.
// Part of it is reserved for commands that free space. Writes are checked only when disk space is
// low. A write is then admitted only if it, the reserve and the buffer's contents fit into the
// zeros, so an accepted write has space whatever other programs do to the disk.
//
// LogFiles owns it. Only the fill thread calls Look, Target and NoteFilled, and any thread may call
// the other methods. Nothing here blocks or fails.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace holdfast::aof {

// What a write finds ahead of the log.
enum class Place {
  kThere,
  kSoon,  // once what is retained is synced, and the log is filled further
  kNone,
};

class LogRoom {
 public:
  // `most_retained`: what the ring may hold. `most_reserve`: for commands that free space.
  LogRoom(uint64_t most_retained, uint64_t most_reserve);

  // The ring may have been resized. Called by the thread that calls Look.
  void SetMostRetained(uint64_t most_retained);

  // The preallocation stays within this size while space is not scarce. No write depends on it
  // then.
  void Bound(uint64_t bytes) { bound_.store(bytes, std::memory_order_relaxed); }

  // A frame was written: `file_bytes` since the file was opened; the ring retains `retained`; the
  // whole log is `log_bytes` long.
  void NoteWritten(uint64_t file_bytes, uint64_t retained, uint64_t log_bytes);
  // The log goes on in a new file.
  void NoteRotation(uint64_t retained);

  // Deletions may also use the `borrowable_bytes` of the store's reserve file.
  void Look(uint64_t free_bytes, uint64_t borrowable_bytes = 0) {
    free_.store(free_bytes, std::memory_order_relaxed);
    borrowable_.store(borrowable_bytes, std::memory_order_relaxed);
  }
  // So much has to be filled ahead for the deletions that are waiting. It is 0 if none is.
  uint64_t WantedForDeletions() const { return for_deletions_.load(std::memory_order_relaxed); }
  // How much is to be filled ahead now that `ahead` is.
  uint64_t Target(uint64_t ahead) const;
  // So much was there for a moment, or filling up to it failed.
  void NoteFilled(uint64_t target, bool failed);
  // A frame found no space.
  void NoteNoSpace() { exhausted_.store(true, std::memory_order_relaxed); }

  // A file with less ahead of it than this refuses writes before long.
  uint64_t Least() const { return reserve() + kSmallestRoom; }
  // Below it the fill thread has work: a quarter of what was there is used.
  uint64_t LowMark() const { return low_mark_.load(std::memory_order_relaxed); }
  // Each write has to ask for its place.
  bool Scarce() const { return exhausted() || free_.load(std::memory_order_relaxed) < plenty(); }
  // The disk gives no more: only what is filled already can be had.
  bool exhausted() const { return exhausted_.load(std::memory_order_relaxed); }
  // For a record of `bytes`; one that `frees` space may use the reserve.
  Place PlaceFor(uint64_t bytes, bool frees, uint64_t ahead, uint64_t retained) const;
  // A write waits for that: the next Target is at least as much.
  void Want(uint64_t bytes, bool frees);

 private:
  // Snapshots need room to make room, beside that of the next file: the log leaves them this much.
  static constexpr uint64_t kForSnapshots = uint64_t{1} << 20;
  static constexpr uint64_t kPlenty = uint64_t{1} << 30;
  static constexpr uint64_t kLeastReserve = uint64_t{64} << 10;
  static constexpr uint64_t kSmallestRoom = uint64_t{64} << 10;
  // Ordinary commands count as one page, with the header of their frame: what one is told holds for
  // the next, however short it is.
  static constexpr uint64_t kPage = uint64_t{4} << 10;
  static constexpr uint64_t kHeader = uint64_t{1} << 10;

  uint64_t reserve() const { return reserve_.load(std::memory_order_relaxed); }
  uint64_t most_ahead() const { return most_ahead_.load(std::memory_order_relaxed); }
  uint64_t plenty() const { return std::max(kPlenty, 2 * most_ahead()); }
  uint64_t Growth() const;
  uint64_t Needed(uint64_t bytes, bool frees) const {
    return (bytes + kHeader + kPage - 1) / kPage * kPage + (frees ? 0 : reserve());
  }

  const uint64_t most_reserve_;
  std::atomic<uint64_t> most_ahead_{0};
  std::atomic<uint64_t> bound_{UINT64_MAX};
  std::atomic<uint64_t> free_{UINT64_MAX};
  std::atomic<uint64_t> reserve_;
  std::atomic<uint64_t> goal_;
  std::atomic<uint64_t> low_mark_{0};
  std::atomic<uint64_t> peak_{0};  // most that was retained lately
  std::atomic<uint64_t> wanted_{0};
  std::atomic<uint64_t> for_deletions_{0};
  std::atomic<uint64_t> borrowable_{0};
  std::atomic<bool> exhausted_{false};
};

}  // namespace holdfast::aof
