#include "server/cluster/node/leader_announcer.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/cluster_node.h"
#include "engine/commands/sharding_node.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/cluster/sentinel_subscriptions.h"
#include "engine/store.h"

namespace holdfast::cluster {

void LeaderAnnouncer::Poll() {
  const std::string name = store_.config().Text("cluster-sentinel-name");
  if (name.empty()) return;
  // The master of a sharded cluster is the root's leader.
  const auto placement = store_.core().map().placement();
  const commands::LeaderView leader =
      placement != nullptr && !placement->is_root()
          ? store_.services().sharding->LeaderOf(placement->map().root().name)
          : store_.services().cluster->Leader();
  const int64_t now_ms = store_.clock().MonotonicMs();
  std::string address;
  if (leader.id != 0 && leader.address.port != 0)
    address = fmt::format("{} {}", leader.address.host, leader.address.port);
  if (address != seen_) NoteChange(std::move(address), now_ms);
  if (seen_.empty()) return;
  if (switch_ms_ && now_ms >= *switch_ms_) {
    switch_ms_.reset();
    // The first leader is announced too, because clients may have asked before it was elected.
    Publish(kSwitchMasterChannel,
            fmt::format("{} {} {}", name, announced_.empty() ? seen_ : announced_, seen_));
    announced_ = seen_;
    // Lettuce listens with PSUBSCRIBE *, which lives on the leader. It has to subscribe again after
    // an election, and may miss the switch. It reacts to at most one event in five seconds.
    if (leader.is_self) reminders_ms_ = {now_ms + 7000, now_ms + 1000};
  }
  if (reminders_ms_.empty() || now_ms < reminders_ms_.back()) return;
  reminders_ms_.pop_back();
  Publish(kElectedLeaderChannel, fmt::format("master {} {}", name, seen_));
}

// Sentinel names a new master some time before it publishes the switch, and clients rely on that.
// Jedis asks first and subscribes afterwards. ioredis closes for good if the message arrives while
// it is still asking, which it does less often the longer it has had no answer.
void LeaderAnnouncer::NoteChange(std::string address, int64_t now_ms) {
  constexpr int64_t kLeastDelayMs = 250;
  constexpr int64_t kMostExtraDelayMs = 1000;
  seen_ = std::move(address);
  reminders_ms_.clear();
  if (seen_.empty()) {
    lost_ms_ = now_ms;
    return;
  }
  const int64_t leaderless_ms = now_ms - std::exchange(lost_ms_, std::nullopt).value_or(now_ms);
  if (switch_ms_ || seen_ != announced_)
    switch_ms_ = now_ms + kLeastDelayMs + std::min(leaderless_ms / 4, kMostExtraDelayMs);
}

// The message depends on no entry of the log, so it does not wait for a commit.
void LeaderAnnouncer::Publish(std::string_view channel, const std::string& message) {
  mail::Wakeups wakeups;
  store_.core().pubsub().Publish(pubsub::Kind::kChannel, channel, message, /*log_position=*/0,
                                 wakeups);
}

}  // namespace holdfast::cluster
