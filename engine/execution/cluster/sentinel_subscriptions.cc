#include "engine/execution/cluster/sentinel_subscriptions.h"

#include <algorithm>
#include <iterator>

#include "engine/config/config.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/pubsub/subscriber.h"
#include "engine/session/session.h"

namespace holdfast {
namespace {

// Clients subscribe to several of Sentinel's events at once, although nodes publish only two. The
// channels of an application may begin with the same signs, so the names are listed.
constexpr std::string_view kSentinelChannels[] = {kSwitchMasterChannel,
                                                  kElectedLeaderChannel,
                                                  "+convert-to-slave",
                                                  "+failover-end",
                                                  "+new-epoch",
                                                  "+odown",
                                                  "-odown",
                                                  "+promoted-slave",
                                                  "+reboot",
                                                  "+replica-reconf-done",
                                                  "+reset-master",
                                                  "+role-change",
                                                  "-role-change",
                                                  "+sdown",
                                                  "-sdown",
                                                  "+sentinel",
                                                  "+slave",
                                                  "+slave-reconf-done",
                                                  "+try-failover"};

bool IsSentinelChannel(std::string_view name) {
  return std::ranges::find(kSentinelChannels, name) != std::end(kSentinelChannels);
}

bool AnswersAsSentinel(const config::Config& config) {
  return !config.Text("cluster-sentinel-name").empty();
}

// A twin stands for a client of another node, which has to learn of all its subscriptions.
bool IsTwinSession(const commands::Session& session) {
  return session.connection != nullptr && session.connection->LocalAddress() == "cluster:0";
}

}  // namespace

bool HasOnlySentinelSubscriptions(const commands::Session& session, const config::Config& config) {
  const pubsub::Subscriber* subscriber = session.subscriber;
  if (!pubsub::Hears(subscriber)) return false;
  const size_t channels = subscriber->count(pubsub::Kind::kChannel);
  return channels == subscriber->total() && channels <= std::size(kSentinelChannels) &&
         AnswersAsSentinel(config) &&
         std::ranges::all_of(subscriber->Names(pubsub::Kind::kChannel), IsSentinelChannel) &&
         !IsTwinSession(session);
}

bool ConcernsSentinelSubscriptions(const commands::Session& session, const PreparedCommand& command,
                                   const config::Config& config) {
  const commands::CommandEntry& entry = *command.entry;
  if (!session.subscribed && entry.spec->group != commands::Group::kPubSub) [[likely]]
    return false;
  const std::string_view name = entry.spec->name;
  const auto names_only_sentinel_channels = [&command] {
    return std::ranges::all_of(command.args.subspan(1), IsSentinelChannel);
  };
  if (name == "subscribe")
    return names_only_sentinel_channels() && AnswersAsSentinel(config) && !IsTwinSession(session);
  if (name == "psubscribe" || name == "ssubscribe") return false;
  // A subscriber in RESP2 may only unsubscribe, and this node has to refuse its other commands.
  const bool concerns =
      session.protocol == 2 || (name == "unsubscribe" && names_only_sentinel_channels());
  return concerns && HasOnlySentinelSubscriptions(session, config);
}

}  // namespace holdfast
