#include "server/cluster/cli/import_verbs.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "aof/check/time_text.h"
#include "engine/commands/cluster_node.h"
#include "engine/support/parse_text.h"
#include "server/cluster/cli/import_follower.h"
#include "server/cluster/cli/node_versions.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/import/file_sources.h"
#include "server/cluster/import/snapshot_router.h"
#include "server/cluster/node/initial_group.h"
#include "server/cluster/shard/message_text.h"
#include "server/net/tls_dialer.h"

namespace holdfast::cluster {
namespace {

constexpr std::chrono::milliseconds kImportPollPause{200};

struct ImportJob {
  const ClusterCommand& command;
  const config::Config& config;
  const ScratchSpace& scratch;
  ImportProgress& progress;
  ImportTarget& target;
};

using ImportAttempt = std::function<Status(const ImportHeartbeat&)>;

std::string ImportScopeText(const ImportTarget& target) {
  if (target.chosen().none()) return "the cluster";
  return "the slots " + commands::FormatSlotRanges(target.chosen());
}

Status CheckTargetIsEmpty(const ImportJob& job, const TargetContents& contents) {
  const bool is_whole = job.target.chosen().none();
  if (job.command.replaces_keys || (contents.keys == 0 && (contents.libraries == 0 || !is_whole)))
    return {};
  const std::string finding =
      is_whole
          ? fmt::format("the cluster is not empty: it has {} keys and {} libraries of functions",
                        contents.keys, contents.libraries)
          : fmt::format("{} are not empty: they have {} keys", ImportScopeText(job.target),
                        contents.keys);
  return MakeError(ErrorCode::kInvalidArgument, finding + "; --replace deletes them");
}

// Returns the number of databases. It changes nothing.
Result<uint32_t> CheckImportTarget(const ImportJob& job) {
  const std::string slots = commands::FormatSlotRanges(job.target.chosen());
  HF_TRY_STATUS(slots.empty() ? job.target.Step("begin", "1")
                              : job.target.Step("check-slots", slots));
  const TargetContents contents = HF_TRY(job.target.Count());
  HF_TRY_STATUS(CheckTargetIsEmpty(job, contents));
  if (job.command.replaces_keys) {
    PrintLines(fmt::format("The import replaces about {} keys of {}.", contents.keys,
                           ImportScopeText(job.target)));
  }
  return contents.databases;
}

Status RepeatImportAttempts(const ImportJob& job, const ImportAttempt& attempt) {
  constexpr std::chrono::milliseconds kLongestPause{30'000};
  const ImportHeartbeat heartbeat(job.target.groups(), job.target.owner(), job.progress);
  for (std::chrono::milliseconds pause = kImportPollPause;;) {
    Status done = attempt(heartbeat);
    if (done || done.error().code != ErrorCode::kUnavailable) return done;
    job.progress.Announce(fmt::format("The import starts over: {}.", done.error().message));
    // Each attempt costs a live source a snapshot.
    const bool has_followed = job.target.phase() == commands::ImportPhase::kFollowing;
    pause = has_followed ? kImportPollPause : std::min(2 * pause, kLongestPause);
    std::this_thread::sleep_for(pause);
  }
}

// Clients may have written since the first check, so the cluster is checked again once it is
// closed.
Status CloseAndImport(const ImportJob& job, const ImportAttempt& attempt) {
  if (job.command.dry_run) {
    const bool is_empty = !job.command.replaces_keys && job.target.chosen().none();
    PrintLines(fmt::format("{}This was a dry run, and nothing was changed.",
                           is_empty ? "The cluster is empty. " : ""));
    return {};
  }
  const std::string slots = commands::FormatSlotRanges(job.target.chosen());
  const std::string closed = slots.empty() ? "no keys" : "no keys of the slots " + slots;
  HF_TRY_STATUS(slots.empty() ? job.target.Step("begin") : job.target.Step("begin-slots", slots));
  const TargetContents contents = HF_TRY(job.target.Count());
  if (Status empty = CheckTargetIsEmpty(job, contents); !empty) {
    HF_TRY_STATUS(job.target.Step("end"));
    return empty;
  }
  job.progress.Announce("The import has begun, and the cluster serves " + closed +
                        " until it ends.");
  Status done = RepeatImportAttempts(job, attempt);
  if (done) return {};
  HF_TRY_STATUS(job.target.CheckOwnership());
  done.error().message += fmt::format(
      ". The cluster serves {} until 'holdfast-server cluster import --abort' has emptied {}",
      closed, slots.empty() ? "it" : "them");
  return done;
}

// Returns the number of keys.
Result<uint64_t> RouteFiles(const ImportJob& job, const std::vector<FileSource>& sources,
                            const ImportOutput& output) {
  SourceLibraries libraries;
  SnapshotRouter router(output, job.scratch, job.progress, libraries, sources.size() > 1);
  for (const FileSource& source : sources) {
    const uint64_t before = router.keys();
    HF_TRY_STATUS(router.ReadFile(source));
    if (!output.send)
      PrintLines(fmt::format("{} has {} keys.", source.path, router.keys() - before));
  }
  // This shows if the file of a master is missing.
  if (!output.send)
    PrintLines(fmt::format("The keys are in {} of {} slots.", router.slots().count(),
                           output.shards.count() * commands::kSlotsPerShard));
  if (job.target.chosen().any()) return router.keys();
  const std::vector<std::string> codes = HF_TRY(libraries.Merge());
  if (output.send) HF_TRY_STATUS(job.target.SetLibraries(codes));
  return router.keys();
}

// The request may run twice, so it is repeated after a change of the leader.
Status RestoreSettings(const ImportJob& job, SettingsRecord settings) {
  RemoteGroups groups = job.target.groups();
  settings.mark = {};
  if (groups.has_several()) settings.parameters["cluster-cross-slot"] = "refuse";
  while (true) {
    const RemoteLeader root = HF_TRY(groups.FindLeader(groups.root_name()));
    HF_TRY_STATUS(job.progress.Check());
    const Result<std::string> reply =
        groups.contact().At(root.address).Ask({"CLUSTER", "APPLY", FormatSettings(settings)});
    if (reply) {
      job.progress.Announce("The cluster has the users and shared parameters of the backup.");
      return {};
    }
    const std::string& reason = reply.error().message;
    if (reason.starts_with("ERR ") && reason != commands::kNotLeaderReply)
      return MakeError(ErrorCode::kInvalidArgument, "the settings were refused: " + reason);
    job.progress.SetObstacle("the root", reason);
    std::this_thread::sleep_for(kImportPollPause);
  }
}

// The files are read once before the cluster is closed, so a damaged one changes nothing.
Status ImportFiles(const ImportJob& job) {
  const uint32_t databases = HF_TRY(CheckImportTarget(job));
  const bool skips = job.config.Bool("skip-unsupported-types");
  FileSources files(job.scratch, skips ? SkippedCommands::Report(PrintLines) : nullptr);
  HF_TRY_STATUS(files.Find(job.command.sources, job.target.shards(), job.command.accept_loss));
  const std::vector<FileSource>& sources = files.all();
  for (const StoredBackup& backup : files.backups())
    PrintLines(
        fmt::format("{} was written at {}.", backup.path, aof::ExactTimeText(backup.time_ms)));
  const Result<SettingsRecord> settings = files.ReadSettings();
  if (job.command.with_settings && !settings) return std::unexpected(settings.error());
  if (!job.command.with_settings && settings && job.target.chosen().none())
    PrintLines(
        "The cluster keeps its users and parameters. --with-settings restores the backup's.");
  HF_TRY(RouteFiles(
      job, sources,
      {.databases = databases, .shards = job.target.shards(), .skips_unsupported_types = skips}));
  return CloseAndImport(job, [&](const ImportHeartbeat&) -> Status {
    ImportOutput output = HF_TRY(job.target.StartOver());
    output.skips_unsupported_types = skips;
    const uint64_t keys = HF_TRY(RouteFiles(job, sources, output));
    HF_TRY_STATUS(job.target.FlushAndCheck(keys));
    if (job.command.with_settings) HF_TRY_STATUS(RestoreSettings(job, *settings));
    HF_TRY_STATUS(job.target.Step("complete"));
    PrintLines(fmt::format(
        "All {} keys have arrived. Run 'holdfast-server cluster import --finish' to serve them.",
        keys));
    return {};
  });
}

// A wrong address is not repeated in the error, because it may contain a password.
Result<commands::Endpoint> ParseRedisUrl(std::string_view url) {
  const bool has_scheme = url.starts_with("redis://") || url.starts_with("rediss://");
  if (has_scheme && !url.contains('@')) {
    if (const auto address = ParsePeerAddress(url.substr(url.find("://") + 3)))
      return commands::Endpoint{address->host, address->peer_port};
  }
  return MakeError(ErrorCode::kInvalidArgument,
                   "a live source must be redis://HOST:PORT or rediss://HOST:PORT, without a "
                   "database or a login; set "
                   "HOLDFAST_SOURCE_PASSWORD for a password, and --masteruser for a user");
}

Status DescribeMasters(const std::vector<RedisMaster>& masters, uint32_t databases) {
  for (const RedisMaster& master : masters) {
    const std::string name = master.node.endpoint.Text();
    PrintLines(fmt::format("The master {} has {} slots, and uses {} of memory.", name,
                           master.node.slots.count(),
                           FindInfoField(master.info, "used_memory_human")));
    // The databases are listed in ascending order.
    const size_t end = master.info.rfind(":keys=");
    const size_t last = master.info.rfind("\ndb", end);
    if (end == std::string::npos || last == std::string::npos) continue;
    const std::string digits = master.info.substr(last + 3, end - last - 3);
    if (ParseNumber<uint32_t>(digits).value_or(0) < databases) continue;
    return MakeError(
        ErrorCode::kUnsupported,
        fmt::format("{} has keys in database {}, so raise 'databases' on all nodes", name, digits));
  }
  return {};
}

Result<std::vector<RedisMaster>> FindMastersAtFirst(RedisSurvey& survey, bool uses_tls) {
  Result<std::vector<RedisMaster>> masters = survey.Take();
  if (masters || masters.error().code != ErrorCode::kUnavailable) return masters;
  masters.error().message +=
      uses_tls ? ". Redis may need a tls-client-cert-file" : ". A port with TLS needs rediss://";
  masters.error().message +=
      ", and each master of a Redis Cluster must be reachable at the address in CLUSTER NODES";
  return masters;
}

Result<std::vector<RedisMaster>> AwaitMasters(RedisSurvey& survey, ImportProgress& progress) {
  while (true) {
    HF_TRY_STATUS(progress.Check());
    Result<std::vector<RedisMaster>> masters = survey.Take();
    progress.SetObstacle("the source", masters ? "" : masters.error().message);
    if (masters) return masters;
    std::this_thread::sleep_for(kImportPollPause);
  }
}

Status ImportRedis(const ImportJob& job) {
  if (job.command.sources.size() > 1) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "a live source must be the only source; name one node of a Redis Cluster, "
                     "or import the RDB files of separate servers");
  }
  if (job.target.chosen().any() || job.command.with_settings) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "--slots, --group and --with-settings do not work with a live source");
  }
  if (job.config.Bool("skip-unsupported-types")) {
    PrintLines(
        "An import from a live source skips no keys. If the source has unsupported types, "
        "import its RDB files instead.");
  }
  const std::string& url = job.command.sources.front();
  const commands::Endpoint first = HF_TRY(ParseRedisUrl(url));
  server::TlsDialer dialer(job.config);
  const char* password = std::getenv("HOLDFAST_SOURCE_PASSWORD");
  const RedisAccess access{
      .dialer = &dialer,
      .tls = url.starts_with("rediss"),
      .user = job.config.Text("masteruser"),
      .password = password != nullptr ? password : job.config.Text("masterauth"),
      .timeout = std::chrono::seconds(job.config.Integer("repl-timeout")),
      .login_advice = "; set HOLDFAST_SOURCE_PASSWORD, and --masteruser for a user"};
  RedisSurvey survey(access, first);
  const std::vector<RedisMaster> masters = HF_TRY(FindMastersAtFirst(survey, access.tls));
  const uint32_t databases = HF_TRY(CheckImportTarget(job));
  HF_TRY_STATUS(DescribeMasters(masters, databases));
  if (const auto probe = job.scratch.CreateFile(); !probe)
    return job.scratch.Explain(probe.error());
  const auto spool_limit = static_cast<uint64_t>(job.config.Integer("repl-spool-limit"));
  return CloseAndImport(job, [&](const ImportHeartbeat& heartbeat) -> Status {
    const std::vector<RedisMaster> layout = HF_TRY(AwaitMasters(survey, job.progress));
    Status done =
        ImportFollower(
            {job.target, job.progress, heartbeat, survey, access, job.scratch, spool_limit}, layout)
            .Run();
    if (done) PrintLines("The import is finished.");
    if (done || done.error().code == ErrorCode::kUnavailable ||
        done.error().code == ErrorCode::kDenied || layout.front().node.id.empty())
      return done;
    // A resharding can show itself as a misplaced key before a survey has seen it.
    const Result<std::vector<RedisMaster>> now = survey.Take();
    if (now ? HaveSameLayout(layout, *now) : now.error().code != ErrorCode::kBusy) return done;
    return MakeError(ErrorCode::kUnavailable, "the source has changed its masters or slots");
  });
}

