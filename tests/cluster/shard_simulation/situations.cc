// Directed runs without random faults.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/cluster/shard/groups_view.h"
#include "tests/cluster/shard_simulation/leader.h"
#include "tests/cluster/shard_simulation/runs.h"

namespace holdfast::cluster::shard_simulation {
namespace {

// In these runs, g0 and g1 own half of the slots each, and g2 has none.
constexpr char kLastShard[] = "16320-16383";
constexpr size_t kLastBucket = kBuckets - 1;

void Expect(World& world, bool condition, const std::string& promise) {
  if (!condition) world.Fail(promise);
}

// Repeats the request after TRYAGAIN. The reply or the error must contain `words`.
void ExpectReply(World& world, const Request& request, bool succeeds, std::string_view words) {
  Result<std::string> reply;
  world.RunUntil(20'000, [&] {
    reply = world.Operate(request);
    return reply || !reply.error().message.starts_with("TRYAGAIN") || words.starts_with("TRYAGAIN");
  });
  const std::string text = reply ? *reply : reply.error().message;
  Expect(world, reply.has_value() == succeeds && text.contains(words),
         fmt::format("'{}' should say '{}', but says: {}", request[0], words, text));
}

void AwaitSettled(World& world, int64_t most_ms = 20'000) {
  if (!world.RunUntil(most_ms, [&] { return IsSettled(world); }))
    world.Fail("a move is stuck: " + world.Operate({"settled"}).value_or(""));
}

const commands::SlotMap& RootMap(World& world) { return world.root().state().map(); }

void MoveLastShard(World& world) {
  ExpectReply(world, {"move", "0", kLastShard, "g2"}, true, "64 slots move from 'g1' to 'g2'");
}

void AwaitMove(World& world) {
  const auto is_known = [](const Group& group) { return !group.state().map().moves.empty(); };
  Expect(world, world.RunUntil(5000, [&] { return std::ranges::all_of(world.groups, is_known); }),
         "no move begins");
}

// The copy of one shard then takes 100 seconds.
void MakeCopiesSlow(World& world) {
  world.Configure("cluster-move-rate", "10240");
  world.conditions.checkpoint_bytes_per_shard = 1'024'000;
}

// Calls `action` once, when the root has committed a seal.
void OnSeal(World& world, const std::function<void()>& action) {
  world.on_decision = [action, is_done = false](const commands::SlotMap& map) mutable {
    if (!map.moves.empty() && map.moves.front().sealed && !std::exchange(is_done, true)) action();
  };
}

void WrongRequestsChangeNothing(World& world) {
  const commands::SlotMap before = RootMap(world);
  const std::pair<Request, std::string_view> cases[] = {
      {{"unknown"}, "no such request"},
      {{"drain", "0"}, "number of arguments"},
      {{"drain", "2", "g1"}, "0 or 1"},
      {{"drain", "0", "g9"}, "no group 'g9'"},
      {{"drain", "0", "a\r\nb"}, "name of a group"},
      {{"move", "0", "0-10", "g1"}, "widened to 0-63"},
      {{"rebalance", "0", "g1=1001"}, "NAME=N"},
      {{"rebalance", "0", "g0=0", "g1=0", "g2=0"}, "weight above 0"},
      {{"remove", "0", "g0"}, "is the root"},
      {{"remove", "0", "g1"}, "drain it first"},
      {{"hold", "-1"}, "seconds"},
      {{"add", "g1", "99", "1", "h", "1", "1"}, "replace-group"},
      {{"add", "new", "2", "1", "h", "1", "1"}, "belongs to the group 'g1'"},
      {{"add", "new", "99", "1", "h h", "1", "1"}, "valid host"},
      {{"add", "new", "99", "1", "h", "1", "1", "77"}, "another cluster ID"},
      {{"replace", "0", "g0", "99", "1", "1", "h", "1", "1"}, "only the new root"},
      {{"replace", "0", "g1", "99", "1", "1", "h", "1", "1"}, "TRYAGAIN the old group"},
      {{"poll", "77", "2", "group g1 1 1 1 1 0 0 0 1 0 \n"}, "has reached the group 'g0'"},
      {{"poll", "1", "77", "group g1 1 1 1 1 0 0 0 1 0 \n"}, "another cluster ID"},
      {{"poll", "1", "2", "group g1"}, "not valid"}};
  for (const auto& [request, words] : cases) ExpectReply(world, request, false, words);
  ExpectReply(world, {"rebalance", "1"}, true, "slots move from 'g0' to 'g2'");
  world.RunFor(1000);
  Expect(world, RootMap(world) == before, "a wrong request or a dry run has changed the map");
  Expect(world, !world.groups[1].leader->Serve({"cancel", "0"}), "another group acts as the root");
}

void GroupsGrowAndShrink(World& world) {
  const auto shards_of = [&](const char* name) { return RootMap(world).ShardsOf(name).count(); };
  world.conditions.reported_shard_bytes = uint64_t{100} << 20;
  world.RunFor(1000);
  world.on_decision = [&](const commands::SlotMap& map) {
    for (const commands::SlotMove& move : map.moves)
      Expect(world, move.shards.count() <= 10, "a move has more than 1 GB");
  };
  ExpectReply(world, {"rebalance", "0", "g2=2"}, true, "from 1 to 2");
  AwaitSettled(world);
  Expect(world, shards_of("g0") == 64 && shards_of("g2") == 128, "the shares ignore the weights");
  ExpectReply(world, {"rebalance", "0"}, true, "No slots have to move");
  ExpectReply(world, {"drain", "0", "g2"}, true, "from 'g2' to 'g1'");
  AwaitSettled(world);
  Expect(world, shards_of("g0") == 128 && shards_of("g1") == 128, "a drain is uneven");
  ExpectReply(world, {"remove", "0", "g2"}, true, "leaves the cluster");
  ExpectReply(world, {"add", "g2", "3", "1", "g2", "1", "1"}, false, "has been removed");
  world.RunFor(100);
  for (Group& group : world.groups) world.Elect(group);
  world.RunFor(5000);
  Expect(world, RootMap(world).groups.size() == 2, "a removed group has added itself again");
}

void MovesSayWhyTheyWait(World& world) {
  Group& target = world.groups[2];
  const auto expect_reason = [&](std::string_view words) {
    world.RunFor(4000);
    ExpectReply(world, {"settled"}, true, words);
    ExpectReply(world, {"status"}, true, words);
    Expect(world, RootMap(world).moves.empty(), "a move has begun too early");
  };
  ExpectReply(world, {"hold", "100"}, true, "holdfast-map");
  MoveLastShard(world);
  expect_reason("holds moves back");
  world.conditions.reported_shard_bytes = 200 << 10;
  target.room_bytes = 100 << 10;
  target.voters = 3;
  world.RunFor(1000);
  ExpectReply(world, {"hold", "0"}, true, "member g2 0000000000000003");
  expect_reason("only 1 of the 3 voters");
  target.live_voters = 2;
  expect_reason("room for only 100.0 KB");
  target.room_bytes = 10;
  world.RunFor(1000);
  world.conditions.reported_shard_bytes = 0;
  expect_reason("room for only 10 bytes");
  world.Stop(target);
  expect_reason("'g2' does not answer");
  target.room_bytes = 100 << 10;
  world.Elect(target);
  AwaitSettled(world);
}

void WritesJustBeforeAPlanCount(World& world) {
  world.groups[2].room_bytes = 100 << 10;
  world.RunFor(1000);
  world.conditions.reported_shard_bytes = 200 << 10;
  MoveLastShard(world);
  world.RunFor(4000);
  ExpectReply(world, {"settled"}, true, "room for only 100.0 KB");
  world.groups[2].room_bytes = 300 << 10;
  AwaitSettled(world);
}

void TheRateIsHonouredAndThePauseIsShort(World& world) {
  MakeCopiesSlow(world);
  MoveLastShard(world);
  world.RunFor(95'000);
  ExpectReply(world, {"hold", "1"}, false, "TRYAGAIN the move");
  int64_t sealed_ms = 0;
  OnSeal(world, [&] { sealed_ms = world.NowMs(); });
  while (world.NowMs() < 110'000 && world.failure().empty() &&
         (!world.groups[2].state().Serves(kLastBucket) ||
          !world.groups[1].state().map().moves.empty()))
    world.RunFor(1);
  Expect(world, sealed_ms > 0 && world.NowMs() - sealed_ms < 30, "the pause is too long");
  const auto view = ParseGroupsView(world.Operate({"view"}).value_or(""));
  Expect(world, view && view->completed_moves == 1 && view->groups.size() == 3,
         "the view is wrong");
}

void WritersAreSlowed(World& world) {
  const FakeMoveStore& source = world.groups[1].leader->moves();
  world.conditions.slowable_log_bytes = 400'000;
  world.conditions.latency_ms = 20;
  int percent_at_seal = 100;
  OnSeal(world, [&] { percent_at_seal = source.writers_percent(); });
  MoveLastShard(world);
  AwaitSettled(world);
  Expect(world, percent_at_seal < 100 && source.writers_percent() == 100, "writers are not slowed");
}

void AnOverloadedMoveFinishes(World& world) {
  world.conditions.latency_ms = 500;
  world.conditions.other_log_bytes = 1'000'000;
  MoveLastShard(world);
  AwaitSettled(world, 200'000);
}

void ASlowSealIsCancelled(World& world) {
  Group& source = world.groups[1];
  OnSeal(world, [&] { source.StalledUntil(Activity::kPulls) = INT64_MAX; });
  MoveLastShard(world);
  Expect(world, world.RunUntil(2000, [&] { return !source.state().Serves(kLastBucket); }),
         "no seal begins");
  Expect(world, world.RunUntil(1200, [&] { return source.state().Serves(kLastBucket); }),
         "a slot is stuck");
  ExpectReply(world, {"settled"}, true, "stayed sealed for 1000 ms");
}

void ALateReportIsIgnored(World& world) {
  OnSeal(world, [&] { world.groups[2].StalledUntil(Activity::kReplies) = world.NowMs() + 500; });
  MoveLastShard(world);
  world.RunUntil(2000,
                 [&] { return !RootMap(world).moves.empty() && RootMap(world).moves[0].sealed; });
  ExpectReply(world,
              {"poll", "1", "3", "group g2 1 1 1 1 0 0 0 1 0 \nmove 1 0 0 0 0 \nstage ready\n"},
              true, " sealed\n");
  AwaitSettled(world);
}

void AFlushAndASilentGroupEndAMove(World& world) {
  MakeCopiesSlow(world);
  MoveLastShard(world);
  for (const size_t index : {size_t{1}, size_t{2}}) {
    AwaitMove(world);
    Expect(world, world.RunUntil(400, [&] { return world.groups[index].leader->RunFlush(); }),
           "a flush is stuck");
    world.RunFor(300);
  }
  AwaitMove(world);
  world.Stop(world.groups[2]);
  world.RunFor(12'000);
  Expect(world, !world.groups[1].leader->moves().has_reader(),
         "a move is stuck without its target");
}

void ANewLeaderEndsAMove(World& world) {
  MakeCopiesSlow(world);
  std::vector<Request> pulls;
  world.on_request = [&](const Request& request) {
    if (request[0] == "pull") pulls.push_back(request);
  };
  MoveLastShard(world);
  AwaitMove(world);
  world.RunFor(300);
  world.on_request = nullptr;
  // Repeated requests bring the source's next leader to the position that the target expects.
  world.Elect(world.groups[1]);
  for (const Request& pull : pulls) static_cast<void>(world.groups[1].leader->Serve(pull));
  world.RunFor(300);
  ExpectReply(world, {"settled"}, true, "because the source has a new leader");
  AwaitMove(world);
  world.Elect(world.groups[2]);
  world.RunFor(300);
  ExpectReply(world, {"settled"}, true, "because the target has a new leader");
}

// Writes to the last shard each millisecond, for as long as g1 serves it.
void WriteUntilTheSeal(World& world, const std::function<void()>& after_each) {
  Record record{.kind = Record::Kind::kAppend, .bucket = kLastBucket};
  for (uint64_t item = 2; item < 10'000; ++item) {
    record.value = ListValue::Of(item);
    if (!world.groups[1].leader->RunWrite(record)) return;
    world.RunFor(1);
    after_each();
  }
  world.Fail("no seal begins");
}

void TheLogKeepsItsOrder(World& world) {
  MakeCopiesSlow(world);
  world.conditions.checkpoint_bytes_per_shard = 30'000;
  world.conditions.step_ms = 5;
  MoveLastShard(world);
  WriteUntilTheSeal(world, [] {});
  AwaitSettled(world);
}

void ReadyWaitsForTheCommit(World& world) {
  Group& target = world.groups[2];
  MoveLastShard(world);
  WriteUntilTheSeal(world, [&] {
    if (target.state().placement->ShardsIn(keyspace::ShardState::kArriving).any())
      target.StalledUntil(Activity::kCommit) = world.NowMs() + 600;
  });
  world.RunFor(500);
  Expect(world, !target.leader->IsCommitted(target.leader->LogPosition()),
         "the commit is too early");
  Expect(world, RootMap(world).moves.size() == 1, "a move is complete before its keys are safe");
  AwaitSettled(world);
}

void AReplacementCancelsMoves(World& world) {
  MakeCopiesSlow(world);
  MoveLastShard(world);
  AwaitMove(world);
  world.Lose({&world.groups[1]}, false);
  ExpectReply(world, world.ReplaceRequest(world.groups[1], false), true, "is cancelled");
  Expect(world, world.root().leader->placement()->map().moves.empty(), "a move outlives its group");
}

// The group comes back from a backup that has one of the two keys of an incoming shard.
void LoseAnArrivedShard(World& world, Group& group) {
  world.groups[1].leader->RunWrite(
      {.kind = Record::Kind::kAppend, .bucket = kLastBucket, .key = 1, .value = ListValue::Of(2)});
  ExpectReply(world, {"move", "0", kLastShard, group.name}, true, "64 slots move");
  AwaitSettled(world);
  world.Stop(group);
  while (group.state().data[kLastBucket][0].exists()) group.log.pop_back();
  world.Lose({&group}, false);
  ExpectReply(world, world.ReplaceRequest(group, false), false, kLastShard);
  ExpectReply(world, world.ReplaceRequest(group, true), true, "are lost");
  Expect(world, world.RunUntil(5000, [&] { return group.state().Serves(kLastBucket); }),
         "a group stays closed");
}

void AGroupLosesAShard(World& world) { LoseAnArrivedShard(world, world.groups[2]); }
void TheRootLosesAShard(World& world) { LoseAnArrivedShard(world, world.root()); }

void ARecoveredRootDistrustsItsOwnTail(World& world) {
  Group& root = world.root();
  world.Lose({&root}, false);
  commands::SlotMap uncommitted = root.state().map();
  uncommitted.version += 5;
  uncommitted.owners.back() = {.group = "g2", .since = uncommitted.version, .wanted = "g2"};
  world.Stop(root);
  root.log.push_back(root.state().WithMap(uncommitted, root.name, root.cluster_id));
  world.Elect(root);
  ExpectReply(world, {"settled"}, true, "replace-group");
  ExpectReply(world, world.ReplaceRequest(root, false), true, "gets the cluster ID");
  world.RunFor(2000);
  Expect(world, world.groups[1].state().Serves(kLastBucket), "a write is lost or repeated");
  Expect(world, world.groups[1].state().map().version >> 32 == 1, "the version was not raised");
}

// The target's reply with the completion is still under way while the root is replaced.
void TheOldRootsReplyIsDiscarded(World& world) {
  Group& target = world.groups[2];
  const size_t backup = world.root().log.size();
  bool is_complete = false;
  world.on_decision = [&](const commands::SlotMap& map) {
    if (map.owners.back().group != "g2" || std::exchange(is_complete, true)) return;
    world.groups[1].StalledUntil(Activity::kReplies) = world.NowMs() + 9000;
    target.StalledUntil(Activity::kReplies) = world.NowMs() + 8000;
  };
  MoveLastShard(world);
  Expect(world, world.RunUntil(2000, [&] { return is_complete; }), "a move is stuck");
  world.Stop(world.root());
  world.root().log.resize(backup);
  world.Lose({&world.root()}, false);
  ExpectReply(world, world.ReplaceRequest(world.root(), false), true, "is cancelled");
  ExpectReply(world, {"cancel", "0"}, true, "stay where they are");
  // The notices of the new root would discard the reply too.
  target.StalledUntil(Activity::kPolls) = world.NowMs() + 12'000;
  world.groups[1].StalledUntil(Activity::kPolls) = world.NowMs() + 12'000;
  world.RunFor(10'000);
  Expect(world, !target.state().Serves(kLastBucket), "a shard has two owners");
}

}  // namespace

std::string RunSituations() {
  int number = 0;
  for (const auto situation :
       {WrongRequestsChangeNothing, GroupsGrowAndShrink, MovesSayWhyTheyWait,
        WritesJustBeforeAPlanCount, TheRateIsHonouredAndThePauseIsShort, WritersAreSlowed,
        AnOverloadedMoveFinishes, ASlowSealIsCancelled, ALateReportIsIgnored,
        AFlushAndASilentGroupEndAMove, ANewLeaderEndsAMove, TheLogKeepsItsOrder,
        ReadyWaitsForTheCommit, AReplacementCancelsMoves, AGroupLosesAShard, TheRootLosesAShard,
        ARecoveredRootDistrustsItsOwnTail, TheOldRootsReplyIsDiscarded}) {
    Counts counts;
    World world(1, 3, 2, /*are_listed=*/false, counts);
    const auto is_listed = [](const Group& group) { return group.state().placement->is_listed(); };
    Expect(world,
           world.RunUntil(5000, [&] { return std::ranges::all_of(world.groups, is_listed); }),
           "a group stays closed");
    world.RunFor(1000);
    world.groups[1].leader->RunWrite(
        {.kind = Record::Kind::kAppend, .bucket = kLastBucket, .value = ListValue::Of(1)});
    situation(world);
    ++number;
    if (!world.failure().empty()) return fmt::format("situation {}: {}", number, world.failure());
  }
  return "";
}

std::string RunRebalance(size_t groups) {
  // The bytes and the rate are both scaled down, which leaves the times as they are.
  constexpr uint64_t kShardBytes = uint64_t{1} << 30;
  constexpr uint64_t kScale = 1024;
  Counts counts;
  World world(1, groups, groups / 2, /*are_listed=*/true, counts);
  const auto rate = static_cast<uint64_t>(world.config().Integer("cluster-move-rate"));
  world.Configure("cluster-move-rate", std::to_string(rate / kScale));
  world.conditions.reported_shard_bytes = kShardBytes;
  world.conditions.checkpoint_bytes_per_shard = kShardBytes / kScale;
  for (Group& group : world.groups) group.voters = group.live_voters = 3;
  world.RunFor(2000);
  counts = {};
  const int64_t start_ms = world.NowMs();
  const uint64_t first_version = RootMap(world).version;
  size_t most_moves = 0;
  world.on_decision = [&](const commands::SlotMap& map) {
    most_moves = std::max(most_moves, map.moves.size());
  };
  ExpectReply(world, {"rebalance", "0"}, true, "slots move");
  AwaitSettled(world, 36'000'000);
  fmt::print(
      "Simulated rebalance from {} to {} groups, with shards of 1 GB and {} MB/s for each move:\n"
      "  {} moves, at most {} at once, {} cancelled, in {} s of simulated time\n"
      "  {} versions of a map of {} bytes\n"
      "  the root received {} polls with {} KB, and sent {} maps with {} KB to the leaders\n",
      groups / 2, groups, rate >> 20, counts.moves, most_moves, counts.cancellations,
      (world.NowMs() - start_ms) / 1000, RootMap(world).version - first_version,
      commands::FormatSlotMap(RootMap(world)).size(), counts.polls, counts.poll_bytes >> 10,
      counts.maps, counts.map_bytes >> 10);
  return world.failure();
}

}  // namespace holdfast::cluster::shard_simulation
