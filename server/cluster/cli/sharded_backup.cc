#include "server/cluster/cli/sharded_backup.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <future>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "aof/check/time_text.h"
#include "aof/format/manifest.h"
#include "engine/commands/placement.h"
#include "server/cluster/cli/leader_channel.h"
#include "server/cluster/cli/node_versions.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/files/backup_folder.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/peers/hello_check.h"
#include "server/cluster/shard/message_text.h"

namespace holdfast::cluster {
namespace {

// The hold ends by itself if this process is killed.
constexpr char kHoldSeconds[] = "60";
constexpr std::chrono::seconds kHoldRenewal{2};

struct BackupPart {
  std::string group;
  RemoteLeader leader;
  std::string path;
  commands::ShardSet served;  // The group has served these shards each time that it was asked.
  uint64_t checkpoint_id = 0;
};

// Copies one part on a thread of its own, and returns a line for the operator.
using PartWriter = std::function<Result<std::string>(BackupPart&)>;

Result<commands::SlotMap> HoldMoves(RemoteGroups& groups, RemoteGroups::Patience patience) {
  return commands::ParseSlotMap(HF_TRY(groups.AskRoot({"hold", kHoldSeconds}, patience)));
}

// Waits until the part's node has the held map or a newer one, and returns what it serves.
Result<commands::ShardSet> AskForServedShards(const RemoteGroups& groups, const BackupPart& part,
                                              const commands::SlotMap& held) {
  constexpr std::chrono::milliseconds kMapPollPause{50};
  const RemoteCluster node = groups.contact().At(part.leader.address);
  const auto deadline = std::chrono::steady_clock::now() + RemoteGroups::kLeaderPatience;
  while (std::chrono::steady_clock::now() < deadline) {
    const std::string text = HF_TRY(node.Ask({"CLUSTER", "MAP"}));
    commands::SlotMap map = HF_TRY(commands::ParseSlotMap(text));
    if (map.version >= held.version) {
      return commands::Placement(std::move(map), part.group, part.leader.cluster_id)
          .ShardsIn(keyspace::ShardState::kServed);
    }
    std::this_thread::sleep_for(kMapPollPause);
  }
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("the group {} has not received the root's map", part.group));
}

Status CheckCoverage(const std::vector<BackupPart>& parts) {
  commands::ShardSet covered;
  commands::ShardSet doubled;
  for (const BackupPart& part : parts) {
    doubled |= covered & part.served;
    covered |= part.served;
  }
  const commands::ShardSet wrong = ~covered | doubled;
  if (wrong.none()) return {};
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("the parts do not have the slots {} exactly once",
                               commands::FormatSlotRanges(wrong)));
}

Result<std::vector<BackupPart>> PlanParts(RemoteGroups& groups, const commands::SlotMap& held,
                                          const std::string& directory) {
  std::vector<BackupPart> parts;
  for (const commands::MapGroup& group : held.groups) {
    if (group.name == "." || group.name == "..")
      return MakeError(ErrorCode::kInvalidArgument, "a folder cannot have the name " + group.name);
    Result<RemoteLeader> found = groups.FindLeader(group.name);
    if (!found && &group != &held.root() && held.ShardsOf(group.name).none())
      found.error().message += "; it has no slots, so start it or run 'cluster remove-group'";
    const RemoteLeader leader = HF_TRY(std::move(found));
    if (leader.cluster_id != group.cluster_id) {
      return MakeError(
          ErrorCode::kUnavailable,
          fmt::format("the group {} serves nothing; see 'holdfast-server cluster status'",
                      group.name));
    }
    parts.push_back({group.name, leader, aof::JoinPath(directory, group.name), {}});
    parts.back().served = HF_TRY(AskForServedShards(groups, parts.back(), held));
  }
  HF_TRY_STATUS(CheckCoverage(parts));
  return parts;
}

Result<uint64_t> FetchPartOnce(LeaderChannel& channel, const BackupFolder& folder,
                               const std::string& id) {
  constexpr std::chrono::milliseconds kSnapshotPollPause{20};
  const std::string_view open[] = {"backup-open", id};
  for (WaitNotice notice; HF_TRY(channel.Ask(open)) != "done";) {
    notice.Note(fmt::format("the group '{}' is taking its snapshot", channel.group()));
    std::this_thread::sleep_for(kSnapshotPollPause);
  }
  return folder.AddPart(channel.group(), [&](std::string_view name, uint64_t offset) {
    const std::string digits = std::to_string(offset);
    const std::string_view read[] = {"backup-read", id, name, digits};
    return channel.Ask(read);
  });
}

