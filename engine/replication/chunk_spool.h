// A queue of chunks that continues in a nameless file, so a crash leaves nothing behind. Each chunk
// has a checksum there. One thread at a time uses it. After an error it must not be used again.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/replication/spool.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class ChunkSpool {
 public:
  explicit ChunkSpool(Core& core) : spool_(core) {}

  Status Push(std::string_view chunk);
  Result<std::optional<std::string>> Pop();
  uint64_t bytes() const { return spool_.size(); }

 private:
  Status Fill(std::span<char> room);

  Spool spool_;
};

}  // namespace holdfast::cluster
