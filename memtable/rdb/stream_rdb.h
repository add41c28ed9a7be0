// Reads and writes streams as they follow a type byte in DUMP payloads and RDB files. It reads all
// five forms that Redis has written. It writes the form of redis-server 7.0, and that of 7.2, which
// also records when a consumer last received an entry. formats.md has the layouts.
//
// Any thread that may use the stream may call these functions. They return kCorruption if the bytes
// are not a valid stream, and pass on the errors of the decoder's source.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {

constexpr bool IsStreamRdbType(uint8_t type) {
  return type == static_cast<uint8_t>(RdbType::kStreamListpacks) ||
         type == static_cast<uint8_t>(RdbType::kStreamListpacks2) ||
         type == static_cast<uint8_t>(RdbType::kStreamListpacks3) ||
         type == static_cast<uint8_t>(RdbType::kStreamListpacks4) ||
         type == static_cast<uint8_t>(RdbType::kStreamListpacks5);
}

// `form`: kStreamListpacks2 or kStreamListpacks3. Appends type byte and value.
void EncodeStream(std::string& out, const CollectionView& stream, RdbType form, bool compress);

// Reads a value behind its type byte into an empty collection. After an error that has some of it.
Status DecodeStream(uint8_t rdb_type, RdbDecoder& in, CollectionEditor& stream);

// The ways in which the groups of a stream can contradict themselves.
enum class StreamDamage : uint8_t {
  kDuplicateGroup,
  kDuplicateConsumer,
  kDuplicatePending,
  kPendingOutOfOrder,
  kNoOwner,
  kNotPending,
};
std::unexpected<Error> Refuse(StreamDamage damage);

struct RdbStreamGroup {
  std::string name;
  StreamId last_id;
  int64_t entries_read = kUnknownReads;
};

struct RdbStreamConsumer {
  std::string name;
  int64_t seen_ms = 0;
  int64_t active_ms = kNeverActive;
};

// Reads and checks a stream one part at a time. The caller reads the number that precedes each list
// of nodes, groups, pending entries, consumers or IDs. `in` outlives the reader.
class StreamPartReader {
 public:
  StreamPartReader(uint8_t rdb_type, RdbDecoder& in);

  // Returns the node as a block, which may have no entries.
  Result<std::string> ReadNode();
  // This reader has read all nodes.
  Result<StreamHead> ReadHead();
  // This reader has read the head.
  Result<RdbStreamGroup> ReadGroup();
  // The owner is not known yet.
  Result<PendingEntry> ReadPending();
  Result<RdbStreamConsumer> ReadConsumer();
  Result<StreamId> ReadRawId();
  // Returns the IDs that XNACK has released, in the order of their release. They follow the
  // consumers of each group, with their own number. The older forms have none.
  Result<std::vector<StreamId>> ReadReleased();
  // The state of idempotent producers follows the groups. It is not kept.
  Status SkipProducers();

  // Whether a recorded number of entries was wrong, and the entries that were found count instead.
  bool recounted() const { return recounted_; }

 private:
  Result<StreamId> ReadId();
  Result<int64_t> ReadTime();

  const RdbType form_;
  RdbDecoder& in_;
  StreamHead head_;
  uint64_t entries_ = 0;
  StreamId first_entry_;
  StreamId last_entry_;
  bool has_nodes_ = false;
  bool recounted_ = false;
};

}  // namespace holdfast::memtable
