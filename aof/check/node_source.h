// The interface through which aof-check reads the Raft log and the other files of a cluster node,
// which only the cluster's layer understands.
//
// One thread owns and uses a source. It changes no file. Damage is kCorruption, with the message
// with which the node would refuse to start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "aof/read/log_recovery.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

struct NodeSegment {
  std::string path;
  uint64_t size = 0;
  uint64_t end = 0;  // Its last intact entry ends at this offset.
  uint64_t entries = 0;
};

struct NodeState {
  uint64_t node_id = 0;  // It is 0 if the node file cannot be read.
  // This says why the node would refuse to start although its data is intact, or is empty.
  std::string problem;
  uint64_t base_index = 0;  // The log has the entries after this one.
  uint64_t last_index = 0;
  uint64_t last_term = 0;
  std::vector<NodeSegment> segments;
  bool torn = false;  // An incomplete write follows the last entry.
};

struct NodeEntry {
  uint64_t index = 0;
  uint64_t term = 0;
  UnixMs unix_ms = 0;  // The leader's clock had this time when it made the entry.
  std::string_view payload;
  size_t segment = 0;   // This is a position in NodeState::segments.
  uint64_t offset = 0;  // The entry's header begins here.
  uint64_t payload_offset = 0;
};

class NodeSource {
 public:
  virtual ~NodeSource() = default;
  virtual const NodeState& state() const = 0;
  // The index of the newest entry that a checkpoint with this `cut_frame` contains.
  virtual uint64_t IndexOfCheckpoint(uint64_t cut_frame) const = 0;
  // Returns some entries of one segment, from `first` to at most `last`, which are both in the log.
  // They stay valid until the next call.
  virtual Result<std::span<const NodeEntry>> Read(uint64_t first, uint64_t last) = 0;
};

// Verifies the files of the node whose manifest is in `location`. `cut_frame` is that of the
// checkpoint which the log must continue. A node that has not received a snapshot has none.
using NodeOpener = std::function<Result<std::unique_ptr<NodeSource>>(
    FileSystem& files, const LogLocation& location, std::optional<uint64_t> cut_frame)>;

}  // namespace holdfast::aof
