// The leaders of groups exchange these messages (formats.md, "Messages between groups"). Any thread
// may use the values and functions. The parsers validate all input, and fail with kCorruption.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/sharding_node.h"
#include "engine/commands/slot_map.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

enum class MoveStage : uint8_t {
  kCopying,
  kNear,    // The root should seal the move (M6).
  kReady,   // The root should complete it (M7).
  kFailed,  // The root should cancel it. `waits_for` has the reason.
};

struct MoveProgress {
  commands::MoveReport report;  // Its ID is 0 if there is nothing to report.
  MoveStage stage = MoveStage::kCopying;
  bool operator==(const MoveProgress&) const = default;
};

// A leader sends this to the root, which replies with its map if that is newer.
struct GroupPoll {
  commands::GroupReport group;
  std::vector<commands::MapMember> members;
  std::array<uint64_t, commands::kMapShards> shard_bytes{};
  MoveProgress move;
  bool all_identify_senders = false;  // See GroupsView. This covers the members of one group.
  bool operator==(const GroupPoll&) const = default;
};

// The root sends this to a group that does not poll it, because that may not know its address.
struct RootNotice {
  uint64_t map_version = 0;
  std::vector<commands::MapMember> members;
  bool operator==(const RootNotice&) const = default;
};

enum class PullKind : uint8_t {
  kCheckpoint,
  kLog,
  // Only replies have the other two kinds. Their bytes are a sentence that says why.
  kWait,
  kFailed,
};

struct PullRequest {
  PullKind kind = PullKind::kCheckpoint;
  uint64_t move_id = 0;
  uint64_t position = 0;  // The target has received so many chunks of both kinds.
  uint64_t map_version = 0;
  uint32_t about_bytes = 0;
  int writers_percent = 100;  // See MoveStore::SlowWriters.
  bool operator==(const PullRequest&) const = default;
};

struct PullReply {
  PullKind kind = PullKind::kWait;
  uint64_t move_id = 0;
  uint64_t position = 0;
  uint64_t map_version = 0;
  uint64_t reader_id = 0;  // Each leader of the source has its own checkpoint, and its own ID.
  uint64_t total_keys = 0;
  uint64_t keys = 0;  // The remaining fields are those of MoveReader::Chunk.
  bool is_last = false;
  uint64_t unread_bytes = 0;
  std::string bytes = {};
  bool operator==(const PullReply&) const = default;
};

// A group's reply to the root's `inspect` (M11, M12).
struct GroupInspection {
  std::string name;
  uint64_t cluster_id = 0;
  commands::SlotMap map;
  std::string settings = {};  // See SettingsStore::Export.
  bool operator==(const GroupInspection&) const = default;
};

// The root's refusal of a poll contains one of these if it does not list the sender. Other versions
// depend on these texts.
inline constexpr std::string_view kRemovedGroupText = "has been removed; stop its nodes";
inline constexpr std::string_view kReplacedGroupText = "and a replaced one must be stopped";

// Whether a map may contain this member.
bool IsValidMapAddress(const commands::NodeAddress& address);

std::string FormatGroupPoll(const GroupPoll& poll);
Result<GroupPoll> ParseGroupPoll(std::string_view text);
std::string FormatRootNotice(const RootNotice& notice);
Result<RootNotice> ParseRootNotice(std::string_view text);
std::string FormatPullRequest(const PullRequest& request);
Result<PullRequest> ParsePullRequest(std::string_view text);
std::string FormatPullReply(const PullReply& reply);
Result<PullReply> ParsePullReply(std::string_view text);
std::string FormatGroupInspection(const GroupInspection& inspection);
Result<GroupInspection> ParseGroupInspection(std::string_view text);

}  // namespace holdfast::cluster
