// A queue of chunks that continues in a nameless file, so a crash leaves nothing behind. Each chunk
// has a checksum there. One thread at a time uses it. After an error of Pop it must not be used
// again.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "engine/replication/spool.h"
#include "holdfast/result.h"

namespace holdfast {

class ChunkSpool {
 public:
  explicit ChunkSpool(Core& core) : spool_(core) {}
  explicit ChunkSpool(std::function<Result<SpoolFile>()> create_file)
      : spool_(std::move(create_file)) {}

  // A chunk that the disk does not take stays in memory. The result is that of CheckSpace.
  Status Push(std::string_view chunk);
  Result<std::optional<std::string>> Pop();
  Status CheckSpace() const { return spool_.CheckSpace(); }
  uint64_t bytes() const { return spool_.size(); }
  uint64_t disk_bytes() const { return spool_.disk_bytes(); }

 private:
  Status Fill(std::span<char> room);

  Spool spool_;
};

}  // namespace holdfast
