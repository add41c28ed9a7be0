// The interface through which sharding moves the keys of a leader's store (M5). One MoveStore
// belongs to one term, and outlives the objects that it makes. Any thread may call it. One thread
// at a time uses each of those objects. Calls may wait for the disk, but not for a snapshot or
// another node. An error ends the move, and is a sentence for the operator.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/commands/slot_map.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

// The source's data of the moving shards: a checkpoint whose map has the move, and the committed
// log after it. Both are handed out as chunks, whose bytes only a MoveWriter interprets. Each call
// continues where the previous one ended.
class MoveReader {
 public:
  struct Chunk {
    std::string bytes;  // It may be empty although more follows.
    uint64_t keys = 0;  // So many keys of the checkpoint end in this chunk.
    // The checkpoint has ended, or the log has reached the map that seals the move.
    bool is_last = false;
    uint64_t unread_bytes = 0;  // About so much of the committed log follows.
  };

  virtual ~MoveReader() = default;
  // Returns the number of the checkpoint's keys in the moving shards, or nothing while the
  // checkpoint is being made. The other methods may be called once it has returned a number.
  virtual Result<std::optional<uint64_t>> Prepare() = 0;
  virtual Result<Chunk> ReadCheckpoint(size_t about_bytes) = 0;
  virtual Result<Chunk> ReadLog(size_t about_bytes) = 0;
};

// The target's side. All chunks of the checkpoint are written before the first one of the log.
class MoveWriter {
 public:
  virtual ~MoveWriter() = default;
  // Applies and logs a chunk, without keyspace events. Under the shards' locks it checks that the
  // move is still open (M4). It returns false if the store cannot take all of it yet, for lack of
  // memory or of room in the log. The caller then repeats the call with the same chunk.
  virtual Result<bool> Write(std::string_view chunk) = 0;
  // Fails unless the shards have this many keys. It is called between the checkpoint and the log.
  virtual Status CheckKeyCount(uint64_t keys) = 0;

  // A queue on disk for the chunks of the log that cannot be written yet.
  virtual Status Spool(std::string_view chunk) = 0;
  virtual Result<std::optional<std::string>> TakeSpooled() = 0;
  virtual uint64_t SpooledBytes() const = 0;
};

struct StoreFigures {
  uint64_t keys = 0;  // Only served keys count.
  // This estimates the bytes of each shard's keys, in memory and on disk.
  std::array<uint64_t, commands::kMapShards> shard_bytes{};
  uint64_t room_bytes = 0;  // The store can take about so much more data.
};

class MoveStore {
 public:
  virtual ~MoveStore() = default;
  // The store's map has the move.
  virtual Result<std::unique_ptr<MoveReader>> OpenReader(const commands::SlotMove& move) = 0;
  virtual Result<std::unique_ptr<MoveWriter>> OpenWriter(const commands::SlotMove& move) = 0;
  // Clients may write to these shards only for the given share of the time, so that the target can
  // catch up. 100 percent ends that, and so does the destructor.
  virtual void SlowWriters(const commands::ShardSet& shards, int percent) = 0;
  // It locks each shard briefly, and reads no keys.
  virtual StoreFigures Figures() = 0;
};

}  // namespace holdfast::cluster
