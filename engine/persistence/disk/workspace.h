// The workspace is the space above 85% of a disk limit. It holds the log, the output of jobs, and
// the tables that jobs have replaced but a checkpoint still links. Its marks and margins are given
// in units, of which it has 40. The sizes of tables and of jobs follow from it.
//
// It is a plain value, and nothing here can fail.
#pragma once

#include <cstdint>

namespace holdfast {

// The files stay within this size, unless the data that may not be deleted needs more. It is 103%
// of any limit from 100 MB.
uint64_t MostFileBytes(uint64_t limit);
uint64_t LargestLimitWithin(uint64_t file_bytes);

class Workspace {
 public:
  static constexpr uint64_t kBeginPercent = 85;

  // The tier takes `tier_bytes`. The store may not delete `staying_bytes` of its files.
  Workspace(uint64_t limit, uint64_t tier_bytes, uint64_t staying_bytes);

  // Returns the size of the files at which they take so many units of the workspace.
  uint64_t Mark(uint64_t units) const;
  uint64_t Margin(uint64_t units) const;
  // This is the limit, or the size of the tier if that is larger.
  uint64_t scale() const { return scale_; }
  uint64_t TableBytes() const;
  // One job of a compaction rewrites about so much.
  uint64_t RangeBytes() const;

 private:
  uint64_t limit_;
  uint64_t tier_bytes_;
  uint64_t scale_;
  uint64_t hundred_units_;
};

}  // namespace holdfast
