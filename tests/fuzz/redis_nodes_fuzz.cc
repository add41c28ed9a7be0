// Fuzzes the replies of a Redis to CLUSTER NODES and INFO. Any bytes are read or refused, and a
// host that was read is safe to print. Files under test: server/cluster/import/redis_nodes.cc
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "server/cluster/import/redis_nodes.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  HF_CHECK(!holdfast::FindInfoField(text, "role").contains('\n'));
  const auto nodes = holdfast::cluster::ParseRedisNodes(text);
  if (!nodes) return 0;
  for (const holdfast::cluster::RedisNode& node : *nodes)
    HF_CHECK(node.endpoint.host.empty() || holdfast::commands::IsHostName(node.endpoint.host));
  return 0;
}