// A new leader has other files, so the part starts over after a failover.
Result<std::string> FetchPart(RemoteGroups groups, const BackupFolder& folder,
                              const std::string& id, BackupPart& part) {
  constexpr int kMostFetches = 5;
  LeaderChannel channel(groups, part.group, RemoteGroups::kLeaderPatience);
  for (int fetches = 1;; ++fetches) {
    const Status connected = channel.Connect();
    if (connected && channel.leader().cluster_id != part.leader.cluster_id)
      return MakeError(ErrorCode::kUnavailable, "it has been recovered or replaced");
    if (connected) part.leader = channel.leader();
    const Result<uint64_t> fetched =
        connected ? FetchPartOnce(channel, folder, id) : std::unexpected(connected.error());
    if (fetched) {
      part.checkpoint_id = *fetched;
      return fmt::format("The part of the group {} for {} has arrived from {}.", part.group,
                         part.path, PeerEndpointText(part.leader.address));
    }
    const ErrorCode code = fetched.error().code;
    if (fetches == kMostFetches || (code != ErrorCode::kBusy && code != ErrorCode::kUncertain))
      return std::unexpected(fetched.error());
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    HF_TRY(groups.FindLeader(part.group));
  }
}

// All groups take their snapshots at once, so that the parts are close in time.
Status WriteParts(RemoteGroups& groups, std::vector<BackupPart>& parts, const PartWriter& write) {
  std::vector<std::future<Result<std::string>>> replies;
  for (BackupPart& part : parts)
    replies.push_back(std::async(std::launch::async, write, std::ref(part)));
  std::string failed;
  for (size_t i = 0; i < parts.size(); ++i) {
    // CheckNothingMoved notices if a renewal has failed and slots have moved.
    while (replies[i].wait_for(kHoldRenewal) != std::future_status::ready)
      static_cast<void>(HoldMoves(groups, {}));
    const BackupPart& part = parts[i];
    const Result<std::string> reply = replies[i].get();
    const std::string node = PeerEndpointText(part.leader.address);
    if (reply) {
      PrintLines(*reply);
    } else {
      failed += fmt::format("{}the group {} has failed on {}: {}", failed.empty() ? "" : "; ",
                            part.group, node, reply.error().message);
    }
  }
  if (failed.empty()) return {};
  return MakeError(ErrorCode::kUnavailable, std::move(failed));
}

// A new leader of the root does not know the hold, so it may have begun and cancelled a move.
Status CheckNothingMoved(RemoteGroups& groups, const commands::SlotMap& held,
                         const RemoteLeader& holder, std::vector<BackupPart>& parts) {
  const commands::SlotMap map = HF_TRY(HoldMoves(groups, RemoteGroups::kLeaderPatience));
  bool has_moved =
      map.version != held.version && HF_TRY(groups.FindLeader(map.root().name)).term != holder.term;
  for (size_t shard = 0; shard < commands::kMapShards; ++shard) {
    has_moved |= map.owners[shard].group != held.owners[shard].group ||
                 map.owners[shard].since != held.owners[shard].since;
  }
  if (has_moved) return MakeError(ErrorCode::kUnavailable, "slots may have moved meanwhile");
  for (BackupPart& part : parts) part.served &= HF_TRY(AskForServedShards(groups, part, held));
  return CheckCoverage(parts);
}

// Writes all parts, and checks that no slot has moved meanwhile.
using BackupRun = std::function<Status(const PartWriter&)>;

// A leader of version 0.4.0 cannot send its part, so all leaders write theirs as that version did.
Status LeavePartsOnLeaders(const RemoteCluster& contact, FileSystem& files,
                           const std::string& directory, const BackupRun& run) {
  if (const auto earlier = HF_TRY(ReadClusterBackup(files, directory));
      earlier && earlier->manifest) {
    return MakeError(ErrorCode::kUnsupported,
                     "a leader runs version 0.4.0, which cannot replace this folder as a whole; "
                     "upgrade it, or use another folder");
  }
  PrintLines("WARNING: A leader runs version 0.4.0, so you have to collect the parts yourself.");
  return run([&contact](const BackupPart& part) -> Result<std::string> {
    HF_TRY(
        contact.At(part.leader.address).Ask({"BACKUP", "TO", part.path}, RemoteGroups::kNoLimit));
    return fmt::format("The part of the group {} is in {} on the machine of {}.", part.group,
                       part.path, PeerEndpointText(part.leader.address));
  });
}

