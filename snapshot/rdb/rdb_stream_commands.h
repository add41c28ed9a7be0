// Turns a large stream of an RDB file into commands, one at a time. Redis can run them too.
//
// The groups and consumers come first. Each entry is then added and, if it is pending, claimed at
// once, while its page is still in memory. Only an existing entry can be claimed, so a deleted
// entry that is still pending gets a placeholder for that moment. No command takes the times at
// which a consumer was seen and active. Instead, each command names the time at which it is to be
// replayed.
//
// The result differs from that of RESTORE in these ways:
// - The nodes are filled anew, as they are when a rewritten log is replayed.
// - A consumer was active no earlier than the delivery of its last pending entry.
// - If a placeholder was deleted and the file names no deleted ID, the highest one is 0-1.
// - Counters and times that no command accepts are clamped.
//
// An object belongs to one RdbReader and is used by its thread. The file outlives it. Errors are
// those of rdb_stream_index.h.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/clock.h"
#include "memtable/rdb/stream_command.h"
#include "snapshot/rdb/rdb_stream_index.h"

namespace holdfast::snapshot {

class RdbStreamCommands {
 public:
  // The groups of `stream` have been checked.
  RdbStreamCommands(File& file, RdbStreamIndex stream, std::string key);
  RdbStreamCommands(const RdbStreamCommands&) = delete;
  RdbStreamCommands& operator=(const RdbStreamCommands&) = delete;

  // Moves on to the next command. Returns false if there is none.
  Result<bool> Next();
  // The views are valid until the next call of Next.
  std::span<const std::string_view> args() const { return command_.args(); }
  bool IsKey(std::string_view arg) const { return arg.data() == key_.data(); }
  // The command should see this as the current time. It is 0 if the time does not matter.
  UnixMs now_ms() const { return now_ms_; }

 private:
  using Group = RdbStreamIndex::Group;
  using Consumer = RdbStreamIndex::Consumer;
  enum class Step : uint8_t {
    kAddProbe,
    kCreateGroup,
    kCreateConsumer,
    kSetActive,
    kAcknowledgeProbe,
    kRemoveProbe,
    kResetLastId,
    kEntries,
    kSetSeen,
    kSetHead,
    kDone,
  };

  memtable::StreamCommand& Begin(std::string_view name) { return command_.Add(name).Add(key_); }
  memtable::StreamCommand& BeginClaim(const Group& group, const Consumer& consumer,
                                      const memtable::StreamId& id, UnixMs now_ms);
  Status TakeStep();
  void CreateGroup();
  void CreateConsumer();
  void SetActive();
  Status BeginEntries();
  Status AddOrClaim();
  Status Claim();
  Status AdvancePending(size_t group);
  Status FindEntry();
  void SetSeen();
  void SetHead();

  File& file_;
  const RdbStreamIndex stream_;
  const std::string key_;
  memtable::StreamCommand command_;
  UnixMs now_ms_ = 0;
  Step step_ = Step::kAddProbe;
  size_t group_ = 0;
  size_t consumer_ = 0;

  RdbListReader nodes_;
  std::string block_;
  std::optional<memtable::BlockReader> block_reader_;
  std::optional<memtable::StreamEntry> entry_;  // The next one to add, once it has been read.
  std::deque<RdbPendingReader> pending_;        // There is one for each group.
  IdHeap next_pending_;
  memtable::StreamId added_;  // The ID of the last entry or placeholder.
  bool has_entries_ = false;
  bool has_placeholders_ = false;
  bool deleted_any_ = false;
};

}  // namespace holdfast::snapshot