// A group that is down adopts the map when it returns.
Status AwaitOpenGroups(RemoteGroups& groups) {
  for (WaitNotice notice;;) {
    const std::string progress = HF_TRY(groups.AskRoot({"settled"}, RemoteGroups::kLeaderPatience));
    if (progress == "yes") return {};
    notice.Note(progress);
    std::this_thread::sleep_for(kImportPollPause);
  }
}

Status FinishImport(RemoteGroups& groups, bool accepts_loss) {
  const std::string text = HF_TRY(groups.AskRoot({"map"}, RemoteGroups::kLeaderPatience));
  commands::MapImport open;
  if (!text.empty()) open = HF_TRY(commands::ParseSlotMap(text)).import;
  if (open.phase == commands::ImportPhase::kNone)
    return MakeError(ErrorCode::kNotFound, "no import is open");
  if (!open.is_open()) {
    PrintLines("No import is open. The last one was finished earlier.");
    return {};
  }
  HF_TRY(groups.AskRoot({"import", "finish", MessageId(open.owner), "0", accepts_loss ? "1" : "0"},
                        RemoteGroups::kNoLimit));
  HF_TRY_STATUS(AwaitOpenGroups(groups));
  PrintLines("The import is finished, and the cluster serves its keys.");
  return {};
}

