// Answers questions about a large stream without reading a cold page.
//
// The tree of a stream is seen here as a sequence of parts. Each part is either a page in memory or
// a cold child, which may stand for a whole subtree. The functions are used under the lock of the
// key's shard. None of them causes a fault, and their results are invalid after any change of the
// tree.
#pragma once

#include <cstdint>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/stream/stream_id.h"
#include "memtable/stream/stream_record.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

struct StreamPart {
  const TreeChild* child = nullptr;
  uint8_t height = 0;  // It is above 0 only for a cold node.
  uint64_t first = 0;  // The rank of its first record.

  bool cold() const { return child->cold(); }
  uint64_t end() const { return first + child->items; }
  // The page, or the fence of a cold part.
  std::string_view run() const { return FirstRunBelow(*child, height); }
  uint64_t Entries() const;
};

StreamPart PartAtRank(const PageTree& pages, uint64_t rank);
// Returns the part in which BoundAt ends with the same arguments, or a cold part that it reads
// first.
StreamPart PartAtKey(const PageTree& pages, const RecordKey& key, bool behind);

// The entries that an EntryWalk is asked for.
struct EntryRange {
  StreamId first = {};
  StreamId last = kLastStreamId;
  uint64_t count = 0;  // 0 means all.
  bool backwards = false;

  const StreamId& start() const { return backwards ? last : first; }
  const StreamId& stop() const { return backwards ? first : last; }
};

// The records that hold a range of entries.
struct EntrySpan {
  uint64_t first = 0;
  uint64_t end = 0;
  uint64_t entries = 0;  // This may include entries beyond the range in the last part.
  bool exact = true;     // Otherwise the span has cold parts, and is estimated from their tallies.
};
// The range must not be empty.
EntrySpan SpanOfEntries(const PageTree& pages, const EntryRange& range);
// Returns the exact number of entries that a walk of the range gives. The range must not be empty.
// Unlike the other functions, this reads the pages at both its ends into the tree, on this thread.
Result<uint64_t> CountEntries(PageTree& pages, const EntryRange& range);

}  // namespace holdfast::memtable
