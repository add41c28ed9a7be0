// A ShardState says what a group of a sharded cluster may do with the keys of a shard
// (sharding-design.md). In every other store all shards are served.
#pragma once

#include <cstdint>

namespace holdfast::keyspace {

enum class ShardState : uint8_t {
  kServed,    // This group owns the shard, and commands run.
  kSealed,    // The shard is about to leave this group. Commands wait.
  kArriving,  // The shard is about to become this group's. Commands wait.
  kIncoming,  // The shard is being copied to this group. Commands go to its owner.
  kForeign,   // Commands go to the owner, and keys that remain here are being deleted.
  kClosed,    // The map does not list this group's cluster ID, so the group serves nothing.
};

}  // namespace holdfast::keyspace
