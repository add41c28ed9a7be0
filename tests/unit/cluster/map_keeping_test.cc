// Tests a node's store with a slot map, in states that a running cluster passes through quickly.
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/format/request_parser.h"
#include "aof/posix_file_system.h"
#include "aof/read/map_commands.h"
#include "engine/core/map_keeper.h"
#include "engine/core/primary_position.h"
#include "engine/execution/cluster/shard_purger.h"
#include "engine/keyspace/names_walk.h"
#include "engine/keyspace/shard_size.h"
#include "engine/persistence/replay/follower.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_directory.h"
#include "tests/sim/eventually.h"
#include "tests/unit/cluster/idle_role.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::cluster::map_keeping_test {
namespace {

using keyspace::ShardState;
using testing::HasSubstr;
using testing::UnorderedElementsAre;
using Words = std::vector<std::string>;

// The store is the group "a". The tag {b} has the slot 3300, which "a" owns at first, and so does
// the tag {c} with 7365. The tag {a} has the slot 15495, which belongs to the group "b".
constexpr size_t kShardOfB = 3300 / commands::kSlotsPerShard;
constexpr size_t kShardOfA = 15495 / commands::kSlotsPerShard;

commands::SlotMap TwoGroups(uint64_t version) {
  commands::SlotMap map =
      commands::MakeFirstMap({{.name = "a", .cluster_id = 1}, {.name = "b", .cluster_id = 2}});
  map.version = version;
  return map;
}

commands::SlotMap WithMove(uint64_t version, size_t shard, bool sealed) {
  commands::SlotMap map = TwoGroups(version);
  const std::string source = map.owners[shard].group;
  map.moves.push_back({.id = version,
                       .shards = commands::ShardSet().set(shard),
                       .source = source,
                       .target = source == "a" ? "b" : "a",
                       .sealed = sealed});
  return map;
}

Words Logged(const commands::SlotMap& map) {
  return {std::string(aof::kMapCommand), "a", FormatSlotMap(map)};
}

class MapKeeping : public testing::Test {
 protected:
  MapKeeping() {
    std::filesystem::remove_all(path_);
    std::filesystem::create_directory(path_);
    engine_test::MustSet(config_, {{"dir", path_ + "/node"}, {"save", ""}, {"databases", "2"}});
    // At level 1, each store takes its parameters from `config_`.
    const NodeAddress address = {.host = "127.0.0.1", .port = 1, .peer_port = 2};
    HF_CHECK(InitCluster(parts_, 1, address, commands::kFirstLevel).has_value());
    Open(1);
  }
  ~MapKeeping() override {
    store_.reset();
    std::filesystem::remove_all(path_);
  }

  void Open(uint64_t cluster_id, bool leads = false) {
    store_.reset();
    role_ = std::make_unique<IdleRole>(index_ += 10, 3);
    role_->id_of_cluster = cluster_id;
    if (leads) role_->permit = std::make_shared<int>();
    StoreParts parts = parts_;
    parts.role = role_.get();
    store_ = Store::Open(parts).value();
    store_->log().SkipFinalSave();
  }
  // All keys are cold afterwards.
  void SaveAndReopen(uint64_t cluster_id, bool leads = false) {
    HF_CHECK(store_->log().Save().has_value());
    Open(cluster_id, leads);
  }
  // Applies the commands as one entry, and returns the error if there is one.
  std::string Apply(const std::vector<Words>& commands) {
    std::string payload;
    for (const Words& words : commands)
      aof::AppendRequest(payload, std::vector<std::string_view>(words.begin(), words.end()));
    const FollowedFrame frames[] = {{1, 1, payload}};
    const Status applied = Follower(store_->execution()).Apply(frames, [](bool) {});
    return applied ? "" : applied.error().message;
  }
  Words Listed() {
    keyspace::LockedShards none(store_->keyspace());
    keyspace::NamesWalk walk(store_->keyspace(), none, {.shows_expired = true}, 0);
    Words names;
    while (!walk.AtEnd()) {
      const auto outcome = walk.Step(
          100, [&](std::string_view name, memtable::ValueType) { names.emplace_back(name); });
      HF_CHECK(outcome == keyspace::NamesWalk::Outcome::kDone);
    }
    EXPECT_EQ(store_->keyspace().exact_counts().SettleSize(none, 0).value().keys, names.size());
    return names;
  }
  uint64_t Stored() { return keyspace::CountStoredKeys(store_->keyspace()); }
  std::unique_ptr<Db> OpenStandalone(const std::string& name, engine_test::Settings settings) {
    Options options = engine_test::OptionsOn(files_, std::move(settings));
    options.directory = path_ + name;
    return Db::Open(options).value();
  }

