// Decides whether a command that needs the leader is sent now, waits, or is refused. It remembers
// the failed attempts of one client. The client's LeaderLink owns it, and its I/O thread uses it.
// Times are those of the monotonic clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "engine/commands/cluster_node.h"

namespace holdfast::server {

class LeaderSearch {
 public:
  enum class Step : uint8_t { kTry, kWait, kGiveUp };
  static constexpr int64_t kRetryNs = 10'000'000;

  // `pipeline` identifies the requests that arrived together. Once one of them has waited for
  // `longest_ns` in vain, the others do not wait unless there is a new leader.
  Step Next(const commands::LeaderView& leader, uint64_t pipeline, int64_t now_ns,
            int64_t longest_ns) {
    const bool known = leader.id != 0 && !leader.is_self;
    const Reign reign{leader.id, leader.term};
    if (given_up_ == pipeline && (leader.id == 0 || reign == tried_)) return Step::kGiveUp;
    if (!deadline_ns_) deadline_ns_ = now_ns + longest_ns;
    const bool is_new = reign != tried_;
    if (is_new) retry_ns_.reset();
    given_up_.reset();
    tried_ = reign;
    if (known && !retry_ns_) return Step::kTry;
    if (now_ns >= *deadline_ns_) {
      End();
      given_up_ = pipeline;
      return Step::kGiveUp;
    }
    wake_ns_ = known ? std::min(*retry_ns_, *deadline_ns_) : *deadline_ns_;
    if (!known || now_ns < *retry_ns_) return Step::kWait;
    retry_ns_.reset();
    return Step::kTry;
  }
  // After kWait, the command must be tried again at this time at the latest.
  int64_t wake_ns() const { return wake_ns_; }

  // The last attempt has ended, and the command has not run. Without a command this does nothing.
  void NoteFailure(int64_t now_ns) {
    if (deadline_ns_) retry_ns_ = now_ns + kRetryNs;
  }
  void NoteUserRefused() { user_refused_ = true; }
  bool user_refused() const { return user_refused_; }
  // The command has been answered, or waits for something else than a leader.
  void End() {
    deadline_ns_.reset();
    retry_ns_.reset();
    user_refused_ = false;
  }

 private:
  using Reign = std::pair<uint64_t, uint64_t>;  // The leader's id and its term.

  Reign tried_;
  std::optional<int64_t> deadline_ns_;
  std::optional<int64_t> retry_ns_;  // It is set if the last attempt at `tried_` has failed.
  std::optional<uint64_t> given_up_;
  int64_t wake_ns_ = 0;
  bool user_refused_ = false;
};

}  // namespace holdfast::server
