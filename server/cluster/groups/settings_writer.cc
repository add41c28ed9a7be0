#include "server/cluster/groups/settings_writer.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "aof/read/settings_commands.h"
#include "engine/commands/acl/closing.h"
#include "engine/commands/sharding_node.h"
#include "engine/core/live_settings.h"
#include "engine/core/map_keeper.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/library_keeper.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/state/thread_state.h"
#include "engine/store.h"
#include "holdfast/check.h"
#include "memtable/rdb/payload.h"
#include "server/cluster/raft/store_role.h"
#include "server/cluster/shard/import_coordinator.h"

namespace holdfast::cluster {
namespace {

// Returns the position after the record.
uint64_t LogCopiedSetting(ThreadState& thread, std::span<const std::string_view> command) {
  keyspace::ChangeLog* log = thread.log.ChangeLog();
  HF_CHECK(log != nullptr);
  thread.log.group().set_transaction(true);  // This makes the log copy the arguments.
  log->Record(0, command);
  thread.stats.counters().changes.Add(1);
  keyspace::LockedShards none(thread.keyspace);
  return thread.log.Append(none);
}

// The other changes must take effect even if some rule names a module that this node lacks.
void DisableUnusableUsers(Core& core, SettingsRecord& record) {
  for (auto& [name, rules] : record.users) {
    SettingsRecord one_user;
    one_user.users.emplace(name, rules);
    const Status usable = CheckUsers(one_user, core.users());
    if (usable) continue;
    core.Report(LogLevel::kWarning,
                "This group disables a user, because " + usable.error().message);
    rules = {"off"};
  }
}

void CloseRevokedSessions(Core& core, std::span<const acl::Users::UserRef> users_before,
                          bool revokes_logins) {
  core.clients().ForEach([&](commands::Session& session) {
    const std::string name = session.shared.UserCopy();
    const acl::Users::UserRef now = core.users().Find(name);
    const auto before = std::ranges::lower_bound(users_before, name, {}, &acl::User::name);
    if (now != nullptr && (before == users_before.end() || (*before)->name() != name)) return;
    const bool checks_login = revokes_logins && name != acl::kDefaultUser;
    if (now == nullptr || (checks_login && acl::RevokesLogin(**before, *now)) ||
        commands::HearsForbidden(session, **before, *now))
      commands::Clients::Disconnect(session);
  });
}

void WriteUsersAndParameters(ThreadState& thread, ClusterRole& role, SettingsRecord wanted,
                             bool revokes_logins) {
  Core& core = thread.core;
  DisableUnusableUsers(core, wanted);
  if (NameDifferences(wanted, CaptureSettings(core.users(), core.config())).empty()) return;
  SettingsKeeper& settings = core.settings();
  const std::vector<acl::Users::UserRef> users_before = core.users().All();
  settings.BeginChange();
  if (const Status replaced = settings.Replace(FormatSettings(wanted)); !replaced) {
    core.Report(LogLevel::kWarning,
                "This group cannot use the root's settings: " + replaced.error().message);
  }
  std::optional<SettingsRecord> record = settings.EndChange();
  HF_CHECK(record.has_value());
  record->ends_revoked_logins = revokes_logins;
  CloseRevokedSessions(core, users_before, revokes_logins);
  const std::string text = FormatSettings(*record);
  const std::string_view command[] = {aof::kSettingsCommand, text};
  role.settings().BeginChange(record->mark, role.log().tail());
  role.settings().EndChange(LogCopiedSetting(thread, command));
}

Status WriteLibraries(ThreadState& thread, const std::vector<std::string>& codes) {
  LibraryKeeper& libraries = thread.execution.libraries();
  const auto kept = libraries.Codes();
  std::vector<std::string_view> present;
  for (const auto& code : kept) present.emplace_back(*code);
  std::vector<std::string_view> wanted(codes.begin(), codes.end());
  std::ranges::sort(present);
  std::ranges::sort(wanted);
  if (present == wanted) return {};
  const auto restored =
      libraries.Restore(codes, LibraryKeeper::Policy::kFlush, LibraryKeeper::Patience::kEndless);
  thread.batch.CountBytes(thread.execution.script_scheduler().NoteFigures());
  if (!restored) return MakeError(ErrorCode::kUnsupported, restored.error());
  const std::string payload = memtable::EncodeLibraries(wanted);
  const std::string_view command[] = {"FUNCTION", "RESTORE", payload, "FLUSH"};
  libraries.set_log_position(LogCopiedSetting(thread, command));
  return {};
}

}  // namespace

Status WriteRootSettings(Store& store, StoreRole& role, uint64_t term, const SettingsBundle& bundle,
                         bool revokes_logins) {
  SettingsRecord record = HF_TRY(ParseSettings(bundle.record));
  if (!record.is_whole) return MakeError(ErrorCode::kCorruption, "the settings are incomplete");
  ThreadState thread(store.execution());
  const auto script_lock = store.execution().script_scheduler().Take();
  if (!thread.role.TryLead() || !role.LeadsIn(term))
    return MakeError(ErrorCode::kUnavailable, std::string(kNotLeaderSentence));
  WriteUsersAndParameters(thread, role, std::move(record), revokes_logins);
  if (const Status written = WriteLibraries(thread, bundle.libraries); !written) {
    store.core().Report(LogLevel::kWarning,
                        "This group cannot load the root's functions: " + written.error().message);
  }
  thread.EndTurn();
  return {};
}

// The script lock keeps the map as it is, so an aborted import cannot change the functions.
Status WriteImportedLibraries(Store& store, StoreRole& role, uint64_t term, uint64_t attempt,
                              const std::vector<std::string>& codes) {
  ThreadState thread(store.execution());
  const auto script_lock = store.execution().script_scheduler().Take();
  if (!thread.role.TryLead() || !role.LeadsIn(term))
    return MakeError(ErrorCode::kUnavailable, std::string(kNotLeaderSentence));
  const auto placement = store.core().map().placement();
  HF_TRY_STATUS(CheckImportAttempt(placement.get(), attempt));
  if (!placement->is_root())
    return MakeError(ErrorCode::kInvalidArgument, "this group is not the root");
  if (codes.empty() && store.execution().libraries().Counts().libraries == 0) return {};
  store.services().sharding->NoteSharedChange(/*revokes_logins=*/false);
  Status written = WriteLibraries(thread, codes);
  thread.EndTurn();
  if (!written) written.error().message.insert(0, "the functions cannot be loaded: ");
  return written;
}

}  // namespace holdfast::cluster