Status AbortImport(RemoteGroups& groups, ImportTarget& target) {
  HF_TRY_STATUS(target.Step("abort"));
  if (target.phase() != commands::ImportPhase::kAborting) {
    PrintLines("No import is open now, and no keys were deleted.");
    return {};
  }
  HF_TRY_STATUS(target.Clear());
  HF_TRY_STATUS(target.Step("end"));
  HF_TRY_STATUS(AwaitOpenGroups(groups));
  PrintLines(
      target.chosen().none()
          ? "The import is aborted. The cluster is empty, and accepts writes."
          : fmt::format("The import is aborted, and {} are empty.", ImportScopeText(target)));
  // The map does not record the option, and only an import of the whole cluster can have it.
  if (target.chosen().none()) {
    PrintLines(
        "If the import was run with --with-settings, the backup's users, passwords and shared\n"
        "parameters stay in force. To return to those of a configuration file, run\n"
        "'holdfast-server cluster apply' with that file.");
  }
  return {};
}

// The result is empty if the import fills the whole cluster.
Result<commands::ShardSet> ChooseImportedShards(const ClusterCommand& command,
                                                RemoteGroups& groups) {
  if (command.slots.empty() && command.group.empty()) return commands::ShardSet();
  if (groups.map()) HF_TRY_STATUS(groups.RenewMap());
  HF_TRY_STATUS(RequireUpgradedNodes(groups, "an import into chosen slots"));
  if (command.group.empty()) return commands::ParseSlotRanges(command.slots);
  if (groups.map() && groups.map()->ShardsOf(command.group).any())
    return groups.map()->ShardsOf(command.group);
  return MakeError(
      ErrorCode::kNotFound,
      fmt::format("the cluster has no group {} that owns slots; name them with --slots",
                  command.group));
}

}  // namespace

Status RunImport(const ClusterCommand& command, const StoreParts& parts) {
  RemoteGroups groups = HF_TRY(RemoteGroups::For(command, *parts.config));
  if (command.finishes) return FinishImport(groups, command.accept_loss);
  ImportProgress progress(PrintLines);
  const commands::ShardSet chosen = HF_TRY(ChooseImportedShards(command, groups));
  ImportTarget target(groups, progress, parts.random->NextRandom() | 1, chosen);
  if (command.aborts) return AbortImport(groups, target);
  const ScratchSpace scratch{
      parts.file_system, parts.random,
      command.directory.empty() ? parts.config->Text("dir") : command.directory};
  const ImportJob job{command, *parts.config, scratch, progress, target};
  const auto is_url = [](std::string_view source) { return source.contains("://"); };
  return std::ranges::any_of(command.sources, is_url) ? ImportRedis(job) : ImportFiles(job);
}

}  // namespace holdfast::cluster
