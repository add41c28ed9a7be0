// Which clients CLIENT LIST and CLIENT KILL mean.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/pubsub/subscriber.h"

namespace holdfast::commands {

enum class ClientType : uint8_t { kNormal, kReplica, kPubsub, kMaster };

// args[index] as a type's name; nullopt after the error.
std::optional<ClientType> ClientTypeArgument(CommandContext& ctx, size_t index);
// Any thread, while the session is registered.
inline ClientType TypeOf(const Session& session) {
  const PeerRole role = session.shared.peer_role.load(std::memory_order_relaxed);
  if (role != PeerRole::kClient)
    return role == PeerRole::kReplica ? ClientType::kReplica : ClientType::kMaster;
  return pubsub::Hears(session.subscriber) ? ClientType::kPubsub : ClientType::kNormal;
}

struct ClientFilter {
  uint64_t id = 0;  // 0: any
  std::optional<ClientType> type;
  std::optional<std::string_view> address;
  std::optional<std::string_view> local_address;
  std::string_view user;        // empty: any
  int64_t min_age_seconds = 0;  // MAXAGE selects the clients that have reached this age.
  bool skip_me = true;

  bool Matches(Session& session, int64_t monotonic_ms) const;
};

}  // namespace holdfast::commands
