#include "engine/core/settings_keeper.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <thread>
#include <utility>

#include "engine/acl/password.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/type_level.h"
#include "engine/config/policy_substitutes.h"
#include "engine/core/cluster_role.h"
#include "engine/core/configured_users.h"
#include "engine/core/core.h"
#include "engine/core/live_settings.h"
#include "holdfast/check.h"
#include "memtable/rdb/type_codec.h"

namespace holdfast {
namespace {

std::string RuleOfPassword(std::string_view password) {
  return password.empty() ? "nopass" : '#' + acl::HashPassword(password);
}

size_t NumberOfThisThread() { return std::hash<std::thread::id>()(std::this_thread::get_id()); }

std::unexpected<Error> NotOnLeader() {
  return MakeError(ErrorCode::kUnavailable, std::string(commands::kNotLeaderSentence));
}

}  // namespace

Status SettingsKeeper::Start(std::string_view checkpoint) {
  const bool is_node = core_.role() != nullptr;
  if (is_node) {
    configured_ = std::make_shared<ConfiguredSettings>();
    configured_->record = CaptureSettings(core_.users(), core_.config());
    configured_->password = core_.config().Text("requirepass");
  }
  if (checkpoint.empty()) return {};
  if (!is_node && !core_.parts().keeps_shared_settings) {
    core_.Report(LogLevel::kWarning,
                 "The data comes from a cluster with shared users and parameters. This standalone "
                 "store uses its own configuration instead, and its next snapshot omits them.");
    return {};
  }
  SettingsRecord record = HF_TRY(ParseSettings(checkpoint));
  if (!record.is_whole || record.mark.level < commands::kSharedSettingsLevel)
    return MakeError(ErrorCode::kCorruption, "the shared settings are incomplete");
  state_ = std::move(record);
  if (!is_node) return {};
  level_.store(state_.mark.level);
  version_.store(state_.mark.version);
  DemandOwnLogin();
  PutInForce(state_);
  ShowPassword();
  core_.role()->settings().NoteCommitted(state_.mark);
  return {};
}

void SettingsKeeper::KeepForNewCluster(SettingsRecord record) {
  HF_CHECK(core_.role() == nullptr && core_.parts().keeps_shared_settings && record.is_whole);
  const auto script_lock = core_.keyspace().TakeSteps();
  HF_CHECK(!KeepsSettings());
  state_ = std::move(record);
}

void SettingsKeeper::Inherit(const Heritage& heritage) {
  const auto script_lock = core_.keyspace().TakeSteps();
  if (heritage.configured != nullptr) configured_ = heritage.configured;
  if (!HasSettings() && !heritage.fallback) return;
  DemandOwnLogin();
  if (!HasSettings() && heritage.fallback) PutInForce(*heritage.fallback);
  ShowPassword();
}

void SettingsKeeper::SetSettledUsers(std::optional<SettingsRecord> users) {
  configured_->settled = std::move(users);
}

SettingsKeeper::Heritage SettingsKeeper::ForNextStore() const {
  const auto script_lock = core_.keyspace().TakeSteps();
  Heritage heritage{.configured = configured_, .fallback = before_upgrade_};
  if (!heritage.fallback && HasSettings()) heritage.fallback = state_;
  return heritage;
}

void SettingsKeeper::AwaitCatchUp() { ticket_.store(core_.role()->catch_up().Take()); }

bool SettingsKeeper::IsShared() const {
  return HasSettings() ||
         core_.role()->settings().committed().level >= commands::kSharedSettingsLevel;
}

bool SettingsKeeper::HasCaughtUp() const { return core_.role()->catch_up().IsGranted(ticket_); }

std::string SettingsKeeper::RefusalOfLogged(std::span<const std::string_view> args) const {
  if (core_.role() == nullptr || HasSettings()) return {};
  const auto type = memtable::ModuleTypeOfCommand(args);
  return type ? commands::RefusalOfType(*type, level()) : std::string();
}

bool SettingsKeeper::IsCurrent() const {
  const SettingsMark committed = core_.role()->settings().committed();
  return HasCaughtUp() && level() >= committed.level && version_.load() >= committed.version;
}

bool SettingsKeeper::IsChangedBy(const commands::CommandEntry& entry,
                                 std::span<const std::string_view> args) const {
  if (!entry.Has(commands::kAdmin) || entry.Has(commands::kModuleCommand)) return false;
  const std::string_view name = entry.spec->name;
  if (name == "cluster|upgrade" || name == "cluster|apply") return true;
  if (!HasSettings()) return false;
  if (name == "acl|setuser" || name == "acl|deluser" || name == "acl|load") return true;
  if (name != "config|set") return false;
  const NamedKinds kinds = KindsOfConfigSet(args);
  return kinds.shared && !kinds.local;
}

std::string SettingsKeeper::CurrentRecord() const {
  return FormatSettings(CaptureSettings(core_.users(), core_.config()));
}

std::string SettingsKeeper::ConfiguredRecord() const {
  return configured_ != nullptr ? FormatSettings(configured_->record) : CurrentRecord();
}

std::string SettingsKeeper::IgnoredSettings() const {
  if (configured_ == nullptr || !configured_->is_ignored.load()) return {};
  return NameDifferences(configured_->record, CaptureSettings(core_.users(), core_.config()));
}

std::string SettingsKeeper::UnappliedUsers() const {
  if (configured_ == nullptr || !HasSettings() || configured_->is_settled.load()) return {};
  return NameUnappliedUsers(configured_->record, configured_->settled, CaptureUsers(core_.users()));
}

// A leader's own change counts only when it is committed. At level 1, the files always apply.
std::optional<SettingsRecord> SettingsKeeper::TakeSettledUsers() {
  if (configured_->is_settled.load() || !IsCurrent() ||
      unsettled_generation_ == core_.users().generation())
    return std::nullopt;
  const auto script_lock = core_.keyspace().TryTakeSteps();
  if (!script_lock || version_.load() != core_.role()->settings().committed().version)
    return std::nullopt;
  unsettled_generation_ = core_.users().generation();
  ReportUnappliedUsers();
  if (!reported_unapplied_.empty()) return std::nullopt;
  configured_->is_settled.store(true);
  SettingsRecord users = configured_->record;
  users.parameters.clear();
  if (users == configured_->settled) return std::nullopt;
  return users;
}

void SettingsKeeper::ReportUnappliedUsers() {
  const std::string names = UnappliedUsers();
  if (std::exchange(reported_unapplied_, names) == names || names.empty()) return;
  core_.Report(LogLevel::kWarning,
               fmt::format("The cluster has not taken over a change of this node's configuration: "
                           "{}. 'holdfast-server cluster status' fails until you run "
                           "'holdfast-server cluster apply' with this configuration.",
                           names));
}

bool SettingsKeeper::Maintain() {
  const uint64_t generation = core_.users().generation();
  std::string summary = Summary();
  core_.role()->settings().set_summary(summary);
  const bool unchanged = generation == maintained_generation_ && summary == maintained_summary_;
  if (HasSettings() && !(unchanged && configured_->compared)) {
    if (const auto script_lock = core_.keyspace().TryTakeSteps()) {
      Reconcile();
      if (IsCurrent()) {
        ReportDifferences();
        maintained_generation_ = generation;
        maintained_summary_ = std::move(summary);
      }
    }
  }
  return level_has_risen_.exchange(false);
}

// The limits are compared too, because a leader that reaches one may delete keys on all nodes.
std::string SettingsKeeper::Summary() {
  const config::Config& config = core_.config();
  std::string summary;
  for (const auto& [name, value] : CaptureParameters(config)) {
    summary += fmt::format("{} {}\n", name, config::SubstituteValue(name, value));
    if (name == config::kPolicyParameter)
      summary += fmt::format("{} {}\n", config::kExactPolicyLine, value);
  }
  summary += fmt::format("maxmemory {}\nmax-disk {}\n", core_.keyspace().budget().limit(),
                         config.Integer("max-disk"));
  if (HasSettings()) return summary;
  const uint64_t generation = core_.users().generation();
  if (std::exchange(digest_generation_, generation) != generation) {
    SettingsRecord users = CaptureUsers(core_.users());
    users.password_rule.clear();  // Only the passwords that the default user really has count.
    users_digest_ = acl::HashPassword(FormatSettings(users));
  }
  return summary + fmt::format("users {}\n", users_digest_);
}

void SettingsKeeper::ReportDifferences() {
  for (const std::string& problem : problems_) {
    if (std::ranges::find(reported_problems_, problem) != reported_problems_.end()) continue;
    core_.Report(LogLevel::kWarning, "This node cannot use all shared settings: " + problem);
  }
  reported_problems_ = problems_;
  const bool uses_own_login = core_.users().UsesOwnLogin();
  if (!std::exchange(reported_own_login_, uses_own_login) && uses_own_login) {
    core_.Report(LogLevel::kNotice,
                 "The cluster's default user has no password, so this node demands the login of "
                 "its own configuration.");
  }
  const bool is_first = !std::exchange(configured_->compared, true);
  if (!is_first && !configured_->is_ignored.load()) return;
  const std::string names = NameDifferences(configured_->record, state_);
  configured_->is_ignored.store(!names.empty());
  if (names.empty() || !is_first) return;
  core_.Report(LogLevel::kWarning,
               fmt::format("This node's configuration differs from the cluster's shared settings "
                           "in {}. The cluster's settings stay in force. To publish the "
                           "configuration, run 'holdfast-server cluster apply' with it.",
                           names));
}

std::string SettingsKeeper::Record() const {
  return state_.is_whole ? FormatSettings(state_) : std::string();
}

Status SettingsKeeper::Apply(std::string_view text) {
  HF_CHECK(!change_);
  const SettingsRecord record = HF_TRY(ParseSettings(text));
  const bool follows = record.is_whole
                           ? record.mark.version > state_.mark.version
                           : HasSettings() && record.mark.version == state_.mark.version + 1;
  if (!follows || record.mark.level < std::max(level(), commands::kSharedSettingsLevel)) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("version {} of the shared settings cannot follow version {}",
                                 record.mark.version, state_.mark.version));
  }
  if (HasSettings()) {
    Reconcile();
  } else {
    before_upgrade_ = CaptureSettings(core_.users(), core_.config());
    DemandOwnLogin();
  }
  std::vector<acl::Users::UserRef> users_before;
  if (record.is_whole || record.ends_revoked_logins) users_before = core_.users().All();
  PutInForce(record);
  CloseConnections(record, users_before);
  Advance(record);
  core_.role()->settings().NoteCommitted(record.mark);
  return {};
}

