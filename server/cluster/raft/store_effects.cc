#include "server/cluster/raft/store_effects.h"

#include <utility>

#include "engine/execution/cluster/sentinel_subscriptions.h"
#include "engine/pubsub/subscriber.h"

namespace holdfast::cluster {

StoreEffects::StoreEffects(Store& store, std::function<void(uint64_t term)> on_leadership)
    : store_(store), on_leadership_(std::move(on_leadership)), follower_(store.execution()) {}

Status StoreEffects::Apply(uint64_t first_index, std::span<const Entry> entries,
                           const std::function<void(bool)>& ended) {
  frames_.clear();
  for (const Entry& entry : entries)
    frames_.push_back({first_index + frames_.size(), entry.unix_ms, entry.payload});
  return follower_.Apply(frames_, ended);
}

// Messages are published on the leader, so subscribers have to connect again to get any. Clients
// that cache keys would otherwise get their invalidations late, or not at all.
void StoreEffects::EndLeading() {
  store_.LetWaitersOfKeysGo();
  store_.clients().ForEach([this](commands::Session& session) {
    const commands::SharedSessionState& shared = session.shared;
    if (shared.watch_count.load(std::memory_order_relaxed) != 0)
      session.watch_mark.changed.store(true, std::memory_order_relaxed);
    const bool subscribed = pubsub::Hears(session.subscriber) &&
                            !HasOnlySentinelSubscriptions(session, store_.config());
    const bool tracks = shared.tracking.load(std::memory_order_relaxed) != 0;
    if ((subscribed || tracks) && session.connection != nullptr) session.connection->Close(true);
  });
  on_leadership_(0);
}

}  // namespace holdfast::cluster
