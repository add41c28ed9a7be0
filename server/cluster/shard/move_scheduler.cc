#include "server/cluster/shard/move_scheduler.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>

#include "holdfast/check.h"
#include "server/cluster/shard/status_text.h"

namespace holdfast::cluster {
namespace {

constexpr uint64_t kBytesPerMove = uint64_t{1} << 30;
// An empty shard fits anywhere, but a full target would refuse the writes that its source accepts.
constexpr uint64_t kLeastTargetRoomBytes = uint64_t{64} << 10;
constexpr int64_t kFirstSealLimitMs = 1000;
constexpr int64_t kFirstMovePauseMs = 500;
constexpr int64_t kSilentPartyMs = 10'000;
// The seal's limit and the pause double with each failure, up to this many times.
constexpr int kMostDoublings = 6;

void EraseMove(commands::SlotMap& map, uint64_t id) {
  const size_t erased =
      std::erase_if(map.moves, [id](const commands::SlotMove& move) { return move.id == id; });
  HF_CHECK(erased == 1);
}

}  // namespace

int64_t MoveScheduler::SealLimitMs(const commands::SlotMove& move) const {
  const auto found = setbacks_.find({move.source, move.target});
  const int misses = found != setbacks_.end() ? found->second.missed_seals : 0;
  return kFirstSealLimitMs << std::min(misses, kMostDoublings);
}

// A group measures itself again for each version of the map. An older report lacks the shards that
// have just arrived, or the writes just before the plan, and so shows too much room.
void MoveScheduler::RequireNewReports(const commands::SlotMap& map) {
  for (size_t shard = 0; shard < commands::kMapShards; ++shard) {
    const commands::ShardOwner& owner = map.owners[shard];
    if (owner == seen_owners_[shard]) continue;
    seen_owners_[shard] = owner;
    required_versions_[owner.group] = required_versions_[owner.wanted] = map.version;
  }
}

bool MoveScheduler::CanBeginMove(const commands::SlotMap& map, const std::string& group) const {
  return map.MoveOf(group) == nullptr &&
         groups_.LastPoll(group).group.map_version >= required_versions_.at(group);
}

int64_t MoveScheduler::Step(const commands::SlotMap& map) {
  RequireNewReports(map);
  const int64_t now_ms = term_.NowMs();
  int64_t due_ms = now_ms + kIdlePollMs;
  std::erase_if(sealed_ms_, [&map](const auto& entry) { return !map.FindMove(entry.first); });
  for (const commands::SlotMove& move : map.moves) {
    for (const std::string* name : {&move.source, &move.target}) {
      if (groups_.SilenceMs(*name) <= kSilentPartyMs) continue;
      const std::string reason = fmt::format("the group '{}' does not answer", *name);
      return Cancel(map, move, reason) ? now_ms : due_ms;
    }
    if (!move.sealed) continue;
    const int64_t limit_ms = SealLimitMs(move);
    const int64_t end_ms = sealed_ms_.try_emplace(move.id, now_ms).first->second + limit_ms;
    if (now_ms >= end_ms) {
      if (!Cancel(map, move, fmt::format("it stayed sealed for {} ms", limit_ms))) return due_ms;
      ++setbacks_[{move.source, move.target}].missed_seals;
      return now_ms;
    }
    due_ms = std::min(due_ms, end_ms);
  }
  for (const ShardRoute& route : FindRoutes(map)) {
    if (!CanBeginMove(map, route.source) || !CanBeginMove(map, route.target)) continue;
    if (FindObstacle(route).empty()) return Begin(map, route) ? now_ms : due_ms;
  }
  return due_ms;
}

std::string MoveScheduler::FindObstacle(const ShardRoute& route) const {
  const int64_t now_ms = term_.NowMs();
  const auto seconds_until = [now_ms](int64_t time_ms) { return (time_ms - now_ms + 999) / 1000; };
  if (now_ms < held_until_ms_)
    return fmt::format("a backup holds moves back for up to {} s", seconds_until(held_until_ms_));
  for (const std::string* name : {&route.source, &route.target}) {
    if (!groups_.IsReachable(*name)) return fmt::format("the group '{}' does not answer", *name);
  }
  const commands::GroupReport& target = groups_.LastPoll(route.target).group;
  if (!target.problem.empty())
    return fmt::format("the group '{}' has a problem: {}", target.name, target.problem);
  if (target.live_voters.size() * 2 <= target.voters) {
    return fmt::format("only {} of the {} voters of the group '{}' are live",
                       target.live_voters.size(), target.voters, target.name);
  }
  if (target.room_bytes < kLeastTargetRoomBytes || ChooseShards(route).none()) {
    return fmt::format("the group '{}' has room for only {}", target.name,
                       DescribeDataSize(target.room_bytes));
  }
  const auto setbacks = setbacks_.find({route.source, route.target});
  if (setbacks != setbacks_.end() && now_ms < setbacks->second.retry_ms) {
    return fmt::format("the last attempt was cancelled because {}; the next one begins in {} s",
                       setbacks->second.reason, seconds_until(setbacks->second.retry_ms));
  }
  for (const std::string* name : {&route.source, &route.target}) {
    const auto rest = resting_until_ms_.find(*name);
    if (rest != resting_until_ms_.end() && now_ms < rest->second)
      return fmt::format("a move of the group '{}' has just been cancelled", *name);
  }
  return "";
}

commands::ShardSet MoveScheduler::ChooseShards(const ShardRoute& route) const {
  const GroupPoll& source = groups_.LastPoll(route.source);
  const uint64_t room_bytes = groups_.LastPoll(route.target).group.room_bytes;
  commands::ShardSet chosen;
  uint64_t chosen_bytes = 0;
  for (size_t shard = 0; shard < commands::kMapShards; ++shard) {
    const uint64_t bytes = source.shard_bytes[shard];
    if (!route.shards[shard] || bytes > room_bytes - chosen_bytes) continue;
    if (chosen.any() && chosen_bytes + bytes > kBytesPerMove) break;
    chosen.set(shard);
    chosen_bytes += bytes;
  }
  return chosen;
}

Status MoveScheduler::Begin(commands::SlotMap map, const ShardRoute& route) {
  const commands::SlotMove move{.id = map.version + 1,
                                .shards = ChooseShards(route),
                                .source = route.source,
                                .target = route.target};
  // A move has at least one shard, and a group takes part in one move at a time (M3).
  HF_CHECK(move.shards.any());
  HF_CHECK(map.MoveOf(move.source) == nullptr && map.MoveOf(move.target) == nullptr);
  map.moves.push_back(move);
  HF_TRY_STATUS(term_.Decide(std::move(map)));
  term_.Log(LogLevel::kNotice, fmt::format("The {} has begun", DescribeMove(move)));
  return {};
}

Status MoveScheduler::OnProgress(const commands::SlotMap& map, std::string_view sender,
                                 const MoveProgress& progress) {
  const commands::SlotMove* move = map.MoveOf(sender);
  if (move == nullptr || move->id != progress.report.id) return {};
  if (progress.stage == MoveStage::kFailed) return Cancel(map, *move, progress.report.waits_for);
  if (sender != move->target) return {};
  if (progress.stage == MoveStage::kReady && move->sealed) return Complete(map, *move);
  if (progress.stage != MoveStage::kNear || move->sealed) return {};
  commands::SlotMap sealed = map;
  sealed.moves[static_cast<size_t>(move - map.moves.data())].sealed = true;
  HF_TRY_STATUS(term_.Decide(std::move(sealed)));
  sealed_ms_[move->id] = term_.NowMs();
  return {};
}

Status MoveScheduler::Complete(commands::SlotMap map, const commands::SlotMove& move) {
  HF_CHECK(move.sealed);
  for (size_t shard = 0; shard < commands::kMapShards; ++shard) {
    if (!move.shards[shard]) continue;
    HF_CHECK(map.owners[shard].group == move.source);
    map.owners[shard].group = move.target;
    map.owners[shard].since = map.version + 1;
  }
  EraseMove(map, move.id);
  HF_TRY_STATUS(term_.Decide(std::move(map)));
  const int64_t now_ms = term_.NowMs();
  last_seal_ms_ =
      static_cast<uint64_t>(now_ms - sealed_ms_.try_emplace(move.id, now_ms).first->second);
  ++completed_moves_;
  setbacks_.erase({move.source, move.target});
  term_.Log(LogLevel::kNotice, fmt::format("The {} is complete, and was sealed for {} ms",
                                           DescribeMove(move), last_seal_ms_));
  return {};
}

Status MoveScheduler::Cancel(commands::SlotMap map, const commands::SlotMove& move,
                             const std::string& reason) {
  EraseMove(map, move.id);
  HF_TRY_STATUS(term_.Decide(std::move(map)));
  const int64_t now_ms = term_.NowMs();
  Setbacks& setbacks = setbacks_[{move.source, move.target}];
  setbacks.retry_ms = now_ms + (kFirstMovePauseMs << setbacks.failures);
  setbacks.failures = std::min(setbacks.failures + 1, kMostDoublings);
  setbacks.reason = reason;
  resting_until_ms_[move.source] = now_ms + kFirstMovePauseMs;
  resting_until_ms_[move.target] = now_ms + kFirstMovePauseMs;
  ++cancelled_moves_;
  term_.Log(LogLevel::kWarning,
            fmt::format("The {} was cancelled because {}", DescribeMove(move), reason));
  return {};
}

void MoveScheduler::NoteDroppedMoves(const commands::SlotMap& before,
                                     const commands::SlotMap& after) {
  for (const commands::SlotMove& move : before.moves) {
    if (after.FindMove(move.id) != nullptr) continue;
    ++cancelled_moves_;
    term_.Log(LogLevel::kNotice,
              fmt::format("The operator has cancelled the {}", DescribeMove(move)));
  }
}

void MoveScheduler::Describe(const commands::SlotMap& map, commands::GroupsView& view) const {
  view.completed_moves = completed_moves_;
  view.cancelled_moves = cancelled_moves_;
  view.last_seal_ms = last_seal_ms_;
  for (const commands::SlotMove& move : map.moves) {
    commands::MoveReport report = groups_.LastPoll(move.target).move.report;
    if (report.id != move.id) report = {.id = move.id, .waits_for = "the target to learn of it"};
    for (const std::string* name : {&move.source, &move.target}) {
      if (!groups_.IsReachable(*name))
        report.waits_for = fmt::format("an answer of the group '{}'", *name);
    }
    view.moves.push_back(std::move(report));
  }
  for (const ShardRoute& route : FindRoutes(map)) {
    const commands::SlotMove* busy = map.MoveOf(route.source);
    if (busy != nullptr && busy->target == route.target) continue;
    if (busy == nullptr) busy = map.MoveOf(route.target);
    const std::string obstacle =
        busy != nullptr ? fmt::format("move {} has to end first", busy->id) : FindObstacle(route);
    if (obstacle.empty()) continue;
    view.obstacles.push_back(fmt::format("{} slots wait to move from '{}' to '{}', because {}.",
                                         route.shards.count() * commands::kSlotsPerShard,
                                         route.source, route.target, obstacle));
  }
}

}  // namespace holdfast::cluster