void SettingsKeeper::PutInForce(const SettingsRecord& record) {
  const uint64_t generation = core_.users().generation();
  std::vector<std::string> problems = PutSettingsInForce(record, core_.users(), core_.config());
  if (record.is_whole) problems_.clear();
  problems_.insert(problems_.end(), problems.begin(), problems.end());
  // After more changes than its own, or a failure, the next Reconcile does the work again.
  const uint64_t own_changes = 1 + record.deleted_users.size();
  settled_generation_ = generation + own_changes;
}

// The numbers change last, because they let clients in.
void SettingsKeeper::Advance(const SettingsRecord& change) {
  MergeSettings(state_, change);
  ShowPassword();
  if (level_.exchange(change.mark.level) != change.mark.level) {
    level_has_risen_.store(true);
    core_.Report(LogLevel::kNotice,
                 fmt::format("The cluster is raised to level {}", change.mark.level));
  }
  version_.store(change.mark.version);
}

// A command may have been admitted just before the upgrade, and a module may have brought the
// commands that some rules name.
void SettingsKeeper::Reconcile() {
  HF_CHECK(HasSettings());
  if (core_.users().generation() == settled_generation_ &&
      CaptureParameters(core_.config()) == state_.parameters)
    return;
  PutInForce(state_);
  ShowPassword();
}

