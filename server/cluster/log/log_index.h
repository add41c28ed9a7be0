// LogIndex is the Raft log's in-memory part: the terms and members of all entries, the file
// position of each synced entry (8 bytes per entry), and the payloads of the newest entries.
//
// It does no I/O and has no lock: the log owns it and guards it with its mutex. Nothing here fails.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "server/cluster/log/raft_log.h"
#include "server/cluster/log/segment_file.h"

namespace holdfast::cluster {

class LogIndex {
 public:
  explicit LogIndex(const LogPoint& base);

  uint64_t base_index() const { return base_index_; }
  uint64_t synced_index() const { return base_index_ + positions_.size() - 1; }
  uint64_t last_index() const { return last_index_; }
  const std::deque<SegmentHead>& segments() const { return segments_; }
  uint64_t TermOf(uint64_t index) const;
  MembersEntry MembersAt(uint64_t index) const;
  uint64_t BytesAfter(uint64_t index) const;
  // The offset in the newest segment at which the synced entries end.
  uint64_t SyncedOffset() const;
  // Returns null if the payload is not in memory.
  const Entry* FindCached(uint64_t index) const;
  // Locates the entries from `first`, which is not in memory, to at most `last`. The range ends
  // with its segment, before the first entry in memory, or once it has `most_bytes`.
  SegmentRange Locate(uint64_t first, uint64_t last, uint64_t most_bytes) const;

  void Append(Entry entry);
  // Adds an entry that was found in the newest segment. `members` is null unless it is such a note.
  void AppendRecovered(uint64_t term, const Members* members, uint64_t frame_bytes);
  // Adds a segment whose base is synced_index().
  void AddSegment(const SegmentHead& head);
  // Records that the entry after synced_index() is durable in the newest segment.
  void MarkSynced(uint64_t frame_bytes);
  void TruncateFrom(uint64_t index);
  void DropBefore(uint64_t index);
  // Takes the oldest synced entries out of memory until the others fit into `most_bytes`. It
  // returns them so that the caller can free them after it has released its lock.
  std::vector<Entry> TrimCache(uint64_t most_bytes);

 private:
  struct CachedEntry {
    Entry entry;
    uint64_t bytes_before = 0;  // It is the running total of the estimated sizes of earlier frames.
  };

  void AddEntry(uint64_t term, const Members* members);
  uint64_t FirstCached() const { return last_index_ + 1 - cache_.size(); }
  uint64_t PositionOf(uint64_t index) const;
  // The estimated size of the entries after `index`, all of which are in memory.
  uint64_t CachedBytesAfter(uint64_t index) const;

  uint64_t base_index_;
  uint64_t last_index_;
  std::deque<SegmentHead> segments_;
  // The running total of the frames' sizes, for the base and each synced entry.
  std::deque<uint64_t> positions_;
  // Each of these has an element for every index at which the value changes.
  std::map<uint64_t, uint64_t> terms_;
  std::map<uint64_t, Members> members_;
  // The newest entries, which include all that are not synced.
  std::deque<CachedEntry> cache_;
};

}  // namespace holdfast::cluster
