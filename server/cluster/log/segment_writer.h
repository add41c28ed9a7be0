// Changes the files of the raft log: it appends frames, begins segments and removes them.
//
// The log owns it, and only the disk thread uses it. Between calls, every frame that it has written
// is synced. After an error it must not be used again.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "server/cluster/log/log_index.h"

namespace holdfast::cluster {

class SegmentWriter {
 public:
  // Continues a log that has just been loaded. `options` must outlive the writer.
  SegmentWriter(const RaftLogOptions& options, const LogIndex& index,
                std::unique_ptr<File> newest_file);

  // The newest entry in the files, which may have been truncated in memory since.
  uint64_t last_index() const { return last_index_; }
  uint64_t oldest_sequence() const { return segments_.front().name.sequence; }
  // The bytes that the newest segment can take before it has this size.
  uint64_t Room(uint64_t segment_bytes) const;
  bool WantsFill() const;

  // Begins a segment after the entry `base`, which ends at `end_offset` of the segment that holds
  // it. This atomically discards what that segment has after the entry. Later segments are removed.
  Result<SegmentHead> BeginSegment(const LogPoint& base, uint64_t end_offset);
  // Writes and syncs the entries that follow last_index(), and returns the sizes of their frames.
  Result<std::vector<uint64_t>> Write(std::span<const Entry> entries);
  // Writes and syncs one piece of zeros. A lack of space for them is not an error.
  Status Fill();
  Status RemoveOldest();

 private:
  Status RemoveNewest();

  const RaftLogOptions& options_;
  std::deque<SegmentHead> segments_;
  std::unique_ptr<File> file_;  // It is the newest segment.
  uint64_t last_index_;
  uint64_t end_;     // The last frame ends at this offset.
  uint64_t filled_;  // The zeros end at this offset.
  bool batch_was_small_ = false;
  bool fill_lacked_space_ = false;
};

}  // namespace holdfast::cluster