// This precedes the cluster's users, so that the node is not open even for a moment.
void SettingsKeeper::DemandOwnLogin() {
  core_.users().SetOwnLogin(DefaultLoginRules(configured_->record));
}

// Only a hash of `requirepass` is shared. The parameter shows the password if this node knows it.
void SettingsKeeper::ShowPassword() {
  const std::string rule = core_.users().UsesOwnLogin() ? RuleOfPassword(configured_->password)
                                                        : core_.users().default_password_rule();
  if (RuleOfPassword(core_.config().Text("requirepass")) == rule) return;
  const bool is_configured = RuleOfPassword(configured_->password) == rule;
  const std::string words[] = {is_configured ? configured_->password : std::string()};
  HF_CHECK(core_.config().SetAtStart("requirepass", words).has_value());
}

// On the leader, the command itself closes these connections, and those that may not hear their
// channels any more. The subscriptions of a follower's clients are on the leader too.
void SettingsKeeper::CloseConnections(const SettingsRecord& record,
                                      std::span<const acl::Users::UserRef> users_before) {
  std::set<std::string> ended = record.deleted_users;
  for (const acl::Users::UserRef& before : users_before) {
    const acl::Users::UserRef now = core_.users().Find(before->name());
    if (now == nullptr || (record.ends_revoked_logins && before->name() != acl::kDefaultUser &&
                           acl::RevokesLogin(*before, *now)))
      ended.insert(before->name());
  }
  if (ended.empty()) return;
  core_.clients().ForEach([&ended](commands::Session& session) {
    if (ended.contains(session.shared.UserCopy())) commands::Clients::Disconnect(session);
  });
}

