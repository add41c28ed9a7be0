#include "engine/execution/cluster/settings_gate.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/acl/sessions.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/state/command_traits.h"
#include "engine/session/client_state.h"

namespace holdfast {
namespace {

constexpr std::string_view kUsersUnknownText =
    "CLUSTERDOWN This node has not caught up with its cluster, so it does not know the current "
    "users. Use another node, or run 'holdfast-server cluster status'.";

// These show no data and change nothing. Client libraries send some of them when they connect.
bool ShowsOnlyStatus(const PreparedCommand& command) {
  constexpr std::string_view kNames[] = {"client|capa",    "client|setinfo",
                                         "client|setname", "cluster|info",
                                         "cluster|myid",   "cluster|nodes",
                                         "cluster|shards", "cluster|slots",
                                         "cluster|status", "command|docs",
                                         "info",           "ping",
                                         "quit",           "role"};
  const std::string_view name = command.entry->spec->name;
  if (name == "hello") return command.args.size() <= 2;  // More arguments may be a login.
  return std::ranges::find(kNames, name) != std::end(kNames);
}

bool IsLogin(const PreparedCommand& command) {
  const std::string_view name = command.entry->spec->name;
  return name == "auth" || name == "reset" || (name == "hello" && command.args.size() > 2);
}

bool ConcernsSettings(const PreparedCommand& command) {
  if (command.entry == nullptr) return false;
  const std::string_view name = command.entry->spec->name;
  return IsLogin(command) || name.starts_with("acl|") || name.starts_with("config|");
}

// The users that the node last knew decide this, so only a client that needed no password passes.
bool MayRunWithOldUsers(const commands::Session& session, const PreparedCommand& command,
                        const acl::Users& users) {
  if (session.user == nullptr) return !IsLogin(command);
  if (command.entry == nullptr || users.LoginNeeded() || session.user->name() != acl::kDefaultUser)
    return false;
  const std::string_view name = command.entry->spec->name;
  return ShowsOnlyStatus(command) ||
         ((name == "backup" || name == "shutdown") && commands::IsLocal(session));
}

}  // namespace

std::optional<Outcome> SettingsGate::Hold(commands::Session& session,
                                          const PreparedCommand& command, ReplySink& reply) {
  using commands::Login;
  if (session.login == Login::kOnOtherNode || session.is_stand_in) return std::nullopt;
  const SettingsKeeper& settings = thread_.core.settings();
  if (settings.IsCurrent()) [[likely]] {
    waiting_since_ms_.Forget(session.id);
    if (session.login == Login::kConfirmed) [[likely]]
      return std::nullopt;
    return ConfirmLogin(session, command, reply);
  }
  if (!settings.IsShared()) {
    if (session.login == Login::kUnused) session.login = Login::kUsedEarly;
    return std::nullopt;
  }
  // A session of the embedding program has no user until it logs in, and needs no permissions.
  if (session.user == nullptr && !ConcernsSettings(command)) return std::nullopt;
  return Wait(session, command, reply);
}

// The connection may have been logged in while the node had other users.
std::optional<Outcome> SettingsGate::ConfirmLogin(commands::Session& session,
                                                  const PreparedCommand& command,
                                                  ReplySink& reply) {
  using commands::Login;
  const Login login = std::exchange(session.login, Login::kConfirmed);
  if (session.user == nullptr || !thread_.core.settings().IsShared()) return std::nullopt;
  const acl::Users& users = thread_.core.users();
  const bool had_rights =
      login != Login::kUnused && session.authenticated &&
      (acl::MustLogIn(session, users) || session.user->name() != acl::kDefaultUser);
  const bool may_use_certificate =
      login != Login::kUsedEarly || session.user->name() == acl::kDefaultUser;
  acl::Begin(session, users);
  if (may_use_certificate && session.certificate_names && session.authenticated)
    return std::nullopt;
  if (!had_rights) return std::nullopt;
  // Client libraries log in only when they connect.
  session.close_after_reply = true;
  Reject(thread_, session, command, reply, "NOAUTH Authentication required.");
  return Outcome::kReplied;
}

// A node that has caught up before is normally only milliseconds behind a change, and its status
// commands wait too, because the change may have set a password.
std::optional<Outcome> SettingsGate::Wait(commands::Session& session,
                                          const PreparedCommand& command, ReplySink& reply) {
  constexpr int64_t kNsPerMs = 1'000'000;
  constexpr int64_t kLongestPauseMs = 50;
  Core& core = thread_.core;
  const bool may_run = MayRunWithOldUsers(session, command, core.users());
  if (may_run && !core.settings().HasCaughtUp()) return std::nullopt;
  // A script keeps the store from applying the change, and SCRIPT KILL would wait for that.
  if (ScriptScheduler& scripts = thread_.execution.script_scheduler(); scripts.Busy())
    scripts.KillAny();
  const int64_t now_ms = core.clock().MonotonicMs();
  std::optional<int64_t>& since_ms = waiting_since_ms_.Of(session.id, now_ms);
  if (!since_ms) since_ms = now_ms;
  const int64_t waited_ms = now_ms - *since_ms;
  if (waited_ms < std::max(core.config().Integer("cluster-leader-wait-ms"),
                           2 * core.config().Integer("cluster-election-timeout-ms"))) {
    const int64_t pause_ms = std::clamp<int64_t>(waited_ms / 2, 1, kLongestPauseMs);
    return Park(core, session, commands::WaitReason::kLogBacklog,
                core.clock().MonotonicNs() + pause_ms * kNsPerMs);
  }
  if (may_run) return std::nullopt;
  Reject(thread_, session, command, reply, kUsersUnknownText);
  return Outcome::kReplied;
}

bool ChangesSharedSettings(Core& core, const commands::Session& session,
                           const PreparedCommand& command) {
  const SettingsKeeper& settings = core.settings();
  if (!IsExec(*command.entry)) return settings.IsChangedBy(*command.entry, command.args);
  if (session.transaction.failed) return false;
  return std::ranges::any_of(session.transaction.queue, [&](const commands::QueuedCommand& queued) {
    if (!queued.entry->Has(commands::kAdmin)) return false;
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    return settings.IsChangedBy(*queued.entry, args);
  });
}

}  // namespace holdfast
