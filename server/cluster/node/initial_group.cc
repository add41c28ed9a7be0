#include "server/cluster/node/initial_group.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "aof/format/crc32c.h"
#include "engine/commands/slot_map.h"
#include "engine/support/parse_text.h"

namespace holdfast::cluster {
namespace {

std::unexpected<Error> BadInitialGroup(std::string_view problem) {
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("cluster-initial-group is not valid: {}", problem));
}

bool IsGroupName(std::string_view word) {
  return IsValidHost(word) && word.find_first_of(":%") == std::string_view::npos;
}

Result<InitialNode> ParseInitialNode(std::string_view word) {
  const size_t equals = word.rfind('=');
  Result<NodeAddress> address = ParsePeerAddress(word.substr(equals + 1));
  if (equals == 0 || !address)
    return BadInitialGroup(fmt::format("'{}' does not have the form NAME=HOST:PORT", word));
  return InitialNode{.name = std::string(word.substr(0, equals)), .address = *std::move(address)};
}

// An ID holds only a checksum of the name, so the checksums have to differ.
Status CheckDistinct(const std::vector<InitialGroup>& groups, const InitialNode& added) {
  for (const InitialGroup& group : groups) {
    for (const InitialNode& node : group.nodes) {
      const bool same_name = IdFitsName(MakeNodeId(node.name, 1), added.name);
      if (!same_name && node.address != added.address) continue;
      return BadInitialGroup(fmt::format("the nodes '{}' and '{}' need different {}", node.name,
                                         added.name, same_name ? "names" : "addresses"));
    }
  }
  return {};
}

// The names of all nodes would not fit into a reply or a line of the log, so a checksum is
// compared.
Status PrepareSeveralGroups(std::vector<InitialGroup>& groups) {
  if (groups.size() > commands::kMostGroups)
    return BadInitialGroup(fmt::format("it has more than {} groups", commands::kMostGroups));
  std::string names;
  for (const InitialGroup& group : groups) {
    if (group.name.size() > commands::kMostGroupNameBytes) {
      return BadInitialGroup(fmt::format("the name '{}' is longer than {} characters", group.name,
                                         commands::kMostGroupNameBytes));
    }
    names += group.Names() + "\n";
  }
  const std::string summary =
      fmt::format("{} groups with the checksum {:08x}", groups.size(), aof::Crc32c(0, names));
  for (InitialGroup& group : groups) group.whole_list = summary;
  return {};
}

}  // namespace

std::optional<size_t> InitialGroup::Find(NodeId id) const {
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (IdFitsName(id, nodes[i].name)) return i;
  }
  return std::nullopt;
}

std::string InitialGroup::Names() const {
  if (!whole_list.empty()) return whole_list;
  std::string text = name;
  for (const InitialNode& node : nodes) text += " " + node.name;
  return text;
}

Result<std::vector<InitialGroup>> ParseInitialGroups(std::span<const std::string> words) {
  std::vector<InitialGroup> groups;
  for (const std::string& word : words) {
    if (IsGroupName(word)) {
      if (std::ranges::find(groups, word, &InitialGroup::name) != groups.end())
        return BadInitialGroup(fmt::format("the group '{}' is listed twice", word));
      groups.push_back({.name = word, .nodes = {}});
      continue;
    }
    if (groups.empty()) return BadInitialGroup("it must begin with a name for the group");
    if (!word.contains('='))
      return BadInitialGroup(fmt::format("'{}' does not have the form NAME=HOST:PORT", word));
    InitialNode node = HF_TRY(ParseInitialNode(word));
    HF_TRY_STATUS(CheckDistinct(groups, node));
    groups.back().nodes.push_back(std::move(node));
  }
  for (const InitialGroup& group : groups) {
    if (!group.nodes.empty() && group.nodes.size() <= Members::kMostMembers) continue;
    return BadInitialGroup(fmt::format("the group '{}' needs 1 to {} entries NAME=HOST:PORT",
                                       group.name, Members::kMostMembers));
  }
  if (groups.size() > 1) HF_TRY_STATUS(PrepareSeveralGroups(groups));
  return groups;
}

Result<NodeAddress> ParsePeerAddress(std::string_view text) {
  const size_t colon = text.rfind(':');
  const std::string_view digits = colon == text.npos ? "" : text.substr(colon + 1);
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const uint16_t port = ParseNumber<uint16_t>(digits).value_or(0);
  if (port == 0 || !IsValidHost(host)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("'{}' is not an address of the form HOST:PORT", text));
  }
  return NodeAddress{.host = std::string(host), .peer_port = port};
}

}  // namespace holdfast::cluster
