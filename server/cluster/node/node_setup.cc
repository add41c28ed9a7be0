#include "server/cluster/node/node_setup.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "holdfast/random.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/peers/mesh.h"
#include "server/cluster/raft/initial_voters.h"
#include "server/cluster/raft/libraft.h"

namespace holdfast::cluster {
namespace {

struct NewNode {
  PeerCredentials credentials;
  NodeAddress address;
  NodeId id = 0;
};

Result<NewNode> DescribeNewNode(const StoreParts& parts) {
  HF_TRY_STATUS(CheckLibraft());
  NewNode node{.credentials = HF_TRY(LoadPeerCredentials(*parts.config)), .address = {}};
  node.id = MakeNodeId(node.credentials.name, parts.random->NextRandom());
  if (IsPlaceholder(node.id)) ++node.id;
  node.address = HF_TRY(AnnouncedAddress(*parts.config, node.id));
  return node;
}

struct SeedAnswer {
  NodeAddress seed;
  Hello hello;
};

Result<SeedAnswer> AskSeedsInTurn(std::span<const NodeAddress> seeds, const Hello& own,
                                  const PeerCredentials& credentials) {
  std::optional<Error> failure;
  for (const NodeAddress& seed : seeds) {
    Result<Hello> hello = AskToJoin(seed, own, credentials.context);
    if (hello) return SeedAnswer{.seed = seed, .hello = std::move(*hello)};
    if (!failure || failure->code == ErrorCode::kUnavailable) failure = std::move(hello).error();
  }
  if (failure) return std::unexpected(std::move(*failure));
  return MakeError(ErrorCode::kInvalidArgument, "joining needs the address of a member");
}

}  // namespace

Result<NodeIdentity> InitNode(const StoreParts& parts, uint32_t level, const GroupSeed* seed) {
  const NewNode node = HF_TRY(DescribeNewNode(parts));
  return InitCluster(parts, node.id, node.address, level, seed);
}

Result<JoinOffer> AskForAdmission(const StoreParts& parts, std::span<const NodeAddress> seeds) {
  const NewNode node = HF_TRY(DescribeNewNode(parts));
  NodeIdentity identity{.id = node.id};
  const Hello own = MakeHello(*parts.config, identity, node.address);
  const SeedAnswer answer = HF_TRY(AskSeedsInTurn(seeds, own, node.credentials));
  identity.cluster_id = answer.hello.cluster_id;
  identity.group_id = answer.hello.group_id;
  identity.seeds = {answer.seed};
  for (const NodeAddress& seed : seeds) {
    if (seed != answer.seed && identity.seeds.size() < Members::kMostMembers)
      identity.seeds.push_back(seed);
  }
  return JoinOffer{.identity = std::move(identity), .level_in_force = answer.hello.level_in_force};
}

Result<NodeIdentity> JoinCluster(const StoreParts& parts, std::span<const NodeAddress> seeds) {
  JoinOffer offer = HF_TRY(AskForAdmission(parts, seeds));
  HF_TRY_STATUS(PrepareJoin(parts, offer.identity));
  return std::move(offer.identity);
}

// The recovery itself reports a node file that cannot be read.
Result<NodeIdentity> RecoverNode(const StoreParts& parts) {
  HF_TRY_STATUS(CheckLibraft());
  const Result<NodeFile> node = ReadNodeFile(*parts.file_system, NodeFilePath(*parts.config));
  const NodeAddress address = HF_TRY(AnnouncedAddress(*parts.config, node ? node->identity.id : 0));
  return RecoverAsSingleNode(parts, address);
}

}  // namespace holdfast::cluster
