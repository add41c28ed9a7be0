// The MoveWriter of a leader's store (move_store.h). It decodes the chunks, and remembers how far
// the store has taken the present one.
#pragma once

#include <cstdint>
#include <span>

#include "engine/replication/chunk_spool.h"
#include "server/cluster/move/incoming_commands.h"
#include "server/cluster/move/move_stream.h"
#include "server/cluster/shard/move_store.h"

namespace holdfast::cluster {

class TargetWriter final : public MoveWriter {
 public:
  TargetWriter(Execution& execution, StoreRole& role, uint64_t term,
               const commands::SlotMove& move);

  Result<bool> Write(std::string_view chunk) override;
  Status CheckKeyCount(uint64_t keys) override;

  Status Spool(std::string_view chunk) override;
  Result<std::optional<std::string>> TakeSpooled() override { return spool_.Pop(); }
  uint64_t SpooledBytes() const override { return spool_.bytes(); }

 private:
  Result<uint64_t> CountKeys(int database);

  keyspace::Keyspace& keyspace_;
  const commands::ShardSet shards_;
  IncomingCommands commands_;
  MoveDecoder decoder_;
  std::span<const MovedCommand> unwritten_;  // The caller repeats the chunk while some are left.
  ChunkSpool spool_;
};

}  // namespace holdfast::cluster
