#include "server/cluster/import/redis_nodes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "engine/support/parse_text.h"
#include "holdfast/number.h"

namespace holdfast::cluster {
namespace {

// The word has the form HOST:PORT@BUS-PORT,NAME, of which all after the port may be missing.
bool ReadRedisAddress(std::string_view word, RedisNode& node) {
  std::string_view names = word;
  TakeUntil(names, ",");
  if (const auto name = TakeUntil(names, ","); commands::IsHostName(name)) node.hostname = name;
  commands::Endpoint& endpoint = node.endpoint;
  word = word.substr(0, word.find_first_of("@,"));
  const size_t colon = word.rfind(':');
  if (colon == std::string_view::npos) return false;
  const int64_t port = ParseInteger(word.substr(colon + 1)).value_or(-1);
  endpoint = {std::string(word.substr(0, colon)), static_cast<uint16_t>(port)};
  return port >= 0 && port <= UINT16_MAX && (colon == 0 || commands::IsHostName(endpoint.host));
}

bool ReadRedisSlots(std::string_view word, RedisNode& node) {
  if (word.starts_with('[')) {
    node.has_open_slots = true;
    return true;
  }
  const int64_t first = ParseInteger(TakeUntil(word, "-")).value_or(-1);
  const int64_t last = word.empty() ? first : ParseInteger(word).value_or(-1);
  if (first < 0 || last < first || last >= int64_t{memtable::kSlotCount}) return false;
  const SlotSet range =
      ~SlotSet() >> (memtable::kSlotCount - static_cast<size_t>(last - first + 1));
  node.slots |= range << static_cast<size_t>(first);
  return true;
}

bool ReadRedisNode(std::string_view line, RedisNode& node) {
  constexpr int kWordsBeforeSlots = 6;
  node.id = TakeUntil(line, " ");
  if (!ReadRedisAddress(TakeUntil(line, " "), node)) return false;
  for (int i = 0; i < kWordsBeforeSlots; ++i) {
    if (TakeUntil(line, " ").empty()) return false;
  }
  while (!line.empty()) {
    if (!ReadRedisSlots(TakeUntil(line, " "), node)) return false;
  }
  return true;
}

}  // namespace

Result<std::vector<RedisNode>> ParseRedisNodes(std::string_view text) {
  constexpr size_t kMostNodes = 4096;
  std::vector<RedisNode> nodes;
  while (!text.empty()) {
    if (nodes.size() == kMostNodes || !ReadRedisNode(TakeUntil(text, "\n"), nodes.emplace_back()))
      return MakeError(ErrorCode::kCorruption, "its reply to CLUSTER NODES is not valid");
  }
  std::ranges::sort(nodes, {}, &RedisNode::id);
  return nodes;
}

}  // namespace holdfast::cluster
