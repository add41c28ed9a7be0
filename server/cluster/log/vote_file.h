// The file raft.vote, which keeps a node's term and its vote in that term. It has two slots with
// checksums. Each vote is written to one and then to the other, so neither a torn write nor damage
// to one slot loses a vote that was stored. The slots are overwritten in place, so a full disk does
// not prevent a vote. One thread uses it. After an error it must be opened again.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "server/cluster/log/members.h"

namespace holdfast::cluster {

struct Vote {
  uint64_t term = 0;
  NodeId voted_for = 0;
  bool operator==(const Vote&) const = default;
};

class VoteFile {
 public:
  // Durably creates or replaces the file in `directory`.
  static Status Create(FileSystem& files, const std::string& directory, const Vote& vote);
  // A missing file and one without a valid slot are kCorruption. What it has read is durable.
  static Result<VoteFile> Open(FileSystem& files, const std::string& directory);

  const Vote& vote() const { return vote_; }
  // The vote is durable on return.
  Status Store(const Vote& vote);

 private:
  std::unique_ptr<File> file_;
  Vote vote_;
  uint64_t sequence_ = 0;
};

}  // namespace holdfast::cluster
