// A full synchronization leaves the old data or the new data wherever it is interrupted.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "aof/check/scratch_directory.h"
#include "engine/core/primary_position.h"
#include "engine/persistence/store_persistence.h"
#include "engine/support/mutex.h"
#include "tests/sim/test_size.h"
#include "tests/unit/engine/persistence/hooked_disk.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::engine_test {
namespace {

// The writer needs several log records for so many keys.
constexpr int kSyncKeys = 600;
constexpr char kFollow[] = "REPLICAOF primary 1";

// With `long_value`, the reader needs a second read to reach the end of the file.
std::string RdbOfVersion(const std::string& version, bool long_value = false) {
  snapshot::RdbText rdb;
  rdb.Byte(247).Length(0).Length(2).Length(1).Length(0).String("first", version);
  for (int i = 2; i < kSyncKeys; ++i) {
    const bool is_long = long_value && i == kSyncKeys - 1;
    rdb.String(version + std::to_string(i), std::string(is_long ? 1 << 20 : 1, 'v'), false);
  }
  return rdb.String("last", version).End();
}

// It serves one RDB file on each connection, and cannot be reached when it has none.
class MockPrimary final : public commands::Dialer {
 public:
  void Offer(const std::string& rdb) {
    const MutexLock lock(mutex_);
    replies_.push_back(
        fmt::format("+FULLRESYNC {} 100\r\n${}\r\n{}", std::string(40, 'a'), rdb.size(), rdb));
  }
  std::string last_request() {
    const MutexLock lock(mutex_);
    return last_request_;
  }

  Result<std::unique_ptr<commands::Link>> Dial(const commands::Endpoint&, bool,
                                               const commands::IoTimeout&) override {
    const MutexLock lock(mutex_);
    if (replies_.empty()) return MakeError(ErrorCode::kUnavailable, "it is down");
    auto link = std::make_unique<Connection>(*this, std::move(replies_.front()));
    replies_.pop_front();
    return link;
  }

 private:
  class Connection final : public commands::Link {
   public:
    Connection(MockPrimary& primary, std::string reply)
        : primary_(primary), reply_(std::move(reply)) {}
    // The connection ends after the file.
    Result<size_t> Read(std::span<char> room, std::chrono::milliseconds) override {
      if (output_.empty()) return MakeError(ErrorCode::kUnavailable, "the connection was closed");
      const size_t read = output_.copy(room.data(), room.size());
      output_.erase(0, read);
      return read;
    }
    Status Write(std::string_view bytes, const commands::IoTimeout&) override {
      if (bytes.contains("PSYNC")) {
        const MutexLock lock(primary_.mutex_);
        primary_.last_request_ = bytes;
        output_ += std::exchange(reply_, "");
      } else if (!reply_.empty()) {
        output_ += "+OK\r\n";
      }
      return {};
    }
    int FileDescriptor() const override { return -1; }

   private:
    MockPrimary& primary_;
    std::string reply_;
    std::string output_;
  };

