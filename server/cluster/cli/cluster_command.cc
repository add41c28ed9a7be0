#include "server/cluster/cli/cluster_command.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <system_error>
#include <utility>

#include "engine/commands/slot_map.h"
#include "engine/support/parse_text.h"
#include "holdfast/logger.h"
#include "server/cluster/cli/cluster_help.h"
#include "server/cluster/cli/directory_verbs.h"
#include "server/cluster/cli/group_verbs.h"
#include "server/cluster/cli/import_verbs.h"
#include "server/cluster/cli/node_verbs.h"
#include "server/cluster/cli/settings_verbs.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/node/node_setup.h"

namespace holdfast::cluster {
namespace {

constexpr char kClusterUsage[] =
    R"(Usage: holdfast-server cluster VERB [operands] [conf file] [--name value]...
The file and the options are those with which the node runs.

Verbs that prepare files need the node to be stopped.
  certificates DIR NAME...  Writes an authority and a certificate for each NAME to DIR.
  init                      Makes the data directory the first node of a new cluster.
                            The data of a standalone server is kept.
  join HOST:PORT            Makes an empty data directory a node that joins the cluster
                            when it starts. PORT is the cluster-port of any member.
                            It replaces a member with the node's name and address.
    --wait SECONDS          Keeps trying for this long while HOST is unreachable.
    --if-empty              Succeeds without a change if the directory is a node's.
  replace OLD_ID HOST:PORT  Makes an empty data directory a node that joins the cluster
                            at that cluster-port, and then removes the member OLD_ID.
    --wait SECONDS          Keeps trying for this long while HOST is unreachable.
    --if-empty              Succeeds without a change if the directory is a node's.
  recover --force-single    Makes the node the only member of a new cluster, after a
                            majority was lost for good. Acknowledged writes may be lost.
  add-group NAME HOST:PORT  Makes an empty data directory the first node of a new group
                            of the cluster at that cluster-port. It has no slots yet.
    --replacement           Makes an empty group in place of the lost group NAME.

Verbs for a running cluster talk to the configured node, or with --node HOST:PORT to
the node at that cluster-port. They need the three cluster-tls-* parameters.
  status                    Shows the leader, the members and their progress, and the
                            groups, slots and moves of a sharded cluster. Fails if
                            the cluster lacks a change of the node's requirepass
                            or users.
  leave                     Removes the node from its cluster.
  remove ID                 Removes the member ID.
  transfer [ID]             Makes the member ID, or any other voter, the leader.
  upgrade [--from ID]       Raises the cluster to level 2 for good. Its nodes then share
                            their users and main parameters. If those differ, --from
                            chooses the member whose settings the cluster takes.
  apply                     Gives the cluster the users and shared parameters of this
                            configuration. It needs no password, so it ends a lockout.
    --allow-no-password     Does so even if clients then no longer have to log in.
    --dry-run               Only shows what would change.
  backup DIR                Collects a backup of all groups in DIR on this machine. If
                            the cluster is not sharded, the node writes DIR itself.
    --stale                 Makes the node write its own data to DIR on its machine,
                            even without a leader, although that data may be old.

Verbs that change a sharded cluster talk to a node of any group, which is the configured
one or that of --node HOST:PORT. They need the three cluster-tls-* parameters.
  rebalance                 Spreads the slots over the groups by their weights.
    --weight NAME=N         Sets a group's weight, from 0 to 1000. It can be repeated.
    --force                 Accepts a plan that seems not to fit.
    --wait                  Shows the progress until the moves have ended.
    --dry-run               Only shows what would change.
  drain NAME                Moves all slots away from the group NAME.
    --force                 Accepts a plan that seems not to fit.
    --wait                  Shows the progress until the moves have ended.
    --dry-run               Only shows what would change.
  move SLOTS NAME           Moves slots, such as 0-63,1024-2047, to the group NAME.
    --force                 Accepts a plan that seems not to fit.
    --wait                  Shows the progress until the moves have ended.
    --dry-run               Only shows what would change.
  cancel                    Ends all moves, and leaves each slot where it is now.
    --wait                  Shows the progress until the moves have ended.
    --dry-run               Only shows what would change.
  remove-group NAME         Removes a group that has no slots.
    --accept-loss           Removes a lost group, and gives its slots to the others.
    --for-import            Does the same, but keeps those slots closed for an import.
    --dry-run               Only shows what would change.
  replace-group NAME        Admits a recovered, restored or empty group with that name.
    --at HOST:PORT          Names a node of that group, if its addresses are new.
    --accept-loss           Admits it even if it lacks the data of some of its slots.
    --for-import            Does the same, but keeps those slots closed for an import.
    --settings-from NAME    Gives all groups the users, parameters and functions of the
                            group NAME, if those of a replaced root differ.
    --dry-run               Only shows what would change.

This verb fills a cluster or some slots, which serve no keys until the import is finished.
  import SOURCE...          Imports backups and RDB or AOF files, or one live Redis at
                            redis://HOST:PORT or, with TLS, rediss://HOST:PORT. That can
                            be any node of a Redis Cluster. It logs in with masteruser,
                            and with masterauth or HOLDFAST_SOURCE_PASSWORD.
    --slots SLOTS           Fills only these slots. The others are served meanwhile.
    --group NAME            Fills only the slots that this group owns now.
    --replace               First deletes the keys that are there.
    --with-settings         Also restores the users and shared parameters of a backup.
    --dry-run               Only checks the sources and the cluster.
    --accept-loss           Accepts a sharded backup with missing or mixed parts.
    --temp-dir DIR          Keeps temporary files there, and not in the data directory.
  import --finish           Waits until all data has arrived, and opens the cluster.
    --accept-loss           Opens it at once, without the newest writes of a live source.
  import --abort            Deletes what was imported, and opens the empty slots.

An ID has 40 hexadecimal digits, as 'status' shows them. The first 16 are enough.
The exit status is 0 on success and 1 otherwise.
)";

// A node that has just been stopped may still hold its directory for a moment.
constexpr std::chrono::milliseconds kVerbLockPatience{2000};

struct VerbSyntax {
  std::string_view name;
  Verb verb;
  std::string_view operands;
  size_t least_operands = 0;
  bool talks_to_node = false;
};

constexpr std::array<VerbSyntax, 20> kVerbs = {{
    {"certificates", Verb::kCertificates, "DIR NAME...", 2},
    {"init", Verb::kInit, ""},
    {"join", Verb::kJoin, "HOST:PORT", 1},
    {"replace", Verb::kReplace, "OLD_ID HOST:PORT", 2},
    {"recover", Verb::kRecover, ""},
    {"status", Verb::kStatus, "", 0, true},
    {"leave", Verb::kLeave, "", 0, true},
    {"remove", Verb::kRemove, "ID", 1, true},
    {"transfer", Verb::kTransfer, "", 0, true},
    {"upgrade", Verb::kUpgrade, "", 0, true},
    {"apply", Verb::kApply, "", 0, true},
    {"backup", Verb::kBackup, "DIR", 1, true},
    {"add-group", Verb::kAddGroup, "NAME HOST:PORT", 2},
    {"rebalance", Verb::kRebalance, "", 0, true},
    {"drain", Verb::kDrain, "NAME", 1, true},
    {"move", Verb::kMove, "SLOTS NAME", 2, true},
    {"cancel", Verb::kCancel, "", 0, true},
    {"remove-group", Verb::kRemoveGroup, "NAME", 1, true},
    {"replace-group", Verb::kReplaceGroup, "NAME", 1, true},
    {"import", Verb::kImport, "SOURCE...", 0, true},
}};

std::unexpected<Error> UsageError(std::string_view problem) {
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{}; see 'holdfast-server cluster --help'", problem));
}

Result<NodeId> ParseIdOperand(std::string_view text) {
  if (const std::optional<NodeId> id = ReadNodeId(text)) return *id;
  return UsageError(
      fmt::format("'{}' is not the id of a node. Give its first 16 digits, or all 40", text));
}

// The ID of `transfer` is optional, so its first word may also be the configuration file.
bool BeginsWithId(std::span<const std::string_view> words) {
  if (words.empty()) return false;
  if (words.size() > 1 || ReadNodeId(words[0])) return true;
  std::error_code ignored;
  return words[0].find_first_of("./") == std::string_view::npos &&
         !std::filesystem::exists(words[0], ignored);
}

Result<std::string> ParseGroupOperand(std::string_view text) {
  if (commands::IsValidGroupName(text)) return std::string(text);
  return UsageError(
      fmt::format("'{}' is not the name of a group, which has up to {} letters, digits and the "
                  "characters '.-_'",
                  text, commands::kMostGroupNameBytes));
}

Status ReadGroupOperands(std::span<const std::string_view> words, ClusterCommand& command) {
  if (command.verb == Verb::kMove) {
    const auto shards = commands::ParseSlotRanges(words[0]);
    if (!shards) return UsageError(shards.error().message);
    command.slots = words[0];
    command.group = HF_TRY(ParseGroupOperand(words[1]));
  } else if (command.verb == Verb::kAddGroup || command.verb == Verb::kDrain ||
             command.verb == Verb::kRemoveGroup || command.verb == Verb::kReplaceGroup) {
    command.group = HF_TRY(ParseGroupOperand(words[0]));
  }
  if (command.verb == Verb::kAddGroup) command.address = HF_TRY(ParsePeerAddress(words[1]));
  return {};
}

// The last word is the configuration file, unless it is the only one or looks like a source.
Result<size_t> ReadImportSources(std::span<const std::string_view> words, ClusterCommand& command) {
  if (command.finishes || command.aborts) return 0;
  if (words.empty()) return UsageError("'import' needs SOURCE..., --finish or --abort");
  std::error_code ignored;
  const bool ends_with_source = words.size() == 1 || words.back().contains("://") ||
                                words.back().ends_with(".rdb") || words.back().ends_with(".aof") ||
                                std::filesystem::is_directory(words.back(), ignored);
  command.sources.assign(words.begin(), words.end() - (ends_with_source ? 0 : 1));
  return command.sources.size();
}

// Removes the operands from the front of `rest`.
Status TakeOperands(const VerbSyntax& syntax, std::vector<std::string_view>& rest,
                    ClusterCommand& command) {
  const auto options = std::ranges::find_if(rest, [](auto word) { return word.starts_with('-'); });
  const std::span<const std::string_view> words(rest.begin(), options);
  size_t taken = syntax.least_operands;
  if (words.size() < taken)
    return UsageError(fmt::format("'{}' needs {}", syntax.name, syntax.operands));
  if (syntax.verb == Verb::kCertificates) {
    if (options != rest.end()) return UsageError("'certificates' takes no options");
    command.directory = words[0];
    command.names.assign(words.begin() + 1, words.end());
    taken = words.size();
  }
  if (syntax.verb == Verb::kBackup) command.directory = words[0];
  if (syntax.verb == Verb::kImport) taken = HF_TRY(ReadImportSources(words, command));
  if (syntax.verb == Verb::kTransfer && BeginsWithId(words)) taken = 1;
  const bool has_id = syntax.verb == Verb::kReplace || syntax.verb == Verb::kRemove ||
                      syntax.verb == Verb::kTransfer;
  if (has_id && taken > 0) command.id = HF_TRY(ParseIdOperand(words[0]));
  if (syntax.verb == Verb::kJoin || syntax.verb == Verb::kReplace)
    command.address = HF_TRY(ParsePeerAddress(words[taken - 1]));
  HF_TRY_STATUS(ReadGroupOperands(words, command));
  if (words.size() > taken + 1)
    return UsageError(
        fmt::format("too many operands for '{}', at '{}'", syntax.name, words[taken]));
  rest.erase(rest.begin(), rest.begin() + static_cast<std::ptrdiff_t>(taken));
  return {};
}

// Removes the option `name` and its value, which `form` describes, and returns that value.
Result<std::optional<std::string_view>> TakeOptionValue(std::vector<std::string_view>& rest,
                                                        std::string_view name,
                                                        std::string_view form) {
  const auto option = std::ranges::find_if(
      rest, [name](std::string_view word) { return word.substr(0, word.find('=')) == name; });
  if (option == rest.end()) return std::nullopt;
  const bool is_joined = option->size() > name.size();
  if (!is_joined && option + 1 == rest.end())
    return UsageError(fmt::format("{} needs {}", name, form));
  const std::string_view value = is_joined ? option->substr(name.size() + 1) : option[1];
  rest.erase(option, option + (is_joined ? 1 : 2));
  return value;
}

Result<std::string> ParseWeightOption(std::string_view text) {
  const size_t equals = text.find('=');
  const std::string_view digits = equals == text.npos ? "" : text.substr(equals + 1);
  uint32_t weight = 0;
  if (!ParseNumberInto(digits, weight) || weight > commands::kMostGroupWeight) {
    return UsageError(fmt::format("--weight needs NAME=N with N from 0 to {}, but has '{}'",
                                  commands::kMostGroupWeight, text));
  }
  HF_TRY(ParseGroupOperand(text.substr(0, equals)));
  return std::string(text);
}

Status TakeGroupOptions(std::vector<std::string_view>& rest, ClusterCommand& command) {
  const Verb verb = command.verb;
  const bool places = verb == Verb::kRebalance || verb == Verb::kDrain || verb == Verb::kMove ||
                      verb == Verb::kCancel;
  if (places && verb != Verb::kCancel) command.ignores_room = std::erase(rest, "--force") != 0;
  if (verb == Verb::kApply) command.dry_run = std::erase(rest, "--dry-run") != 0;
  if (places) command.waits_for_moves = std::erase(rest, "--wait") != 0;
  if (places || verb == Verb::kRemoveGroup || verb == Verb::kReplaceGroup)
    command.dry_run = std::erase(rest, "--dry-run") != 0;
  if (verb == Verb::kAddGroup) command.is_replacement = std::erase(rest, "--replacement") != 0;
  if (verb == Verb::kRemoveGroup || verb == Verb::kReplaceGroup) {
    command.accept_loss = std::erase(rest, "--accept-loss") != 0;
    command.for_import = std::erase(rest, "--for-import") != 0;
  }
  if (verb == Verb::kReplaceGroup) {
    if (const auto address = HF_TRY(TakeOptionValue(rest, "--at", "HOST:PORT")))
      command.group_address = HF_TRY(ParsePeerAddress(*address));
    if (const auto name = HF_TRY(TakeOptionValue(rest, "--settings-from", "NAME")))
      command.settings_from = HF_TRY(ParseGroupOperand(*name));
  }
  while (verb == Verb::kRebalance) {
    const auto weight = HF_TRY(TakeOptionValue(rest, "--weight", "NAME=N"));
    if (!weight) break;
    command.weights.push_back(HF_TRY(ParseWeightOption(*weight)));
  }
  return {};
}

Status TakeImportOptions(std::vector<std::string_view>& rest, ClusterCommand& command) {
  command.finishes = std::erase(rest, "--finish") != 0;
  command.aborts = std::erase(rest, "--abort") != 0;
  command.directory = HF_TRY(TakeOptionValue(rest, "--temp-dir", "DIR")).value_or("");
  command.dry_run = std::erase(rest, "--dry-run") != 0;
  command.accept_loss = std::erase(rest, "--accept-loss") != 0;
  if ((command.finishes && command.aborts) ||
      ((command.finishes || command.aborts) && command.dry_run))
    return UsageError("'import' takes only one of --finish, --abort and --dry-run");
  command.replaces_keys = std::erase(rest, "--replace") != 0;
  command.with_settings = std::erase(rest, "--with-settings") != 0;
  if (const auto name = HF_TRY(TakeOptionValue(rest, "--group", "NAME")))
    command.group = HF_TRY(ParseGroupOperand(*name));
  if (const auto slots = HF_TRY(TakeOptionValue(rest, "--slots", "SLOTS"))) {
    if (const auto shards = commands::ParseSlotRanges(*slots); !shards)
      return UsageError(shards.error().message);
    command.slots = *slots;
  }
  const bool scopes[] = {!command.slots.empty(), !command.group.empty(), command.with_settings,
                         command.finishes || command.aborts};
  if (std::ranges::count(scopes, true) > 1) {
    return UsageError(
        "'import' takes only one of --slots, --group, --with-settings, --finish and --abort");
  }
  return {};
}

// Removes the options that are not parameters of the configuration.
Status TakeOwnOptions(const VerbSyntax& syntax, std::vector<std::string_view>& rest,
                      ClusterCommand& command) {
  if (syntax.verb == Verb::kRecover && std::erase(rest, "--force-single") == 0) {
    return UsageError(
        "'recover' can lose acknowledged writes and separates the node from all other members for "
        "good, so it needs --force-single");
  }
  if (syntax.verb == Verb::kBackup) command.stale = std::erase(rest, "--stale") != 0;
  if (syntax.verb == Verb::kApply)
    command.allow_no_password = std::erase(rest, "--allow-no-password") != 0;
  if (syntax.verb == Verb::kJoin || syntax.verb == Verb::kReplace) {
    command.if_empty = std::erase(rest, "--if-empty") != 0;
    if (const auto text = HF_TRY(TakeOptionValue(rest, "--wait", "SECONDS"))) {
      uint32_t seconds = 0;
      if (!ParseNumberInto(*text, seconds))
        return UsageError(fmt::format("'{}' is not a number of seconds", *text));
      command.wait = std::chrono::seconds(seconds);
    }
  }
  if (syntax.verb == Verb::kUpgrade) {
    if (const auto id = HF_TRY(TakeOptionValue(rest, "--from", "ID")))
      command.id = HF_TRY(ParseIdOperand(*id));
  }
  HF_TRY_STATUS(TakeGroupOptions(rest, command));
  if (syntax.verb == Verb::kImport) HF_TRY_STATUS(TakeImportOptions(rest, command));
  const auto node = HF_TRY(TakeOptionValue(rest, "--node", "HOST:PORT"));
  if (!node) return {};
  if (!syntax.talks_to_node) return UsageError(fmt::format("'{}' takes no --node", syntax.name));
  command.address = HF_TRY(ParsePeerAddress(*node));
  return {};
}

// The store that `init` opens reports much that does not matter here.
class WarningPrinter final : public Logger {
 public:
  void Write(LogLevel level, std::string_view line) override {
    if (level == LogLevel::kWarning) fmt::print(stderr, "{}\n", ForTerminal(line));
  }
};

Status RunVerb(const ClusterCommand& command, const StoreParts& parts) {
  switch (command.verb) {
    case Verb::kHelp:
      fmt::print("{}", ComposeClusterHelp(command.help_topic, kClusterUsage));
      return {};
    case Verb::kCertificates:
      return RunCertificates(command, parts);
    case Verb::kInit:
      return RunInit(parts);
    case Verb::kJoin:
    case Verb::kReplace:
      return RunJoin(command, parts);
    case Verb::kRecover:
      return RunRecover(parts);
    case Verb::kStatus:
      return RunStatus(command, *parts.config);
    case Verb::kLeave:
    case Verb::kRemove:
      return RunRemove(command, *parts.config);
    case Verb::kTransfer:
      return RunTransfer(command, *parts.config);
    case Verb::kUpgrade:
      return RunUpgrade(command, *parts.config);
    case Verb::kApply:
      return RunApply(command, parts);
    case Verb::kBackup:
      return RunBackup(command, parts);
    case Verb::kAddGroup:
      return RunAddGroup(command, parts);
    case Verb::kRebalance:
    case Verb::kDrain:
    case Verb::kMove:
    case Verb::kCancel:
      return RunPlacementVerb(command, *parts.config);
    case Verb::kRemoveGroup:
      return RunRemoveGroup(command, *parts.config);
    case Verb::kReplaceGroup:
      return RunReplaceGroup(command, *parts.config);
    case Verb::kImport:
      return RunImport(command, parts);
  }
  std::unreachable();
}

}  // namespace

