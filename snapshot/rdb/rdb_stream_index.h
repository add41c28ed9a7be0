// Finds the parts of a stream in an RDB file, so that they can be read in another order than the
// file's. The file has all entries first. Each group then has its pending entries, followed by its
// consumers, each with the IDs that it owns.
//
// Memory is needed for one node and for each group and consumer, and for each pending entry that
// XNACK has released, but not for other entries. The objects belong to one RdbReader and are used
// by its thread. The file outlives them. Errors are kCorruption and kIoError; an object is not used
// again after an error.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "memtable/rdb/stream_rdb.h"
#include "snapshot/rdb/rdb_file_source.h"

namespace holdfast::snapshot {

// A number of nodes, pending entries or IDs that lie one after the other in the file.
struct RdbList {
  uint64_t count = 0;
  uint64_t begin = 0;
  uint64_t end = 0;
};

struct RdbStreamIndex {
  struct Consumer {
    memtable::RdbStreamConsumer facts;
    RdbList ids;
  };
  struct Released {
    memtable::StreamId id;
    int64_t number = 0;  // See memtable::kReleasedName.
  };
  struct Group {
    memtable::RdbStreamGroup facts;
    RdbList pending;
    std::vector<Consumer> consumers;
    std::vector<Released> released;  // They are in the order of their IDs.
    size_t holder = 0;               // The index of the consumer that gets the released entries.
  };

  // Reads and checks a stream behind its type byte. `in` reads from `source`. The pending lists are
  // not compared with each other yet; see CheckGroups.
  static Result<RdbStreamIndex> Read(uint8_t rdb_type, memtable::RdbDecoder& in,
                                     const RdbFileSource& source);
  // Reads the pending lists again. Each pending entry must have exactly one owner, and all lists
  // must be in the order of their IDs, as Redis writes them.
  Status CheckGroups(File& file) const;

  uint8_t rdb_type = 0;
  RdbList nodes;
  memtable::StreamHead head;
  std::vector<Group> groups;
  uint64_t bytes = 0;      // The approximate size of the stream without compression.
  bool recounted = false;  // The file has a wrong number of entries for it.
};

// Reads one list of the file by itself, with a buffer of at most about `buffer_bytes`.
class RdbListReader {
 public:
  RdbListReader(File& file, uint8_t rdb_type, const RdbList& list, uint64_t buffer_bytes);
  RdbListReader(const RdbListReader&) = delete;
  RdbListReader& operator=(const RdbListReader&) = delete;

  bool ended() const { return left_ == 0; }
  // The caller reads exactly one element with the result.
  memtable::StreamPartReader& Next();

 private:
  RdbFileSource source_;
  memtable::RdbDecoder in_;
  memtable::StreamPartReader parts_;
  uint64_t left_;
};

// Holds the next ID of several lists, each with the index of its list. The lowest ID is on top.
using IdHeap =
    std::priority_queue<std::pair<memtable::StreamId, size_t>,
                        std::vector<std::pair<memtable::StreamId, size_t>>, std::greater<>>;

// Gives the pending entries of one group in order. It finds their owners by merging the lists of
// the consumers.
class RdbPendingReader {
 public:
  // `stream` outlives the reader, and `group` is one of its groups.
  RdbPendingReader(File& file, const RdbStreamIndex& stream, const RdbStreamIndex::Group& group);

  // Returns false at the end.
  Result<bool> Next();
  // Its `consumer` is an index into the consumers of the group.
  const memtable::PendingEntry& entry() const { return entry_; }

 private:
  Status Advance(size_t consumer);

  const RdbStreamIndex::Group& group_;
  size_t released_ = 0;  // So many of the group's released entries have been given.
  RdbListReader pending_;
  std::deque<RdbListReader> owned_;
  IdHeap next_owned_;
  memtable::PendingEntry entry_;
  bool begun_ = false;
};

}  // namespace holdfast::snapshot
