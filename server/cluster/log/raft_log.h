// The replicated log of one node. Its entries are frames of the append-only file's format, whose
// number is the raft index. It lies in segment files in a directory of its own.
//
// Each segment begins with a base frame: it has the number and term of the entry before the
// segment's first, and a members note with the members as of that entry. So the log describes
// itself without the checkpoint, and a snapshot does not have to coincide with the end of a file.
//
// The raft thread changes the log in memory and never waits for the disk. One disk thread calls
// Flush, which makes the files follow. Any thread may read. After an error of Flush the log must be
// destroyed and opened again.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "aof/write/sync_times.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/random.h"
#include "holdfast/result.h"
#include "server/cluster/log/members.h"

namespace holdfast::cluster {

struct Entry {
  uint64_t term = 0;
  UnixMs unix_ms = 0;
  uint32_t crc = 0;          // It is Crc32c(0, payload).
  std::string_view payload;  // It is never empty, and lies in `owner`.
  std::shared_ptr<const std::string> owner;
};

Entry MakeEntry(uint64_t term, UnixMs unix_ms, std::string payload);

// The state of the log as of one entry.
struct LogPoint {
  uint64_t index = 0;  // It is 0 for a node that has not received a snapshot yet.
  uint64_t term = 0;
  Members members;
};

struct MembersEntry {
  uint64_t index = 0;  // It is the index of the base if the note lies before the log's beginning.
  Members members;
};

// libraft would try to send entry 1 instead of a snapshot, so no log has a base below this.
inline constexpr uint64_t kLeastBaseIndex = 2;
// The index of the newest entry that a checkpoint with this `cut_frame` contains.
constexpr uint64_t IndexOfCut(uint64_t cut_frame) {
  return cut_frame < kLeastBaseIndex ? kLeastBaseIndex : cut_frame;
}

struct RaftLogOptions {
  FileSystem* file_system = nullptr;
  RandomSource* random = nullptr;  // Open, Reset and Flush draw the ids of files from it.
  std::string directory;           // It exists.
  uint64_t segment_bytes = uint64_t{16} << 20;
  // Entries stay in memory until they are synced, and the newest ones up to this size after that.
  uint64_t cache_bytes = uint64_t{8} << 20;
  // While entries are small, about this many zeros are kept ahead of the last one, so that a sync
  // does not have to update the size of the file. 0 turns this off.
  uint64_t fill_bytes = uint64_t{256} << 10;
  Clock* clock = nullptr;  // It times the syncs. Without one, they count as taking no time.
};

class RaftLog {
 public:
  // Opens the newest run of consecutive segments that contains `snapshot_index`, as its base or as
  // an entry, and removes all other segments. With 0 it removes all and gives an empty log, to
  // which nothing can be appended. A torn end is cut off, and what remains is durable on return.
  // Damage to an entry that was synced is kCorruption, as is a log without `snapshot_index`.
  static Result<std::unique_ptr<RaftLog>> Open(RaftLogOptions options, uint64_t snapshot_index);
  // Durably begins a new run of segments at `base`, while the log is not open. The older segments
  // stay, so a crash before the manifest names the matching checkpoint loses nothing.
  static Status Reset(const RaftLogOptions& options, const LogPoint& base);
  // Removes the segments that DropBefore would give up, while the log is not open. It needs no free
  // space. A durable checkpoint has the entries up to `snapshot_index`.
  static Status RemoveBefore(const RaftLogOptions& options, uint64_t snapshot_index);

  virtual ~RaftLog() = default;

  // ---- by the raft thread
  // The entry gets the index last_index() + 1. A members note has been validated by the caller.
  virtual void Append(Entry entry) = 0;
  // Removes the entries from `index` on, which is above base_index().
  virtual void TruncateFrom(uint64_t index) = 0;
  // Gives up whole segments, oldest first, as long as all their entries are synced and below
  // `index`. The newest segment stays. base_index() changes at once, and Flush removes the files.
  virtual void DropBefore(uint64_t index) = 0;
  // Segments end at this size if it is below `segment_bytes`, so that DropBefore can free more.
  virtual void LimitSegments(uint64_t bytes) = 0;

  // ---- by the disk thread
  virtual bool NeedsFlush() const = 0;
  // Carries out truncations, writes some megabytes of entries and syncs them. If it has no
  // entries to write, it fills zeros ahead. Call it until NeedsFlush is false.
  virtual Status Flush() = 0;

  // ---- by any thread
  virtual uint64_t base_index() const = 0;
  virtual uint64_t last_index() const = 0;
  // The present entries are durable up to this index. TruncateFrom lowers it at once.
  virtual uint64_t synced_index() const = 0;
  // Returns 0 unless the index is that of the base or of an entry.
  virtual uint64_t TermOf(uint64_t index) const = 0;
  // The members as of `index`, which is at least base_index().
  virtual MembersEntry MembersAt(uint64_t index) const = 0;
  // Returns the entries from `first` to at most `last`: at least one, and no more once they have
  // `most_bytes` of payload. Those that are not in memory are read and verified without a lock.
  // It fails with kNotFound if `first` is not in the log.
  virtual Result<std::vector<Entry>> Read(uint64_t first, uint64_t last,
                                          uint64_t most_bytes) const = 0;
  // The first damage that Read has found. The log must then be closed and salvaged.
  virtual std::optional<Error> damage() const = 0;
  // The size in the files of the entries after `index`. With 0 it is the size of the whole log.
  // For entries that are not synced yet it is an estimate.
  virtual uint64_t BytesAfter(uint64_t index) const = 0;
  // The same for the entries after `index` up to `last`, which is not below it.
  virtual uint64_t BytesBetween(uint64_t index, uint64_t last) const = 0;
  // The time that it took to write and sync each batch of entries.
  virtual aof::SyncTimes sync_times() const = 0;
};

}  // namespace holdfast::cluster
