#include "server/cluster/node/status_board.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

namespace holdfast::cluster {
namespace {

using commands::ClusterView;
using commands::MemberView;

bool HaveSameMembers(const ClusterView& first, const ClusterView& second) {
  return std::ranges::equal(first.members, second.members,
                            [](const MemberView& a, const MemberView& b) {
                              return a.id == b.id && a.votes == b.votes && a.address == b.address;
                            });
}

}  // namespace

bool StatusBoard::Publish(ClusterView view) {
  commands::LeaderView leader;
  leader.term = view.term;
  // A leader whose address is not known yet cannot be reached.
  const auto member = std::ranges::find(view.members, view.leader_id, &MemberView::id);
  if (member != view.members.end())
    leader = {member->id, view.term, member->id == view.self_id, member->address,
              member->newest_level};
  ClusterView before;
  bool changed = false;
  {
    const MutexLock lock(mutex_);
    const bool is_new = view.leader_id != 0 && std::exchange(counted_term_, view.term) != view.term;
    view.leader_changes = view_.leader_changes + (is_new ? 1 : 0);
    changed = leader.id != leader_.id || leader.term != leader_.term;
    leader_ = std::move(leader);
    before = std::exchange(view_, view);
  }
  if (logger_ != nullptr) ReportChanges(before, view);
  return changed;
}

void StatusBoard::PublishLogEnd(uint64_t last_index, uint64_t last_term) {
  const MutexLock lock(mutex_);
  view_.last_index = last_index;
  view_.last_term = last_term;
}

void StatusBoard::ReportChanges(const ClusterView& before, const ClusterView& now) const {
  if (!HaveSameMembers(before, now)) {
    std::string text = "The cluster's members are:";
    for (const MemberView& member : now.members) {
      text += fmt::format(" {:016x} at {}:{}{};", member.id, member.address.host,
                          member.address.peer_port, member.votes ? "" : " (joining)");
    }
    text.pop_back();
    logger_->Write(LogLevel::kNotice, text);
  }
  if (now.leader_changes != before.leader_changes) {
    logger_->Write(
        LogLevel::kNotice,
        now.leader_id == now.self_id
            ? fmt::format("This node is the leader in term {}", now.term)
            : fmt::format("Node {:016x} is the leader in term {}", now.leader_id, now.term));
  }
  for (const MemberView& member : now.members) {
    if (!member.needs_upgrade) continue;
    const auto known = std::ranges::find(before.members, member.id, &MemberView::id);
    if (known != before.members.end() && known->needs_upgrade) continue;
    logger_->Write(
        LogLevel::kWarning,
        fmt::format("Node {:016x} at {}:{} needs a snapshot that its version of Holdfast "
                    "cannot read. It cannot catch up until you upgrade it",
                    member.id, member.address.host, member.address.peer_port));
  }
  if (now.differences_last && !before.differences_last) {
    for (const commands::SettingDifference& difference : now.differences) {
      logger_->Write(LogLevel::kWarning,
                     "A failover would change how this cluster behaves: " + difference.text);
    }
  }
  if (now.problem != before.problem && !now.problem.empty())
    logger_->Write(LogLevel::kWarning, "This node takes no part in the cluster: " + now.problem);
}

ClusterView StatusBoard::View() const {
  const MutexLock lock(mutex_);
  return view_;
}

commands::LeaderView StatusBoard::Leader() const {
  const MutexLock lock(mutex_);
  return leader_;
}

}  // namespace holdfast::cluster