Status CollectParts(const RemoteGroups& groups, const std::vector<BackupPart>& parts,
                    const StoreParts& own, const std::string& directory, const BackupRun& run) {
  BackupManifest manifest{.id = own.random->NextRandom() | 1, .time_ms = aof::PresentUnixMs()};
  const std::string id = MessageId(manifest.id);
  BackupFolder folder(*own.file_system, *own.config, directory);
  Status done = folder.Open();
  // The threads use a copy of `groups`, because this thread changes it when it renews the hold.
  if (done)
    done = run([&, groups](BackupPart& part) { return FetchPart(groups, folder, id, part); });
  for (const BackupPart& part : parts) manifest.checkpoint_ids[part.group] = part.checkpoint_id;
  if (done) done = folder.Commit(manifest);
  const std::string seconds = std::to_string((aof::PresentUnixMs() - manifest.time_ms) / 1000);
  for (const BackupPart& part : parts)
    static_cast<void>(groups.Ask(part.leader, {"backup-end", id, done ? "1" : "0", seconds}));
  HF_TRY_STATUS(std::move(done));
  PrintLines(fmt::format("The backup {} of {} is in {} on this machine.", id,
                         aof::ExactTimeText(manifest.time_ms), directory));
  if (const auto older = ReadStoredBackup(*own.file_system, directory)) {
    PrintLines(fmt::format("WARNING: {} is an older backup of one group, which was not replaced.",
                           aof::DirectoryOf(older->checkpoint)));
  }
  return {};
}

// A node removes files that it does not know from its data directory, and a part that has other
// files can no longer be replaced.
Status CheckBackupPath(const std::string& directory, const config::Config& config) {
  namespace fs = std::filesystem;
  if (!directory.starts_with('/'))
    return MakeError(ErrorCode::kInvalidArgument, "a backup needs an absolute path");
  std::error_code ignored;
  const fs::path data = config.Text("dir");
  for (fs::path path = fs::weakly_canonical(directory, ignored); path.has_relative_path();
       path = path.parent_path()) {
    const fs::path logs = path / config.Text("appenddirname");
    if (!fs::exists(logs, ignored)) continue;
    if (fs::exists(logs / kBackupManifestName, ignored)) {
      return MakeError(
          ErrorCode::kInvalidArgument,
          path.string() + " is a part of a backup; name the folder that has all parts");
    }
    const fs::path manifest = logs / aof::ManifestFileName(config.Text("appendfilename"));
    if (fs::equivalent(path, data, ignored) ||
        fs::exists(NodeFileBeside(manifest.string()), ignored))
      return MakeError(ErrorCode::kInvalidArgument, "the target is in the data directory itself");
  }
  return {};
}

Status BackUpWhileHeld(RemoteGroups& groups, const std::string& directory, const StoreParts& own) {
  const commands::SlotMap held = HF_TRY(HoldMoves(groups, RemoteGroups::kNoLimit));
  HF_TRY_STATUS(groups.RenewMap());  // FindLeader needs the newest addresses.
  const RemoteLeader holder = HF_TRY(groups.FindLeader(held.root().name));
  std::vector<BackupPart> parts = HF_TRY(PlanParts(groups, held, directory));
  const BackupRun run = [&](const PartWriter& write) -> Status {
    HF_TRY_STATUS(WriteParts(groups, parts, write));
    return CheckNothingMoved(groups, held, holder, parts);
  };
  const auto has_old_leader = [&groups](const BackupPart& part) {
    return RunsOldVersion(groups.contact().At(part.leader.address));
  };
  Status done = std::ranges::any_of(parts, has_old_leader)
                    ? LeavePartsOnLeaders(groups.contact(), *own.file_system, directory, run)
                    : CollectParts(groups, parts, own, directory, run);
  if (!done) {
    done.error().message =
        "the backup is incomplete and has to be repeated, because " + done.error().message;
  }
  return done;
}

}  // namespace

Status BackUpAllGroups(RemoteGroups& groups, const std::string& directory, const StoreParts& own) {
  HF_TRY_STATUS(CheckBackupPath(directory, *own.config));
  Status done = BackUpWhileHeld(groups, directory, own);
  if (groups.root_leader()) static_cast<void>(groups.Ask(*groups.root_leader(), {"hold", "0"}));
  if (done) PrintLines("The backup is complete. Its parts have each slot exactly once.");
  return done;
}

}  // namespace holdfast::cluster
