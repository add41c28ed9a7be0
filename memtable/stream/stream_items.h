// Reads and changes the entries of a stream, and its metadata about deleted entries.
//
// These functions take a view or an editor, and run under the lock of the key's shard.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "memtable/stream/stream_block.h"
#include "memtable/stream/stream_record.h"

namespace holdfast::memtable {

struct StreamHead {
  StreamId last_id;         // the highest that there was, or was said to be
  StreamId max_deleted_id;  // of what XDEL took
  uint64_t entries_added = 0;
  uint64_t length = 0;
  uint32_t next_group = 0;  // number
  uint32_t groups = 0;
};
// Of an absent key: all is 0.
StreamHead HeadOf(const CollectionView& stream);
// An empty collection becomes an empty stream with it.
void SetHead(CollectionEditor& stream, const StreamHead& head);

// Redis's stream-node-max-bytes and stream-node-max-entries; 0: any number.
struct BlockLimits {
  uint64_t bytes = 4096;
  uint64_t entries = 100;
};
inline constexpr uint64_t kMostListpackBytes = uint64_t{1} << 30;  // of a node, whatever they say

// `head` is the stream's, and has been changed when this returns; the stream's own has not.
// `fields`: names and values in turn.
void AppendEntry(CollectionEditor& stream, StreamHead& head, const StreamId& id,
                 std::span<const std::string_view> fields, const BlockLimits& limits);
// False: there is no such entry.
bool EraseEntry(CollectionEditor& stream, StreamHead& head, const StreamId& id);

struct StreamTrim {
  std::optional<uint64_t> max_length;  // or this:
  StreamId min_id;
  bool whole_blocks = false;  // "~"
  uint64_t limit = 0;         // of entries that go; 0: none
};
// What would go.
struct TrimPlan {
  uint64_t first = 0;    // The rank of the first block; 0 if the stream is short enough already.
  uint64_t blocks = 0;   // whole ones
  uint64_t entries = 0;  // in them
  bool within = false;   // some of the next block's, too

  uint64_t end() const { return first + blocks; }
  bool IsEmpty() const { return blocks == 0 && !within; }
};
// Cold pages that go as a whole are not read, neither here nor by TrimEntries. TrimEntries reads no
// page that this function has not read.
TrimPlan PlanTrim(const CollectionView& stream, const StreamHead& head, const StreamTrim& trim);
// Returns how many have gone.
uint64_t TrimEntries(CollectionEditor& stream, StreamHead& head, const StreamTrim& trim,
                     const TrimPlan& plan);

bool HasEntry(const CollectionView& stream, const StreamId& id);
// The run of an empty stream.
std::string EmptyStreamRun();

std::optional<StreamId> FirstEntryId(const CollectionView& stream);
std::optional<StreamId> LastEntryId(const CollectionView& stream);
uint64_t BlocksOf(const CollectionView& stream);

// Entries one after the other, of a range that includes its ends. Nothing changes the stream
// meanwhile; what an entry refers to lasts as long as the stream is not changed.
class EntryWalk {
 public:
  EntryWalk(const CollectionView& stream, const StreamId& first, const StreamId& last,
            bool backwards = false);
  // False: there are no more, and what `entry` has is void.
  bool Next(StreamEntry& entry);

 private:
  bool EnterBlock();
  bool NextBackwards(StreamEntry& entry);

  const StreamId first_;
  const StreamId last_;
  const bool backwards_;
  RecordWalk blocks_;
  std::optional<BlockReader> block_;
  std::vector<StreamEntry> behind_;  // backwards: of the block, what is to come, last first
};

}  // namespace holdfast::memtable
