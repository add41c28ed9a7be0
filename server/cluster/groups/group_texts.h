// The replies that groups send each other about leaders and shared settings (formats.md, "Messages
// between groups"). These are values and plain functions for any thread. The parsers trust no byte,
// and fail with kCorruption.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/cluster_node.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

using commands::kNotLeaderSentence;

// What one node says about its group's leader.
struct LeaderNotice {
  uint64_t cluster_id = 0;
  std::string group;  // It is empty if the node has no map.
  uint64_t sender_id = 0;
  uint64_t term = 0;
  uint64_t leader_id = 0;  // It is 0 if the node knows no leader.
  commands::NodeAddress address;
  bool checks_senders = false;  // The node understands the prefix `from`.

  bool is_from_leader() const { return leader_id != 0 && leader_id == sender_id; }
  bool operator==(const LeaderNotice&) const = default;
};

std::string FormatLeaderNotice(const LeaderNotice& notice);
Result<LeaderNotice> ParseLeaderNotice(std::string_view text);

// Names one state of the root's users, shared parameters and functions.
struct SettingsStamp {
  uint64_t cluster_id = 0;
  uint64_t term = 0;
  uint64_t changes = 0;  // The root's leader counts them. The number is valid only in this term.
  bool operator==(const SettingsStamp&) const = default;
};

struct SettingsBundle {
  SettingsStamp stamp;
  // This is the number of the newest change that closed the connections of revoked logins.
  uint64_t last_revocation = 0;
  std::string record = {};  // It is empty if the group that asked has this state already.
  std::vector<std::string> libraries = {};
  bool operator==(const SettingsBundle&) const = default;
};

void AppendSettingsStamp(const SettingsStamp& stamp, std::vector<std::string>& words);
Result<SettingsStamp> ParseSettingsStamp(std::span<const std::string_view> words);
std::string FormatSettingsBundle(const SettingsBundle& bundle);
Result<SettingsBundle> ParseSettingsBundle(std::string_view text);

}  // namespace holdfast::cluster