Result<ClusterCommand> ParseClusterCommand(std::span<const std::string_view> arguments) {
  if (arguments.empty())
    return UsageError("a verb is missing (to read a file named 'cluster', write ./cluster)");
  const auto asks_for_help = [](std::string_view word) { return word == "--help" || word == "-h"; };
  if (arguments[0] == "help") return ClusterCommand{.help_topic = std::string(arguments.back())};
  if (std::ranges::any_of(arguments, asks_for_help))
    return ClusterCommand{.help_topic = std::string(arguments[0])};
  const auto* syntax = std::ranges::find(kVerbs, arguments[0], &VerbSyntax::name);
  if (syntax == kVerbs.end()) {
    return UsageError(fmt::format(
        "'{}' is not a verb (to read a file named 'cluster', write ./cluster)", arguments[0]));
  }
  ClusterCommand command{.verb = syntax->verb};
  std::vector<std::string_view> rest(arguments.begin() + 1, arguments.end());
  HF_TRY_STATUS(TakeOwnOptions(*syntax, rest, command));
  HF_TRY_STATUS(TakeOperands(*syntax, rest, command));
  command.configuration = std::move(rest);
  return command;
}

int RunClusterCommand(const ClusterCommand& command, StoreParts parts) {
  WarningPrinter warnings;
  parts.logger = &warnings;
  parts.lock_patience = kVerbLockPatience;
  try {
    const Status done = RunVerb(command, parts);
    return done ? 0 : ReportFailure(done.error());
  } catch (const std::exception& error) {
    // Asio and std::thread throw if the system has no descriptors, threads or memory left, and fmt
    // throws if it cannot write.
    return ReportFailure({.code = ErrorCode::kIoError, .message = error.what()});
  }
}

int ReportFailure(const Error& error) {
  const std::string line = fmt::format("holdfast-server cluster: {}\n", ForTerminal(error.message));
  static_cast<void>(std::fputs(line.c_str(), stderr));
  return 1;
}

}  // namespace holdfast::cluster
