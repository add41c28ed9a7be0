// Subscriptions in a cluster live on the leader, and end with its leadership. Those to the channels
// of Redis Sentinel are the exception on a node that has `cluster-sentinel-name`: they stay on that
// node, which publishes the changes of the leader there. None of these functions can fail.
#pragma once

#include <string_view>

namespace holdfast {

namespace commands {
struct Session;
}
namespace config {
class Config;
}
struct PreparedCommand;

inline constexpr std::string_view kSwitchMasterChannel = "+switch-master";
inline constexpr std::string_view kElectedLeaderChannel = "+elected-leader";

// Whether the session has subscriptions here, and all of them stay on this node. Any thread may
// call this.
bool HasOnlySentinelSubscriptions(const commands::Session& session, const config::Config& config);

// Whether the command has to run on this node because of such subscriptions, whatever its route is.
// Only the session's thread may call this.
bool ConcernsSentinelSubscriptions(const commands::Session& session, const PreparedCommand& command,
                                   const config::Config& config);

}  // namespace holdfast
