// The times in the Raft log of a node: where a requested time lies, which checkpoint an export up
// to that time can start from, and when the databases were flushed.
//
// The node's checker owns it, and one thread uses it. It does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "aof/check/deletion_finder.h"
#include "aof/check/node_source.h"
#include "aof/check/timeline.h"
#include "aof/read/log_batch.h"

namespace holdfast::aof {

// Appends the commands of an entry to `batch`. A note adds nothing. The error is kCorruption.
Status AppendEntryToBatch(const NodeEntry& entry, const std::string& file, LogBatch& batch);

class NodeHistory {
 public:
  // A checkpoint that the log continues.
  struct Start {
    size_t position = 0;  // This is its position among the checkpoints of the manifest.
    uint64_t index = 0;   // This is the newest entry that it contains.
    UnixMs cut_ms = 0;
  };

  // `starts` are ordered from the oldest to the newest.
  NodeHistory(std::vector<Start> starts, std::optional<HistoryRequest> request);

  // It is given all entries of the log, in order. `finder` may be null.
  void Add(const LogBatch& batch, DeletionFinder* finder);
  // It follows the last Add, and fails as Timeline::Resolve does.
  Status Finish();

  const Timeline& timeline() const { return timeline_; }
  // The checkpoints that an export can start from, newest first.
  std::vector<Start> UsableStarts() const;
  // Returns the first entry with a write that is later than the requested time.
  const std::optional<LoggedWrite>& stop() const { return stop_; }
  // Says which times can be restored.
  std::string RangeText() const;
  // Describes the newest FLUSHALL and FLUSHDB commands.
  std::vector<std::string> FlushLines() const;

 private:
  struct Flush {
    std::string command;
    uint64_t index = 0;
    UnixMs unix_ms = 0;
    HistoryPosition before;
  };

  void PassStartsBefore(uint64_t index);

  const std::vector<Start> starts_;
  const bool has_request_;
  Timeline timeline_;
  size_t passed_starts_ = 0;  // So many of the starts lie before the newest entry that was added.
  size_t usable_starts_ = 0;
  UnixMs last_write_ms_ = 0;
  std::optional<LoggedWrite> stop_;
  std::deque<Flush> flushes_;
};

}  // namespace holdfast::aof
