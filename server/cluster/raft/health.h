// These values describe how well a node could serve as the leader, and a follower reports them to
// its leader. Any thread may use the values and the functions.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>

#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

// A higher value is worse. The values are sent to other nodes, and are never renumbered.
enum class Impairment : uint8_t {
  kNone = 0,
  kAtDiskLimit = 1,      // Only writes that add data are refused, for `max-disk` or a full disk.
  kRefusesCommands = 2,  // All writes fail, or no client can be forwarded to the node.
  kDamaged = 3,          // Some of the data cannot be read.
  kStalled = 4,          // The disk or a script holds up the clients.
};

// How many entries a follower can store and apply, and still have room for a snapshot.
struct EntryRoom {
  uint64_t bytes = UINT64_MAX;
  // The entries after this one count against the room. 0 stands for the node's newest snapshot.
  uint64_t index = 0;
  bool is_being_made = false;  // A snapshot or a compaction runs, and snapshots are not failing.
};

struct Health {
  Impairment impairment = Impairment::kNone;
  std::string reason = {};           // It is empty unless the node is impaired.
  uint64_t free_bytes = UINT64_MAX;  // This much is free on the volume of the log.
  bool wants_snapshot = false;       // The node cannot use its own checkpoint.
  uint64_t data_room = UINT64_MAX;   // The store's volume can take this many more bytes of data.
  bool disk_is_full = false;         // The store would refuse data, and is making no room for it.
  EntryRoom entry_room = {};
};

struct FollowerCondition {
  Impairment impairment = Impairment::kNone;
  bool forces_transfer = false;  // The follower's request for the leadership is a forced one.
  // The follower refuses the checkpoints of later generations.
  CheckpointGeneration checkpoint_generation = CheckpointGeneration::kNewest;
  bool wants_snapshot = false;
  bool wants_newer_snapshot = false;  // The follower's log begins after the one that was offered.
  uint64_t data_room = UINT64_MAX;    // It is rounded down to a power of two when it is sent.
  bool disk_is_full = false;
  bool identifies_sender = false;  // See MemberView. This version always sends it as true.
};

// The condition is sent in `snapshot_done_bytes` while no snapshot is being received. Older
// versions send 0 then, and ignore what they receive, so the report is the same message for all.
inline constexpr uint64_t kImpairmentBits = 0xff;
inline constexpr uint64_t kForcesTransferBit = 0x100;
inline constexpr uint64_t kReadsCheckpointFeaturesBit = 0x200;
inline constexpr uint64_t kWantsSnapshotBit = 0x400;
inline constexpr uint64_t kWantsNewerSnapshotBit = 0x800;
inline constexpr uint64_t kDiskIsFullBit = 0x1000;
inline constexpr uint64_t kReadsSeparateStringsBit = 0x2000;
inline constexpr uint64_t kIdentifiesSenderBit = 0x4000;
inline constexpr uint64_t kReadsJsonHashKeysBit = 0x8000;
// These bits are 0 if the room is not limited, and otherwise one more than its number of bits.
inline constexpr int kDataRoomShift = 16;
inline constexpr uint64_t kDataRoomBits = 0x3f;
inline constexpr uint64_t kReadsLargeStringsBit = 0x400000;

inline uint64_t EncodeDataRoom(uint64_t room) {
  const uint64_t code = static_cast<uint64_t>(std::bit_width(room)) + 1;
  return code > kDataRoomBits ? 0 : code;
}

inline uint64_t DecodeDataRoom(uint64_t code) {
  return code == 0 ? UINT64_MAX : (uint64_t{1} << (code - 1)) / 2;
}

// A node also sets the bits of the earlier generations, because an older leader knows only those.
inline uint64_t EncodeCheckpointGeneration(CheckpointGeneration generation) {
  return (generation >= CheckpointGeneration::kWithFeatures ? kReadsCheckpointFeaturesBit : 0) |
         (generation >= CheckpointGeneration::kSeparateStrings ? kReadsSeparateStringsBit : 0) |
         (generation >= CheckpointGeneration::kJsonHashKeys ? kReadsJsonHashKeysBit : 0) |
         (generation >= CheckpointGeneration::kLargeStrings ? kReadsLargeStringsBit : 0);
}

inline CheckpointGeneration DecodeCheckpointGeneration(uint64_t bits) {
  if ((bits & kReadsCheckpointFeaturesBit) == 0) return CheckpointGeneration::kWithoutFeatures;
  if ((bits & kReadsSeparateStringsBit) == 0) return CheckpointGeneration::kWithFeatures;
  if ((bits & kReadsJsonHashKeysBit) == 0) return CheckpointGeneration::kSeparateStrings;
  if ((bits & kReadsLargeStringsBit) == 0) return CheckpointGeneration::kJsonHashKeys;
  return CheckpointGeneration::kLargeStrings;
}

inline void AddCondition(FollowerReport& report, const FollowerCondition& condition) {
  if (report.snapshot_total_bytes != 0) return;
  report.snapshot_done_bytes = static_cast<uint64_t>(condition.impairment) |
                               (condition.forces_transfer ? kForcesTransferBit : 0) |
                               EncodeCheckpointGeneration(condition.checkpoint_generation) |
                               (condition.wants_snapshot ? kWantsSnapshotBit : 0) |
                               (condition.wants_newer_snapshot ? kWantsNewerSnapshotBit : 0) |
                               (condition.disk_is_full ? kDiskIsFullBit : 0) |
                               kIdentifiesSenderBit |
                               (EncodeDataRoom(condition.data_room) << kDataRoomShift);
}

// Removes the condition from the report, and returns it.
inline FollowerCondition TakeCondition(FollowerReport& report) {
  if (report.snapshot_total_bytes != 0) return {};
  const uint64_t bits = report.snapshot_done_bytes;
  report.snapshot_done_bytes = 0;
  constexpr auto kWorst = static_cast<uint64_t>(Impairment::kStalled);
  return {.impairment = static_cast<Impairment>(std::min(bits & kImpairmentBits, kWorst)),
          .forces_transfer = (bits & kForcesTransferBit) != 0,
          .checkpoint_generation = DecodeCheckpointGeneration(bits),
          .wants_snapshot = (bits & kWantsSnapshotBit) != 0,
          .wants_newer_snapshot = (bits & kWantsNewerSnapshotBit) != 0,
          .data_room = DecodeDataRoom((bits >> kDataRoomShift) & kDataRoomBits),
          .disk_is_full = (bits & kDiskIsFullBit) != 0,
          .identifies_sender = (bits & kIdentifiesSenderBit) != 0};
}

}  // namespace holdfast::cluster
