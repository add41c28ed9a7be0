#include "server/cluster/cli/import_heartbeat.h"

#include <chrono>
#include <string_view>
#include <utility>

namespace holdfast::cluster {
namespace {

// If the root's leader hangs, its successor must get a report before it gives up on this command.
constexpr std::chrono::seconds kHeartbeatTimeout{3};
constexpr std::chrono::milliseconds kHeartbeatPause{200};

}  // namespace

ImportHeartbeat::ImportHeartbeat(const RemoteGroups& groups, std::string owner,
                                 ImportProgress& progress)
    : root_(groups, groups.root_name(), kHeartbeatTimeout),
      owner_(std::move(owner)),
      progress_(progress) {
  const auto step = [this] {
    Report();
    return kHeartbeatPause;
  };
  thread_.Start({.name = "heartbeat", .step = step});
}

void ImportHeartbeat::Report() {
  if (!root_.Connect()) return;
  const std::string line = progress_.Line();
  const std::string_view request[] = {"import", "report", owner_, "0", line};
  const Result<std::string> reply = root_.Ask(request);
  is_finish_wanted_.store(reply && *reply == "finish");
  if (reply || reply.error().code != ErrorCode::kDenied) return;
  progress_.Stop(reply.error());
  thread_.RequestStop();
}

}  // namespace holdfast::cluster
