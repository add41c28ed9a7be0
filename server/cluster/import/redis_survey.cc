#include "server/cluster/import/redis_survey.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/support/parse_text.h"
#include "engine/support/printable.h"
#include "holdfast/number.h"

namespace holdfast::cluster {
namespace {

std::unexpected<Error> AboutRedis(const commands::Endpoint& endpoint, ErrorCode code,
                                  std::string_view text) {
  return MakeError(code, fmt::format("{}: {}", endpoint.Text(), text));
}

}  // namespace

bool HaveSameLayout(const std::vector<RedisMaster>& one, const std::vector<RedisMaster>& other) {
  return std::ranges::equal(one, other, [](const RedisMaster& left, const RedisMaster& right) {
    return left.node.id == right.node.id && left.node.slots == right.node.slots;
  });
}

RedisSurvey::RedisSurvey(RedisAccess access, const commands::Endpoint& first)
    : access_(std::move(access)), first_host_(first.host), contacts_{first} {
  // A master that is down must not hold up the streams of the others for long.
  access_.timeout = std::min(access_.timeout, std::chrono::seconds(10));
}

Result<std::string> RedisSurvey::Ask(const commands::Endpoint& endpoint,
                                     std::initializer_list<std::string_view> command) {
  std::unique_ptr<RedisConnection>& connection = connections_[endpoint.Text()];
  if (connection == nullptr) {
    auto opened = RedisConnection::Open(access_, endpoint, [] { return true; });
    if (!opened) return AboutRedis(endpoint, opened.error().code, opened.error().message);
    connection = *std::move(opened);
  }
  Result<std::string> text = connection->AskForText(command);
  if (text) return text;
  connection.reset();
  return AboutRedis(endpoint, text.error().code, text.error().message);
}

Result<std::vector<RedisMaster>> RedisSurvey::Take() {
  Result<std::vector<RedisMaster>> masters = TakeThrough(commands::Endpoint(contacts_.front()));
  if (!masters) std::ranges::rotate(contacts_, contacts_.begin() + 1);
  return masters;
}

Result<std::vector<RedisMaster>> RedisSurvey::TakeThrough(const commands::Endpoint& contact) {
  const std::string info = HF_TRY(Ask(contact, {"INFO"}));
  if (!FindInfoField(info, "cluster_groups").empty()) {
    return AboutRedis(contact, ErrorCode::kUnsupported,
                      "it belongs to a cluster of Holdfast; import a backup of that cluster");
  }
  if (FindInfoField(info, "redis_mode") == "sentinel" ||
      FindInfoField(info, "server_mode") == "sentinel") {
    return AboutRedis(contact, ErrorCode::kUnsupported,
                      "it is a Sentinel; SENTINEL GET-MASTER-ADDR-BY-NAME names the primary");
  }
  if (FindInfoField(info, "cluster_enabled") != "1") {
    std::vector<RedisMaster> one = {{.node = {.id = {}, .endpoint = contact, .slots = ~SlotSet()}}};
    HF_TRY_STATUS(ReadPosition(one.front()));
    return one;
  }
  std::vector<RedisMaster> masters = HF_TRY(ListMasters(contact));
  SlotSet covered;
  for (RedisMaster& master : masters) {
    // The layout is read after the offset, so it shows each move of a slot before that offset.
    HF_TRY_STATUS(ReadPosition(master));
    const std::vector<RedisMaster> theirs = HF_TRY(ListMasters(master.node.endpoint));
    if (!HaveSameLayout(masters, theirs) || (covered & master.node.slots).any())
      return AboutRedis(master.node.endpoint, ErrorCode::kBusy, "the nodes disagree on the slots");
    covered |= master.node.slots;
  }
  if (!covered.all()) return AboutRedis(contact, ErrorCode::kBusy, "some slots have no master");
  return masters;
}

Result<std::vector<RedisMaster>> RedisSurvey::ListMasters(const commands::Endpoint& contact) {
  const std::string text = HF_TRY(Ask(contact, {"CLUSTER", "NODES"}));
  Result<std::vector<RedisNode>> nodes = ParseRedisNodes(text);
  if (!nodes) return AboutRedis(contact, nodes.error().code, nodes.error().message);
  // An operator who gives a node's announced name may be unable to reach the IP addresses.
  const bool uses_names = std::ranges::count(*nodes, first_host_, &RedisNode::hostname) != 0;
  std::vector<RedisMaster> masters;
  for (RedisNode& node : *nodes) {
    if (uses_names && !node.hostname.empty()) node.endpoint.host = node.hostname;
    if (node.has_open_slots) {
      return AboutRedis(contact, ErrorCode::kBusy,
                        "it is moving slots; let the resharding end, or run 'redis-cli --cluster "
                        "fix' if that was interrupted");
    }
    if (node.endpoint.host.empty()) node.endpoint.host = contact.host;
    if (node.endpoint.port != 0 && std::ranges::find(contacts_, node.endpoint) == contacts_.end())
      contacts_.push_back(node.endpoint);
    if (node.slots.any()) masters.push_back({.node = std::move(node)});
  }
  return masters;
}

Status RedisSurvey::ReadPosition(RedisMaster& master) {
  const commands::Endpoint& endpoint = master.node.endpoint;
  master.info = HF_TRY(Ask(endpoint, {"INFO"}));
  if (FindInfoField(master.info, "role") != "master") {
    const std::string primary =
        PrintableExcerpt(fmt::format("{}:{}", FindInfoField(master.info, "master_host"),
                                     FindInfoField(master.info, "master_port")));
    const std::string_view advice =
        master.node.id.empty() ? "; abort any open import, and import from that primary" : "";
    return AboutRedis(endpoint, ErrorCode::kBusy,
                      fmt::format("it is a replica of {}{}", primary, advice));
  }
  master.stream_id = FindInfoField(master.info, "master_replid");
  const int64_t offset =
      ParseInteger(FindInfoField(master.info, "master_repl_offset")).value_or(-1);
  if (offset < 0 || master.stream_id.empty())
    return AboutRedis(endpoint, ErrorCode::kUnsupported, "its INFO has no replication offset");
  master.offset = static_cast<uint64_t>(offset);
  for (const char* name : {"expired_keys", "evicted_keys", "expired_subkeys", "expired_fields"})
    master.own_deletions +=
        static_cast<uint64_t>(ParseInteger(FindInfoField(master.info, name)).value_or(0));
  return {};
}

}  // namespace holdfast::cluster
