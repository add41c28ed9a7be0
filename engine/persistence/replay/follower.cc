#include "engine/persistence/replay/follower.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "aof/read/group_parser.h"
#include "aof/read/map_commands.h"
#include "aof/read/settings_commands.h"
#include "engine/core/map_keeper.h"
#include "engine/core/primary_position.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/cluster/placement_change.h"
#include "engine/execution/execution.h"
#include "engine/persistence/replay/replay.h"
#include "holdfast/check.h"

namespace holdfast {

Status Follower::Apply(std::span<const FollowedFrame> frames,
                       const std::function<void(bool)>& ended) {
  replayer_.BeginFollowing();
  Status status;
  for (size_t i = 0; i < frames.size() && status; ++i)
    status = ApplyFrame(frames[i], frames.subspan(i + 1));
  ended(status.has_value());
  replayer_.EndFollowing();
  return status;
}

// A frame may have only a few commands, so the later frames are parsed for this purpose too.
void Follower::PrefetchColdKeys(const aof::LogGroup& group, std::span<const FollowedFrame> later) {
  ColdPrefetcher& prefetcher = replayer_.cold_prefetcher();
  if (!prefetcher.IsDueBefore(group.command_count)) return;
  prefetcher.AddFrom(batch_, group.first_command);
  std::deque<aof::LogBatch> batches;
  for (size_t i = 0; i < later.size() && prefetcher.WantsMore(); ++i) {
    aof::LogBatch& batch = batches.emplace_back();
    batch.frames.push_back({.number = later[i].number, .unix_ms = later[i].unix_ms});
    uint32_t database = 0;
    if (aof::ScanGroups(later[i].payload, 0, database, batch).stop != aof::GroupScan::Stop::kEnd)
      break;
    prefetcher.AddFrom(batch, 0);
  }
  prefetcher.Read();
}

Status Follower::ApplyFrame(const FollowedFrame& frame, std::span<const FollowedFrame> later) {
  const auto fail = [&frame](std::string_view reason) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("frame {} cannot be applied: {}", frame.number, reason));
  };
  batch_.Clear();
  batch_.frames.push_back({.number = frame.number, .unix_ms = frame.unix_ms});
  uint32_t database = 0;
  const aof::GroupScan scan = aof::ScanGroups(frame.payload, 0, database, batch_);
  if (scan.stop != aof::GroupScan::Stop::kEnd || database != 0)
    return fail("it does not consist of whole commands");
  const std::vector<std::string_view> settings = aof::TakeSettingsCommands(batch_, 0);
  commands_.clear();
  size_t map_commands = 0;
  // Maps are parsed first, so that an invalid one leaves the store as it was.
  std::vector<GroupMap> maps;
  for (const aof::LogGroup& group : batch_.groups) {
    const std::span<const std::string_view> args = batch_.Args(batch_.Commands(group).front());
    if (group.command_count != 1 || !aof::IsMapCommand(args)) continue;
    Result<GroupMap> map = ParseGroupMap(args[1], args[2]);
    if (!map) return fail(map.error().message);
    maps.push_back(*std::move(map));
  }
  const std::string source = "the cluster's log";
  for (const aof::LogCommand& logged : batch_.commands) {
    PreparedCommand& command = commands_.emplace_back();
    command.args = batch_.Args(logged);
    if (aof::IsMapCommand(command.args)) {
      ++map_commands;
      continue;
    }
    const Status resolved =
        ResolveLogged(execution_.core(), command, static_cast<int>(logged.database), source, 0);
    if (!resolved) return fail(resolved.error().message);
  }
  if (map_commands != maps.size()) return fail("it has a slot map inside a transaction");
  size_t prefetched = 0;
  auto next_map = maps.begin();
  for (const aof::LogGroup& group : batch_.groups) {
    HF_DCHECK(group.first_command + group.command_count <= commands_.size());
    if (commands_[group.first_command].entry == nullptr) {
      HF_CHECK(next_map != maps.end());
      ChangePlacement(execution_.core(), execution_.core().map().Place(std::move(*next_map++)));
      continue;
    }
    if (maps.empty() && group.first_command >= prefetched) {
      const auto ahead = std::span(commands_).subspan(group.first_command);
      prefetched = group.first_command + std::min(ahead.size(), kMaxPrefetchedCommands);
      replayer_.Prefetch(ahead);
    }
    PrefetchColdKeys(group, later);
    const Status followed = replayer_.Follow(
        batch_.Commands(group),
        std::span(commands_).subspan(group.first_command, group.command_count), frame.unix_ms);
    if (!followed) return fail(followed.error().message);
    // A note is the last command of its group.
    execution_.core().position().Observe(batch_.Args(batch_.Commands(group).back()));
  }
  for (const std::string_view record : settings) {
    if (const Status applied = execution_.core().settings().Apply(record); !applied)
      return fail(applied.error().message);
  }
  return {};
}

}  // namespace holdfast
