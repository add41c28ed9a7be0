// An ImportOutput takes the commands of an import's sources, and describes the target to readers.
//
// In this folder, the error kUnavailable means that the import can succeed if it starts over. Any
// other error ends it. Each one is a sentence for the operator.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "engine/commands/slot_map.h"
#include "holdfast/result.h"
#include "memtable/key.h"
#include "server/cluster/move/move_stream.h"

namespace holdfast::cluster {

using SlotSet = std::bitset<memtable::kSlotCount>;

struct ImportOutput {
  // It is empty if the sources are only checked.
  std::function<Status(size_t group, const MovedCommand& command)> send = {};
  std::array<size_t, commands::kMapShards> owners = {};
  uint32_t databases = 0;
  memtable::HashSeed seed = {};
  commands::ShardSet shards = ~commands::ShardSet();  // The other keys of files are left out.
  bool skips_unsupported_types = false;

  size_t OwnerOf(uint16_t slot) const { return owners[slot / commands::kSlotsPerShard]; }
};

struct ImportOrigin {
  std::string name;
  SlotSet slots = ~SlotSet();  // A master of a Redis Cluster must have no keys in other slots.
};

}  // namespace holdfast::cluster