  const std::string path_ =
      std::filesystem::temp_directory_path() / fmt::format("holdfast-map-{}", getpid());
  aof::PosixFileSystem files_;
  config::Config config_;
  SystemClock clock_;
  SystemRandom random_;
  const StoreParts parts_{
      .config = &config_, .clock = &clock_, .random = &random_, .file_system = &files_};
  uint64_t index_ = 100;
  std::unique_ptr<IdleRole> role_;
  std::unique_ptr<Store> store_;
};

TEST_F(MapKeeping, OnlyServedAndSealedKeysAreListed) {
  ASSERT_EQ(
      Apply({{"SET", "{b}", "1"}, Logged(WithMove(2, kShardOfA, false)), {"SET", "{a}", "1"}}), "");
  EXPECT_THAT(Listed(), UnorderedElementsAre("{b}"));
  SaveAndReopen(1);
  EXPECT_EQ(store_->core().map().placement()->StateOfShard(kShardOfA), ShardState::kIncoming);
  EXPECT_THAT(Listed(), UnorderedElementsAre("{b}"));
  ASSERT_EQ(Apply({Logged(WithMove(3, kShardOfA, true))}), "");
  EXPECT_THAT(Listed(), UnorderedElementsAre("{b}"));
  commands::SlotMap sealed = WithMove(5, kShardOfB, true);
  sealed.owners[kShardOfA] = {.group = "a", .since = 4, .wanted = "a"};
  ASSERT_EQ(Apply({Logged(sealed)}), "");
  EXPECT_THAT(Listed(), UnorderedElementsAre("{a}", "{b}"));
}

TEST_F(MapKeeping, ANewClusterIdClosesAGroupUnlessItIsTheOnlyOne) {
  ASSERT_EQ(Apply({Logged(TwoGroups(1)), {"SET", "{b}", "1"}}), "");
  SaveAndReopen(9);
  EXPECT_THAT(Listed(), testing::IsEmpty());
  ASSERT_EQ(Apply({Logged(commands::MakeFirstMap({{.name = "a", .cluster_id = 1}}))}), "");
  EXPECT_THAT(Listed(), UnorderedElementsAre("{b}"));
  SaveAndReopen(10);
  EXPECT_THAT(Listed(), UnorderedElementsAre("{b}"));
  EXPECT_EQ(store_->core().map().placement()->map().root().cluster_id, 10U);
}

TEST_F(MapKeeping, AnInvalidMapChangesNothingAndAValidOneKeepsThePosition) {
  const PrimaryPosition position{.id = std::string(40, 'f'), .offset = 7};
  store_->core().position().Set(position);
  ASSERT_EQ(Apply({Logged(TwoGroups(1))}), "");
  EXPECT_EQ(store_->core().position().Get().position, position);
  Words damaged = Logged(TwoGroups(3));
  damaged[2] += "slots 0-63 b 1 b\n";
  EXPECT_THAT(Apply({{"SET", "{b}", "1"}, Logged(TwoGroups(2)), damaged}),
              HasSubstr("the slot map has an invalid line"));
  EXPECT_THAT(Apply({{"MULTI"}, {"SET", "{b}", "1"}, Logged(TwoGroups(2)), {"EXEC"}}),
              HasSubstr("inside a transaction"));
  EXPECT_EQ(store_->core().map().version(), 1U);
  EXPECT_EQ(Stored(), 0U);
}

TEST_F(MapKeeping, SealedKeysExpireOnlyAfterTheSealIsCancelled) {
  // The hints of the sealed shard are the oldest, and more than one look returns.
  std::vector<Words> commands = {Logged(WithMove(2, kShardOfB, true))};
  for (int i = 0; i < 300; ++i)
    commands.push_back({"SET", fmt::format("{{b}}{}", i), "1", "PXAT", "5"});
  commands.push_back({"SET", "{c}", "1", "PXAT", "9"});
  ASSERT_EQ(Apply(commands), "");
  ASSERT_EQ(Stored(), 301U);
  SaveAndReopen(1, /*leads=*/true);
  ASSERT_TRUE(sim::Eventually([&] { return Stored() <= 300; }));
  {
    BackgroundWriter writer(store_->execution());
    EXPECT_EQ(writer.remover.DeleteExpired(0, "{b}0"), ExpiryResult::kUnreadable);
    EXPECT_FALSE(writer.remover.DropCold(store_->keyspace().SpaceNow(0), "{b}1"));
    writer.thread.EndTurn();
  }
  EXPECT_EQ(Listed().size(), 300U);
  ASSERT_EQ(Apply({Logged(TwoGroups(3))}), "");
  EXPECT_TRUE(sim::Eventually([&] { return Stored() == 0; }));
}

TEST_F(MapKeeping, IncomingKeysAreSpilledInsteadOfDropped) {
  engine_test::MustSet(config_, {{"eviction-action", "drop"}, {"maxmemory-policy", "allkeys-lru"}});
  Open(1, /*leads=*/true);
  ASSERT_EQ(
      Apply({Logged(WithMove(2, kShardOfA, false)), {"SET", "{a}", "1"}, {"SET", "{b}", "1"}}), "");
  BackgroundWriter writer(store_->execution());
  EXPECT_TRUE(sim::Eventually([&] {
    const bool is_empty = writer.remover.EvictTo(0, 1'000'000) == EvictionEnd::kNothingLeft;
    writer.thread.EndTurn();
    store_->keyspace().cold_store()->Hurry();
    return is_empty;
  }));
  EXPECT_THAT(Listed(), testing::IsEmpty());
  EXPECT_EQ(Stored(), 1U);
}

TEST_F(MapKeeping, APurgeDeletesColdAndExpiredKeysOfAllDatabases) {
  std::vector<Words> commands = {Logged(TwoGroups(4)), {"SET", "{b}", "1"}, {"SELECT", "1"}};
  Words large = {"SADD", "{a}large"};
  for (int i = 0; i < 3000; ++i) large.push_back(fmt::format("{:0100}", i));
  commands.insert(commands.end(), {large, {"SELECT", "0"}, {"SET", "{a}due", "1", "PXAT", "5"}});
  for (int i = 0; i < 300; ++i) commands.push_back({"SET", fmt::format("{{a}}{}", i), "1"});
  ASSERT_EQ(Apply(commands), "");
  SaveAndReopen(1, /*leads=*/true);
  ASSERT_EQ(Apply({{"SET", "{a}0", "blind"}, {"SET", "{a}new", "1"}}), "");
  const commands::ShardSet foreign = ~TwoGroups(4).ShardsOf("a");
  const uint64_t stored = Stored();
  {
    BackgroundWriter writer(store_->execution());
    ShardPurger purger;
    EXPECT_EQ(purger.DeleteBatch(writer, foreign, 3), ShardPurger::Progress::kHeld);
    EXPECT_GE(Stored() + 1, stored);  // The tier may have corrected the count of the blind write.
    EXPECT_TRUE(sim::Eventually(
        [&] { return purger.DeleteBatch(writer, foreign, 4) == ShardPurger::Progress::kEmpty; }));
    writer.thread.EndTurn();
  }
  SaveAndReopen(1);
  EXPECT_EQ(Stored(), 1U);
}

TEST_F(MapKeeping, StandaloneStoresAndRdbFilesGetOnlyTheGroupsOwnKeys) {
  ASSERT_EQ(Apply({Logged(WithMove(2, kShardOfB, true)), {"SET", "{a}", "1"}, {"SET", "{b}", "1"}}),
            "");
  const RdbImage image = store_->log().WriteRdbImage({}).value();
  std::string bytes(image.bytes, '\0');
  ASSERT_TRUE(image.file->ReadAt(0, bytes));
  EXPECT_TRUE(bytes.contains("{b}") && !bytes.contains("{a}"));

  Open(1);
  ASSERT_TRUE(store_->log().BackUp(path_ + "/backup", /*partial=*/false));
  const auto run = [](Db& db, const char* line) {
    return engine_test::Execute(*db.NewSession(), line);
  };
  const engine_test::Settings import = {{"import", path_ + "/backup"}};
  EXPECT_EQ(run(*OpenStandalone("/imported", import), "KEYS *"), "{b}");
  {
    const auto db = OpenStandalone("/backup", {{"save", ""}});
    EXPECT_EQ(run(*db, "KEYS *"), "{b}");
    EXPECT_EQ(run(*db, "SET {a}new 1"), "OK");
  }
  const auto db = OpenStandalone("/backup", {});
  EXPECT_EQ(run(*db, "EXISTS {a}new {b} {a}"), "2");
  EXPECT_EQ(run(*db, "DBSIZE"), "2");
}

}  // namespace
}  // namespace holdfast::cluster::map_keeping_test
