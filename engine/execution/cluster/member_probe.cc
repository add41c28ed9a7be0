#include "engine/execution/cluster/member_probe.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/core/core.h"
#include "engine/support/host_addresses.h"
#include "engine/support/request_text.h"
#include "holdfast/start_thread.h"
#include "holdfast/text.h"
#include "holdfast/thread_name.h"

namespace holdfast {

MemberProbe::MemberProbe(Core& core, commands::ClusterView view, commands::Endpoint target)
    : core_(core), view_(std::move(view)), target_(std::move(target)) {
  const bool is_listed = std::ranges::any_of(view_.members, [this](const auto& member) {
    return HasPortOfTarget(member) && EqualIgnoringCase(member.address.host, target_.host);
  });
  if (is_listed) {
    answer_ = Answer::kMember;
    return;
  }
  const Status started = StartThread(thread_, [this] {
    NameThisThread("member-probe");
    const bool is_member = ResolvesToMember() || ReportsOwnCluster().value_or(false);
    answer_ = is_member ? Answer::kMember : Answer::kForeign;
  });
  if (!started) answer_ = Answer::kForeign;
}

MemberProbe::~MemberProbe() {
  cancelled_ = true;
  if (thread_.joinable()) thread_.join();
}

std::optional<bool> MemberProbe::IsMember() const {
  const Answer answer = answer_;
  return answer == Answer::kPending ? std::nullopt : std::optional(answer == Answer::kMember);
}

bool MemberProbe::HasPortOfTarget(const commands::MemberView& member) const {
  return target_.port != 0 &&
         (member.address.port == target_.port || member.address.peer_port == target_.port);
}

// The timeout is for all steps together.
commands::IoTimeout MemberProbe::IoTimeoutFor(std::chrono::seconds timeout) const {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  return {.timeout = timeout, .keep_going = [this, deadline] {
            return !cancelled_ && std::chrono::steady_clock::now() < deadline;
          }};
}

// This also recognizes a member that is down, or that needs a password.
bool MemberProbe::ResolvesToMember() const {
  const commands::IoTimeout io_timeout = IoTimeoutFor(std::chrono::seconds(3));
  std::optional<std::set<std::string>> wanted;
  for (const commands::MemberView& member : view_.members) {
    if (!HasPortOfTarget(member)) continue;
    if (!wanted) wanted = AddressesOfHost(target_.host, io_timeout.keep_going);
    for (const std::string& address : AddressesOfHost(member.address.host, io_timeout.keep_going)) {
      if (wanted->contains(address)) return true;
    }
  }
  return false;
}

// This recognizes a member's other addresses, and a proxy in front of it. The connection is made as
// the link to a primary would make it.
Result<bool> MemberProbe::ReportsOwnCluster() const {
  commands::Dialer* dialer = core_.parts().dialer;
  if (dialer == nullptr) return false;
  const config::Config& config = core_.config();
  const commands::IoTimeout io_timeout = IoTimeoutFor(std::chrono::seconds(2));
  const std::unique_ptr<commands::Link> link =
      HF_TRY(dialer->Dial(target_, config.Bool("tls-replication"), io_timeout));
  commands::LineReader lines(*link);
  const auto ask = [&](const std::vector<std::string_view>& command) -> Result<std::string> {
    std::string request;
    AppendRequest(request, command);
    HF_TRY_STATUS(link->Write(request, io_timeout));
    return lines.Next(io_timeout);
  };
  const std::string user = config.Text("masteruser");
  const std::string password = config.Text("masterauth");
  if (!password.empty())
    HF_TRY(user.empty() ? ask({"AUTH", password}) : ask({"AUTH", user, password}));
  std::string line = HF_TRY(ask({"INFO", "cluster"}));
  if (!line.starts_with('$')) return false;
  const std::string own = fmt::format("cluster_id:{:016x}", view_.cluster_id);
  // The reply has one section, which an empty line follows.
  while (!line.empty() && line != own && io_timeout.keep_going())
    line = HF_TRY(lines.Next(io_timeout));
  return line == own;
}

}  // namespace holdfast