  Mutex mutex_;
  std::deque<std::string> replies_ HF_GUARDED_BY(mutex_);
  std::string last_request_ HF_GUARDED_BY(mutex_);
};

// Returns the version of a whole data set, and otherwise a description of what is there.
std::string VersionIn(DrivenStore& store) {
  const std::string first = store.Run("GET first");
  const std::string rest = store.Run("GET last") + " " + store.Run("DBSIZE");
  const bool whole = rest == fmt::format("{} {}", first, first == "old" ? 2 : kSyncKeys);
  return whole ? first : fmt::format("{} {}", first, rest);
}

std::string AwaitWholeData(DrivenStore& store) {
  EXPECT_TRUE(Eventually([&] { return !store.IsLoading(); })) << store.logger().lines();
  return VersionIn(store);
}

void SaveOldData(DrivenStore& store) {
  store.Run("MSET first old last old");
  ASSERT_EQ(store.Run("SAVE"), "OK");
}

void AwaitVersion(DrivenStore& store, const std::string& version) {
  ASSERT_TRUE(Eventually([&] { return VersionIn(store) == version; })) << store.logger().lines();
}

void AwaitRemoval(FileSystem& disk, const std::string& directory) {
  ASSERT_TRUE(Eventually([&] { return !disk.Exists(directory + "/full-sync.rdb").value(); }));
}

class FullSyncPowerCutTest : public testing::TestWithParam<const char*> {};

// The second synchronization may begin before the first one is durable.
TEST_P(FullSyncPowerCutTest, LeavesAWholeDataSet) {
  using Cut = sim::PowerCut;
  const Settings settings = {{"eviction-action", "drop"}, {"appendfsync", GetParam()}};
  sim::SimulatedFileSystem disk;
  MockPrimary primary;
  DrivenStore replica(disk, "/data", settings, &primary);
  SaveOldData(replica);
  const size_t begin = disk.operations();
  primary.Offer(RdbOfVersion("one"));
  primary.Offer(RdbOfVersion("two"));
  replica.Run(kFollow);
  ASSERT_NO_FATAL_FAILURE(AwaitVersion(replica, "two"));
  ASSERT_NO_FATAL_FAILURE(AwaitRemoval(disk, "/data"));
  const size_t end = disk.operations();
  EXPECT_TRUE(replica.logger().Has("is skipped: AAAAAAAAA"));
  const Cut kinds[] = {{.data = Cut::Data::kDropUnsynced, .names = Cut::Names::kKeepAll},
                       {.data = Cut::Data::kKeepAll, .names = Cut::Names::kDropUnsynced},
                       {.data = Cut::Data::kRandomSectors, .names = Cut::Names::kRandomSubset}};
  for (Cut cut : kinds) {
    for (size_t back = 0; back <= end - begin; back += kTestStride) {
      cut.seed = cut.operation = end - back;
      const auto after = disk.AfterPowerCut(cut);
      DrivenStore restarted(*after, "/data", settings);
      const std::string version = AwaitWholeData(restarted);
      ASSERT_TRUE(version == "two" || (back > 0 && (version == "old" || version == "one")))
          << version << " after operation " << cut.operation << " of " << end;
      EXPECT_FALSE(after->Contents("/data/temp-full-sync.rdb"));
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Policies, FullSyncPowerCutTest, testing::Values("everysec", "no"));

TEST(FullSync, AFullDiskBeforeTheFileIsDurableLeavesTheOldData) {
  const std::pair<sim::Call, const char*> steps[] = {
      {sim::kOpen, "full-sync"}, {sim::kWrite, "full-sync"},  {sim::kTruncate, "full-sync"},
      {sim::kSync, "full-sync"}, {sim::kRename, "full-sync"}, {sim::kSyncDirectory, "/data"}};
  for (const auto& [call, path] : steps) {
    sim::SimulatedFileSystem disk;
    MockPrimary primary;
    DrivenStore replica(disk, "/data", {{"eviction-action", "drop"}}, &primary);
    SaveOldData(replica);
    disk.FailAt({.calls = call, .code = ErrorCode::kNoSpace, .path_part = path});
    primary.Offer(RdbOfVersion("new"));
    replica.Run(kFollow);
    ASSERT_TRUE(replica.AwaitLine("will be retried: the primary's RDB file")) << call;
    EXPECT_EQ(VersionIn(replica), "old") << call;
    EXPECT_FALSE(disk.Contents("/data/temp-full-sync.rdb")) << call;
    primary.Offer(RdbOfVersion("new"));
    AwaitVersion(replica, "new");
  }
}

TEST(FullSync, WarnsOrRefusesWithoutRoomForBothCopies) {
  const std::string rdb = RdbOfVersion("new", /*long_value=*/true);
  sim::SimulatedFileSystem disk;
  MockPrimary primary;
  DrivenStore replica(
      disk, "/data",
      {{"eviction-action", "drop"}, {"repl-spool-limit", "1gb"}, {"repl-allow-unsafe-sync", "no"}},
      &primary);
  SaveOldData(replica);
  disk.set_free_bytes(rdb.size() - 1);
  primary.Offer(rdb);
  replica.Run(kFollow);
  ASSERT_TRUE(replica.AwaitLine("enlarge the volume, or set 'repl-allow-unsafe-sync yes'"));
  EXPECT_EQ(VersionIn(replica), "old");
  replica.Run("CONFIG SET repl-allow-unsafe-sync yes");
  primary.Offer(rdb);
  ASSERT_TRUE(replica.AwaitLine("The full synchronization goes on"));
  disk.set_free_bytes(uint64_t{1} << 40);
  AwaitVersion(replica, "new");
}

struct SyncSetup {
  const char* name;
  const char* eviction_action;
  const char* appendonly;
};

class InterruptedSyncTest : public testing::TestWithParam<SyncSetup> {
 protected:
  std::string In(std::string_view name) const { return fmt::format("{}/{}", folder_.path(), name); }
  std::string KeptFile() const { return In("data/full-sync.rdb"); }

  std::unique_ptr<DrivenStore> Start(Settings settings = {}, const std::string& directory = "") {
    settings.insert(settings.end(), {{"eviction-action", GetParam().eviction_action},
                                     {"appendonly", GetParam().appendonly},
                                     {"appendfsync", "always"}});
    return std::make_unique<DrivenStore>(disk_, directory.empty() ? In("data") : directory,
                                         settings, &primary_);
  }
  std::unique_ptr<DrivenStore> StartAsReplica(Settings settings = {}) {
    settings.emplace_back("replicaof", "primary 1");
    return Start(std::move(settings));
  }

  // Only the first read after a file has been kept succeeds, so its load ends after the deletion.
  void FailLoads(int good_reads = -1) {
    disk_.set_hook([good_reads](sim::Call call, const std::string& path) mutable -> Status {
      if (!path.ends_with("full-sync.rdb")) return {};
      if (call == sim::kRename) good_reads = 1;
      if (call == sim::kWrite) good_reads = -1;
      if (call != sim::kRead || good_reads < 0) return {};
      if (good_reads == 0) return MakeError(ErrorCode::kIoError, "the test fails this read");
      --good_reads;
      return {};
    });
  }
  void Interrupt(DrivenStore& replica, const std::string& version) {
    FailLoads(replica.IsLoading() ? 0 : -1);
    replica.Run("REPLICAOF primary-of-" + version + " 1");
    ASSERT_TRUE(replica.AwaitLine(version + ":1 is down"));
    primary_.Offer(RdbOfVersion(version, /*long_value=*/true));
    ASSERT_TRUE(replica.AwaitLine(
        version + ":1 is down and will be retried: the primary's RDB file was loaded only"));
    ASSERT_TRUE(replica.IsLoading());
  }
  void LeaveInterruptedSync() {
    const auto replica = Start();
    SaveOldData(*replica);
    Interrupt(*replica, "new");
  }

  const aof::ScratchDirectory folder_ = aof::ScratchDirectory::Make().value();
  HookedDisk disk_;
  MockPrimary primary_;
};

TEST_P(InterruptedSyncTest, AKillAtEachStepLeavesTheOldDataOrTheNewData) {
  std::vector<std::string> copies;
  {
    const auto replica = Start();
    SaveOldData(*replica);
    disk_.CopyAtEachStep(In("data"), In("copy"), copies);
    primary_.Offer(RdbOfVersion("new"));
    replica->Run(kFollow);
    AwaitVersion(*replica, "new");
    AwaitRemoval(disk_, In("data"));
    disk_.set_hook(nullptr);
  }
  std::set<std::string> found;
  for (size_t i = 0; i < copies.size(); ++i) {
    if (i % kTestStride != 0 && i + 1 != copies.size()) continue;
    const auto restarted = Start({}, copies[i]);
    found.insert(AwaitWholeData(*restarted));
    restarted->store().log().SkipFinalSave();
  }
  EXPECT_EQ(found, (std::set<std::string>{"old", "new"}));
}

TEST_P(InterruptedSyncTest, APromotionCompletesTheNewestFile) {
  {
    const auto replica = Start();
    // A store without persistence keeps data only once a client has saved some.
    ASSERT_EQ(replica->Run("SAVE"), "OK");
    Interrupt(*replica, "one");
    Interrupt(*replica, "two");
    disk_.set_hook(nullptr);
    ASSERT_EQ(replica->Run("REPLICAOF NO ONE"), "OK");
    EXPECT_EQ(VersionIn(*replica), "two");
    AwaitRemoval(disk_, In("data"));
  }
  EXPECT_EQ(VersionIn(*Start()), "two");
}

TEST_P(InterruptedSyncTest, AReplicaCompletesTheLoadAndThenResumes) {
  LeaveInterruptedSync();
  disk_.set_hook(nullptr);
  const auto replica = StartAsReplica();
  ASSERT_EQ(AwaitWholeData(*replica), "new");
  primary_.Offer(RdbOfVersion("newer"));
  AwaitVersion(*replica, "newer");
  EXPECT_TRUE(primary_.last_request().ends_with(std::string(40, 'a') + "\r\n$3\r\n101\r\n"));
}

TEST_P(InterruptedSyncTest, MaxDiskDoesNotHoldUpAPromotion) {
  LeaveInterruptedSync();
  FailLoads(0);
  std::ofstream(In("data") + "/appendonlydir/ballast") << std::string(2 << 20, 'x');
  const auto replica = StartAsReplica({{"max-disk", "1mb"}});
  ASSERT_TRUE(replica->AwaitLine("writes that add data are refused"));
  disk_.set_hook(nullptr);
  ASSERT_EQ(replica->Run("REPLICAOF NO ONE"), "OK");
  EXPECT_EQ(VersionIn(*replica), "new");
}

TEST_P(InterruptedSyncTest, OnlyAnOperatorGivesUpADamagedFile) {
  LeaveInterruptedSync();
  disk_.set_hook(nullptr);
  const auto size = static_cast<std::streamoff>(std::filesystem::file_size(KeptFile()));
  // The first offset is in the primary's offset, and the second one in a value.
  for (const std::streamoff offset : {size - 40, size / 2}) {
    const std::string copy = In(fmt::format("copy{}", offset));
    HookedDisk::Copy(In("data"), copy);
    std::fstream(copy + "/full-sync.rdb", std::ios::in | std::ios::out).seekp(offset).put('7');
    const auto store = Start({}, copy);
    ASSERT_TRUE(store->AwaitLine("REPLICAOF NO ONE to start empty"));
    EXPECT_TRUE(store->IsLoading());
    ASSERT_EQ(store->Run("REPLICAOF NO ONE"), "OK");
    EXPECT_EQ(store->Run("DBSIZE"), "0");
    EXPECT_TRUE(std::filesystem::exists(copy + "/full-sync.rdb.unused"));
  }
}

TEST_P(InterruptedSyncTest, TheFileCanBeImported) {
  LeaveInterruptedSync();
  disk_.set_hook(nullptr);
  EXPECT_EQ(VersionIn(*Start({{"import", KeptFile()}}, In("other"))), "new");
}

INSTANTIATE_TEST_SUITE_P(Configurations, InterruptedSyncTest,
                         testing::Values(SyncSetup{"TierAndLog", "spill", "yes"},
                                         SyncSetup{"TierAlone", "spill", "no"},
                                         SyncSetup{"LogAlone", "drop", "yes"}),
                         [](const auto& each) { return std::string(each.param.name); });

TEST(FullSync, GivesUpTheFileForASnapshotOnlyIfThatIsAllowed) {
  const aof::ScratchDirectory folder = aof::ScratchDirectory::Make().value();
  const std::string kept = folder.path() + "/full-sync.rdb";
  HookedDisk disk;
  MockPrimary primary;
  DrivenStore replica(
      disk, folder.path(),
      {{"eviction-action", "spill"}, {"appendonly", "no"}, {"repl-allow-unsafe-sync", "no"}},
      &primary);
  ASSERT_EQ(replica.Run("SAVE"), "OK");  // The synchronization then has a data set to replace.
  disk.set_hook([&kept](sim::Call call, const std::string& path) -> Status {
    if (call != sim::kRename || !path.ends_with(".manifest") || !std::filesystem::exists(kept))
      return {};
    return MakeError(ErrorCode::kNoSpace, "the disk is full");
  });
  primary.Offer(RdbOfVersion("new"));
  replica.Run(kFollow);
  AwaitVersion(replica, "new");
  SyncFile& file = replica.store().log().sync_file();
  ASSERT_TRUE(replica.AwaitLine("the full synchronization took"));
  file.Tick();
  EXPECT_TRUE(Eventually([&] { return replica.Run("SAVE").contains("snapshot failed"); }));
  file.Tick();
  EXPECT_TRUE(std::filesystem::exists(kept));
  replica.Run("CONFIG SET repl-allow-unsafe-sync yes");
  EXPECT_TRUE(replica.AwaitLine("That file is deleted before the data is durable"));
  EXPECT_TRUE(replica.AwaitLine("saving finished successfully"));
  disk.set_hook(nullptr);
}

TEST(FullSync, GivesUpTheFileForTheNextOneOnlyIfThatIsAllowed) {
  const std::string rdb = RdbOfVersion("one", /*long_value=*/true);
  sim::SimulatedFileSystem disk;
  MockPrimary primary;
  DrivenStore replica(disk, "/data",
                      {{"eviction-action", "drop"}, {"repl-allow-unsafe-sync", "no"}}, &primary);
  SyncFile& file = replica.store().log().sync_file();
  SyncLabel label{.rdb_bytes = rdb.size()};
  const std::string_view parts[] = {rdb};
  const auto first = file.BeginTransfer(rdb.size()).value();
  ASSERT_TRUE(first->WriteAt(0, parts));
  ASSERT_TRUE(file.Keep(*first, label));
  replica.store().core().position().Set({.incomplete = true});
  file.EndTransfer();
  disk.set_free_bytes(rdb.size());
  const auto refused = file.BeginTransfer(rdb.size());
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().message.contains("the only whole copy"));
  ASSERT_EQ(replica.Run("CONFIG SET repl-allow-unsafe-sync yes"), "OK");
  EXPECT_TRUE(file.BeginTransfer(3 * rdb.size()));
  EXPECT_TRUE(disk.Contents("/data/full-sync.rdb")) << "its removal would not have helped";
  EXPECT_TRUE(file.BeginTransfer(rdb.size()));
  EXPECT_FALSE(disk.Contents("/data/full-sync.rdb"));
  EXPECT_TRUE(replica.logger().Has("That file is deleted"));
}

}  // namespace
}  // namespace holdfast::engine_test
