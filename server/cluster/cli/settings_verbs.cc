#include "server/cluster/cli/settings_verbs.h"

#include <fmt/core.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "engine/acl/user_file.h"
#include "engine/core/configured_users.h"
#include "engine/core/live_settings.h"
#include "engine/store.h"
#include "engine/support/parse_text.h"
#include "server/cluster/cli/remote_cluster.h"
#include "server/cluster/cli/remote_groups.h"
#include "server/cluster/cli/terminal_text.h"

namespace holdfast::cluster {
namespace {

// The rules of users may name the commands of modules, so an empty store loads those first.
Result<SettingsRecord> ReadConfiguredSettings(const StoreParts& parts) {
  config::Config only_modules;
  only_modules.directives().modules = parts.config->directives().modules;
  const std::string nothing[] = {""};
  const std::string no[] = {"no"};
  static_cast<void>(only_modules.SetAtStart("save", nothing));
  static_cast<void>(only_modules.SetAtStart("appendonly", no));
  StoreParts empty = parts;
  empty.config = &only_modules;
  empty.in_memory = true;
  const std::unique_ptr<Store> store = HF_TRY(Store::Open(empty));
  acl::Users& users = store->core().users();
  if (auto read = acl::StartUsers(users, *parts.config, *parts.file_system, parts.logger); !read)
    return MakeError(ErrorCode::kInvalidArgument, std::move(read).error());
  SettingsRecord record = CaptureUsers(users);
  record.parameters = CaptureConfiguredParameters(*parts.config);
  return record;
}

// Users are shown without their rules, which contain the hashes of passwords.
void PrintSettingChanges(SettingsRecord before, const SettingsRecord& after) {
  const auto print = [](const std::string& line) { fmt::print("  {}\n", ForTerminal(line)); };
  for (const auto& [name, value] : after.parameters) {
    if (before.parameters[name] != value)
      print(fmt::format("{} changes from '{}' to '{}'.", name, before.parameters[name], value));
  }
  for (const auto& [name, rules] : after.users) {
    const auto old = before.users.extract(name);
    if (old.empty() || old.mapped() != rules)
      print(fmt::format("The user '{}' is {}.", name, old.empty() ? "added" : "changed"));
  }
  for (const auto& [name, rules] : before.users)
    print(fmt::format("The user '{}' is deleted.", name));
}

// The root decides the settings of all groups.
Result<RemoteCluster> ReachRoot(RemoteGroups& groups) {
  if (groups.contact_group() == groups.root_name()) return groups.contact();
  return groups.contact().At(HF_TRY(groups.FindLeader(groups.root_name())).address);
}

Result<std::string> SettingsOfMember(const RemoteCluster& cluster, NodeId id) {
  const std::vector<ListedNode> members = HF_TRY(cluster.Members());
  HF_TRY(NameOfMember(members, id));
  return cluster.Ask(*FindListed(members, id), {"CLUSTER", "SETTINGS", "CURRENT"});
}

// The leader hears of a restart or a changed setting a moment later, so a refusal is not final.
Status AskToUpgrade(const RemoteCluster& cluster, NodeId source) {
  constexpr std::chrono::seconds kPatience{3};
  constexpr std::chrono::milliseconds kPause{100};
  const std::string record = source != 0 ? HF_TRY(SettingsOfMember(cluster, source)) : "";
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (true) {
    const ListedNode leader = HF_TRY(cluster.FindLeader());
    const auto reply = source != 0 ? cluster.Ask(leader, {"CLUSTER", "UPGRADE", record})
                                   : cluster.Ask(leader, {"CLUSTER", "UPGRADE"});
    if (reply) return {};
    if (reply.error().message.starts_with("ERR unknown subcommand")) {
      return MakeError(ErrorCode::kUnsupported,
                       fmt::format("the member {} supports only level 1: upgrade its program first",
                                   leader.name));
    }
    if (std::chrono::steady_clock::now() >= deadline) return std::unexpected(reply.error());
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace

Status RunUpgrade(const ClusterCommand& command, const config::Config& config) {
  RemoteGroups groups = HF_TRY(RemoteGroups::For(command, config));
  const RemoteCluster cluster = HF_TRY(ReachRoot(groups));
  const ListedNode leader = HF_TRY(cluster.FindLeader());
  const std::string info = HF_TRY(cluster.Ask(leader, {"CLUSTER", "INFO"}));
  if (FindInfoField(info, "cluster_level") == std::to_string(commands::kNewestLevel)) {
    fmt::print("The cluster is at level {} already, and nothing was changed.\n",
               commands::kNewestLevel);
    return {};
  }
  HF_TRY_STATUS(AskToUpgrade(cluster, command.id));
  fmt::print("The cluster is at level {}. Its nodes now share their users and main parameters.\n",
             commands::kNewestLevel);
  return {};
}

Status RunApply(const ClusterCommand& command, const StoreParts& parts) {
  SettingsRecord wanted = HF_TRY(ReadConfiguredSettings(parts));
  RemoteGroups groups = HF_TRY(RemoteGroups::For(command, *parts.config));
  if (groups.has_several()) wanted.parameters["cluster-cross-slot"] = "refuse";
  const RemoteCluster cluster = HF_TRY(ReachRoot(groups));
  const ListedNode leader = HF_TRY(cluster.FindLeader());
  const auto before =
      ParseSettings(cluster.Ask(leader, {"CLUSTER", "SETTINGS", "CURRENT"}).value_or(""));
  // A node that never learned the password writes a configuration without it.
  if (before && before->is_whole && !DefaultLoginRules(*before).empty() &&
      DefaultLoginRules(wanted).empty() && !command.allow_no_password) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "the cluster requires a login, but with this configuration clients could "
                     "connect without a password. Add one, or use --allow-no-password");
  }
  if (!command.dry_run) {
    HF_TRY(cluster.Ask(leader, {"CLUSTER", "APPLY", FormatSettings(wanted)}));
    fmt::print("The cluster now has the users and shared parameters of this configuration.\n");
  }
  if (!before || !before->is_whole) {
    if (!command.dry_run) return {};
    return MakeError(ErrorCode::kUnavailable, "the leader has not shown its settings");
  }
  const std::string changes = NameDifferences(*before, wanted);
  fmt::print("{}: {}\n", command.dry_run ? "Would change" : "Changed",
             changes.empty() ? "nothing" : ForTerminal(changes));
  PrintSettingChanges(*before, wanted);
  if (command.dry_run) fmt::print("This was a dry run, and nothing was changed.\n");
  return {};
}

}  // namespace holdfast::cluster