bool SettingsKeeper::IsChanging() const { return changing_thread_.load() == NumberOfThisThread(); }

void SettingsKeeper::BeginChange() {
  if (change_) return;
  if (HasSettings()) Reconcile();
  OpenChange change{.users_before = core_.users().All(), .settings_before = {}, .level = level()};
  if (!HasSettings()) change.settings_before = CaptureSettings(core_.users(), core_.config());
  change_ = std::move(change);
  changing_thread_.store(NumberOfThisThread());
}

// A command that has changed nothing is logged too. It may repeat one whose leader failed before
// the other nodes had been told, and its reply must wait for them as well.
std::optional<SettingsRecord> SettingsKeeper::EndChange() {
  if (!change_) return std::nullopt;
  OpenChange change = *std::exchange(change_, std::nullopt);
  changing_thread_.store(0);
  if (change.level < commands::kSharedSettingsLevel) return std::nullopt;
  if (!HasSettings()) DemandOwnLogin();
  const uint64_t generation = core_.users().generation();
  SettingsRecord record;
  if (change.replaces_all || !HasSettings()) {
    record = CaptureSettings(core_.users(), core_.config());
    problems_.clear();
  } else {
    AddChangedUsers(change.users_before, core_.users(), record);
    for (auto& [name, value] : CaptureParameters(core_.config())) {
      if (state_.parameters[name] != value) record.parameters.emplace(name, std::move(value));
    }
    if (std::string rule = core_.users().default_password_rule(); rule != state_.password_rule)
      record.password_rule = std::move(rule);
  }
  if (change.settings_before) before_upgrade_ = std::move(change.settings_before);
  record.mark = {change.level, state_.mark.version + 1};
  record.ends_revoked_logins = change.ends_revoked_logins;
  settled_generation_ = generation;
  Advance(record);
  return record;
}

Status SettingsKeeper::Replace(std::string_view text) {
  if (!IsChanging() || !change_) return NotOnLeader();
  OpenChange& change = *change_;
  const SettingsRecord record = HF_TRY(ParseSettings(text));
  if (!record.is_whole)
    return MakeError(ErrorCode::kInvalidArgument, "the shared settings are incomplete");
  HF_TRY_STATUS(CheckUsers(record, core_.users()));
  PutInForce(record);
  change.replaces_all = change.ends_revoked_logins = true;
  return {};
}

Status SettingsKeeper::CheckUser(std::string_view name) {
  if (!IsChanging()) return {};
  const auto shared = state_.users.find(std::string(name));
  if (shared == state_.users.end()) return {};
  SettingsRecord one_user;
  one_user.users.insert(*shared);
  const Status usable = CheckUsers(one_user, core_.users());
  if (usable) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("The leader cannot change this user, because {}. Load the missing "
                               "module there, or begin the user's rules with 'reset'.",
                               usable.error().message));
}

Status SettingsKeeper::RaiseLevel(uint32_t level) {
  if (!IsChanging() || !change_) return NotOnLeader();
  HF_CHECK(level <= commands::kNewestLevel);
  change_->level = std::max(change_->level, level);
  return {};
}

void SettingsKeeper::EndRevokedLogins() {
  if (IsChanging() && change_) change_->ends_revoked_logins = true;
}

}  // namespace holdfast
