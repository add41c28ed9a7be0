// Tests of a node's directory, and of the transfer of a checkpoint from one directory to another.
// They use real directories, because RocksDB needs them.
#include "server/cluster/files/node_directory.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "aof/check/checker.h"
#include "aof/format/crc32c.h"
#include "aof/posix_file_system.h"
#include "aof/write/log_front.h"
#include "engine/core/cluster_role.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/files/snapshot_receiver.h"
#include "server/cluster/files/snapshot_sender.h"
#include "server/cluster/files/snapshot_transfer.h"
#include "server/cluster/log/vote_file.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "tests/sim/eventually.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::cluster::directory_test {
namespace {

namespace fs = std::filesystem;
using engine_test::Execute;
using engine_test::Settings;
using testing::HasSubstr;

constexpr NodeId kFirst = 0x11;
constexpr NodeId kSecond = 0x22;

NodeAddress AddressOf(uint16_t port) { return {.host = "127.0.0.1", .port = port, .peer_port = 9}; }

LogPoint BaseAt(uint64_t index, uint64_t term) {
  LogPoint base{.index = index, .term = term, .members = {}};
  base.members.Put({.id = kFirst, .votes = true, .address = AddressOf(1)});
  return base;
}

template <typename T>
T Must(Result<T> result) {
  if (!result) ADD_FAILURE() << result.error().message;
  HF_CHECK(result.has_value());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

template <typename T>
std::string ErrorOf(const Result<T>& result) {
  return result ? "no error" : result.error().message;
}

// Once it is armed, it allows `steps` changes and refuses all later ones, as if the process had
// ended there. Steps are counted from the first use of a path that contains `trigger`.
class InterruptedFiles final : public aof::PosixFileSystem {
 public:
  void Arm(int steps, std::string trigger = "") {
    trigger_ = std::move(trigger);
    counts_ = false;
    steps_ = steps;
  }
  void Disarm() { Arm(INT32_MAX); }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (mode.write) HF_TRY_STATUS(Step(path));
    return PosixFileSystem::Open(path, mode);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    HF_TRY_STATUS(Step(to));
    return PosixFileSystem::Rename(from, to);
  }
  // No test cuts the power, so a real sync would only cost time.
  Status SyncDirectory(const std::string& directory) override { return Step(directory); }

 private:
  Status Step(const std::string& path) {
    if (path.contains(trigger_)) counts_ = true;
    if (!counts_ || steps_-- > 0) return {};
    return MakeError(ErrorCode::kIoError, "interrupted at " + path);
  }

  std::string trigger_;
  std::atomic<bool> counts_ = false;
  std::atomic<int> steps_ = INT32_MAX;
};

class SteppedClock final : public Clock {
 public:
  UnixMs NowMs() override { return system_.NowMs(); }
  int64_t MonotonicNs() override { return elapsed_ms * 1'000'000; }
  std::atomic<int64_t> elapsed_ms = 0;

 private:
  SystemClock system_;
};

// The role of a follower that has applied the log up to one entry, and applies no more.
class IdleRole final : public ClusterRole, aof::LogFront, commands::ClusterNode {
 public:
  IdleRole(uint64_t index, uint64_t term) : LogFront(1 << 20), index_(index), term_(term) {}

 private:
  aof::LogFront& log() override { return *this; }
  commands::ClusterNode& node() override { return *this; }
  Permit TryPermit() override { return nullptr; }
  bool ServesStaleReads() const override { return true; }
  bool HoldsLease() const override { return false; }
  void RequestConfirmation(uint64_t) override {}

  aof::AdmissionState Admission(bool, uint64_t, aof::PlaceClaim&) override { return {}; }
  std::string RefusalReason() const override { return {}; }
  std::string UnsavedReason() const override { return {}; }
  void FlushTurn() override {}
  aof::LogPosition synced() const override { return tail(); }
  Status WaitFor(aof::LogPosition) override { return {}; }
  bool KeepsUncoveredChanges() const override { return false; }
  Status PrepareRotation() override { return {}; }
  Status Rotate() override { return {}; }
  Result<aof::RotationPoint> FinishRotation() override {
    return aof::RotationPoint{.name = {}, .last_frame = index_, .term = term_};
  }
  void AbandonRotations() override {}
  void SetBase(uint64_t, const aof::RotationPoint&) override {}
  void ResizeRing(uint64_t) override {}
  aof::LogStats Stats() const override { return {}; }
  void CloseAdmission() override {}

  commands::ClusterView View() const override { return {}; }
  commands::LeaderView Leader() const override { return {}; }
  uint64_t cluster_id() const override { return 1; }
  int64_t CountReplicas(uint64_t) const override { return 0; }
  Status RequestTransfer(uint64_t) override { return {}; }
  Status RequestRemoval(uint64_t) override { return {}; }

  const uint64_t index_;
  const uint64_t term_;
};

// A temporary data directory with the parts of a store.
struct Site {
  explicit Site(std::string_view name, const Settings& settings = {})
      : path(fs::temp_directory_path() / fmt::format("holdfast-node-{}-{}", getpid(), name)) {
    fs::remove_all(path);
    engine_test::MustSet(config, {{"dir", path}, {"save", ""}, {"databases", "4"}});
    engine_test::MustSet(config, settings);
  }
  ~Site() { fs::remove_all(path); }
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;

  Result<std::unique_ptr<Db>> OpenStandalone(Settings settings = {}) {
    Options options = engine_test::OptionsOn(files, std::move(settings));
    options.directory = path;
    return Db::Open(options);
  }
  // Runs the commands in a standalone store, and returns the digest of its data.
  std::string Write(std::initializer_list<std::string> lines, Settings settings = {}) {
    const auto db = Must(OpenStandalone(std::move(settings)));
    for (const std::string& line : lines)
      EXPECT_THAT(Execute(*db->NewSession(), line), testing::Not(HasSubstr("ERR")));
    return engine_test::StateOf(*db);
  }
  // Opens the store of a node that has applied the entry `index`.
  void WithNodeStore(uint64_t index, const std::function<Status(Store&)>& use) {
    IdleRole role(index, 3);
    StoreParts node_parts = parts;
    node_parts.role = &role;
    const auto store = Must(Store::Open(node_parts));
    store->log().SkipFinalSave();
    Must(use(*store));
    Must(store->Close());
  }
  void SnapshotAt(uint64_t index) {
    WithNodeStore(index, [](Store& store) { return store.log().Save(); });
  }
  // The digest of the node's data, as a standalone store finds it in a backup.
  std::string StateOfBackup() {
    Site backup("backup");
    WithNodeStore(SnapshotIndex(), [&](Store& store) { return store.log().BackUp(backup.path); });
    return backup.Write({});
  }
  NodeIdentity Init() { return Must(InitCluster(parts, kFirst, AddressOf(1))); }
  void Join() { Must(PrepareJoin(parts, {.cluster_id = 7, .id = kSecond})); }
  std::optional<NodeIdentity> Identity() { return Must(ReadNodeIdentity(files, config)); }
  uint64_t SnapshotIndex() { return Must(ReadSnapshotIndex(files, config)); }
  uint64_t Term() { return Must(VoteFile::Open(files, RaftDirectory(config))).vote().term; }
  aof::Manifest Manifest() { return Must(aof::ReadManifest(files, ManifestPath(config))); }
  ListedCheckpoint Newest() {
    return Must(ReadNewestCheckpoint(files, config, Manifest())).value();
  }
  std::unique_ptr<RaftLog> OpenLog() {
    return Must(RaftLog::Open(
        {.file_system = &files, .random = &random, .directory = RaftDirectory(config)},
        SnapshotIndex()));
  }
  void AppendUpTo(uint64_t index, uint64_t term) {
    const auto log = OpenLog();
    while (log->last_index() < index) log->Append(MakeEntry(term, 1, std::string(BarrierNote())));
    while (log->NeedsFlush()) Must(log->Flush());
  }
  void CopyFrom(const Site& other) {
    fs::remove_all(path);
    fs::copy(other.path, path, fs::copy_options::recursive);
  }
  void ReceiveFrom(Site& other) {
    fs::remove_all(IncomingDirectory(config));
    fs::copy(other.Newest().path, IncomingDirectory(config));
  }
  std::vector<std::string> Names() { return Must(files.List(ManifestDirectory(config))); }
  std::string Segment() {
    for (const std::string& name : Must(files.List(RaftDirectory(config)))) {
      if (name != "raft.node" && name != "raft.vote") return RaftDirectory(config) + "/" + name;
    }
    return {};
  }
  void FlipByte(const std::string& file, uint64_t offset) {
    std::string bytes = Must(ReadWholeFile(files, file, UINT32_MAX));
    bytes.at(offset) ^= 1;
    Must(WriteWholeFile(files, file, bytes));
  }

  const std::string path;
  config::Config config;
  InterruptedFiles files;
  SystemClock clock;
  SystemRandom random;
  engine_test::RecordingLogger logger;
  StoreParts parts{.config = &config,
                   .clock = &clock,
                   .random = &random,
                   .file_system = &files,
                   .logger = &logger};
};

struct CheckRun final : aof::CheckConsole {
  CheckRun(std::initializer_list<std::string_view> args) {
    aof::PosixFileSystem files;
    code = aof::RunAofCheck(files, {args.begin(), args.size()}, *this, {}, snapshot::Checkpoints());
  }
  void Print(std::string_view line) override { (said += line) += '\n'; }
  void PrintError(std::string_view line) override { Print(line); }
  void Progress(uint64_t, uint64_t) override {}
  bool Confirm(const std::string&) override { return true; }

  std::string said;
  int code = -1;
};

TEST(NodeFile, KeepsItsFormatAndNoticesEveryChange) {
  const NodeFile node{.identity = {.cluster_id = 10,
                                   .group_id = 1,
                                   .id = 2,
                                   .seeds = {{"::1", 0, 7}},
                                   .replaces = 3},
                      .recovered_from = 4};
  const std::string text = FormatNodeFile(node);
  EXPECT_THAT(text,
              testing::StartsWith("holdfast-node 1\ncluster 000000000000000a\ngroup 00000001\n"
                                  "id 0000000000000002\nreplaces 0000000000000003\n"
                                  "recovered-from 0000000000000004\nseed ::1 0 7\nchecksum "));
  EXPECT_EQ(FormatNodeFile(Must(ParseNodeFile(text, "f"))), text);
  for (size_t i = 0; i < text.size(); ++i) {
    std::string changed = text;
    changed[i] ^= 2;
    EXPECT_THAT(ErrorOf(ParseNodeFile(changed, "f")), HasSubstr("f is damaged"));
    EXPECT_THAT(ErrorOf(ParseNodeFile(text.substr(0, i), "f")), HasSubstr("f is damaged"));
  }
  const std::string newer = "holdfast-node 2\n";
  EXPECT_THAT(
      ErrorOf(ParseNodeFile(fmt::format("{}checksum {:08x}\n", newer, aof::Crc32c(0, newer)), "f")),
      HasSubstr("format version 2"));
}

TEST(NodeDirectory, InitKeepsAllDataWhateverTheSettingsSay) {
  for (const char* appendonly : {"yes", "no"}) {
    Site site("init", {{"eviction-action", "drop"},
                       {"appendonly", appendonly},
                       {"maxmemory", "1"},
                       {"maxmemory-policy", "allkeys-lru"},
                       {"max-disk", "1"}});
    EXPECT_FALSE(site.Identity());
    const std::string state =
        site.Write({"SET a 1", "RPUSH l x y", "SAVE", "SET b 2"}, {{"eviction-action", "drop"}});
    const NodeIdentity identity = site.Init();
    EXPECT_EQ(site.config.Integer("max-disk"), 1);
    EXPECT_EQ(site.Identity().value().cluster_id, identity.cluster_id);
    EXPECT_EQ(site.Term(), 1U);
    EXPECT_THAT(site.Names(), testing::UnorderedElementsAre("appendonly.aof.manifest", "raft",
                                                            "appendonly.aof.1.checkpoint"));
    const uint64_t index = site.SnapshotIndex();
    EXPECT_EQ(site.OpenLog()->TermOf(index), 1U);
    EXPECT_EQ(site.OpenLog()->MembersAt(index).members, BaseAt(index, 1).members);
    EXPECT_THAT(ErrorOf(site.OpenStandalone()), HasSubstr("belongs to a node"));
    EXPECT_THAT(ErrorOf(InitCluster(site.parts, 5, AddressOf(1))), HasSubstr("already belongs"));
    engine_test::MustSet(site.config,
                         {{"maxmemory", "0"}, {"max-disk", "0"}, {"appendonly", "yes"}});
    EXPECT_EQ(site.StateOfBackup(), state);
  }
}

TEST(NodeDirectory, AnInterruptedInitLeavesAStandaloneStoreOrANode) {
  Site site("init");
  const std::string state = site.Write({"SET a 1"});
  int steps = 0;
  for (; !site.Identity(); ++steps) {
    site.files.Arm(steps, "/raft/");
    static_cast<void>(InitCluster(site.parts, kFirst, AddressOf(1)));
    site.files.Disarm();
  }
  EXPECT_GT(steps, 5);
  EXPECT_EQ(site.OpenLog()->last_index(), site.SnapshotIndex());
  EXPECT_EQ(site.StateOfBackup(), state);
}

TEST(NodeDirectory, JoinNeedsAnEmptyDirectoryAndCanBeRepeated) {
  Site site("join");
  const NodeIdentity wanted{.cluster_id = 7, .id = kSecond, .seeds = {AddressOf(1)}, .replaces = 9};
  {
    const auto running = Must(site.OpenStandalone());
    EXPECT_THAT(ErrorOf(PrepareJoin(site.parts, wanted)), HasSubstr("is locked"));
    EXPECT_THAT(ErrorOf(InitCluster(site.parts, kFirst, AddressOf(1))), HasSubstr("is locked"));
  }
  EXPECT_THAT(ErrorOf(PrepareJoin(site.parts, wanted)), HasSubstr("holds a data set"));
  EXPECT_THAT(ErrorOf(RecoverAsSingleNode(site.parts, AddressOf(1))), HasSubstr("cluster init"));
  fs::remove_all(ManifestDirectory(site.config));
  Must(WriteWholeFile(site.files, site.path + "/dump.rdb", "REDIS"));
  EXPECT_THAT(ErrorOf(PrepareJoin(site.parts, wanted)), HasSubstr("holds a data set"));
  fs::remove_all(site.path);
  for (int steps = 0; !site.Identity(); ++steps) {
    site.files.Arm(steps);
    static_cast<void>(PrepareJoin(site.parts, wanted));
    site.files.Disarm();
  }
  EXPECT_EQ(FormatNodeFile({site.Identity().value()}), FormatNodeFile({wanted}));
  EXPECT_EQ(site.SnapshotIndex(), 0U);
  site.WithNodeStore(0, [](Store&) { return Status(); });
  EXPECT_THAT(CheckRun({site.path}).said, HasSubstr("has no checkpoint yet"));
  EXPECT_THAT(ErrorOf(PrepareJoin(site.parts, wanted)), HasSubstr("already belongs"));
  EXPECT_THAT(ErrorOf(RecoverAsSingleNode(site.parts, AddressOf(1))), HasSubstr("not received"));
  const auto lock = Must(LockNode(site.parts));
  EXPECT_THAT(ErrorOf(LockNode(site.parts)), HasSubstr("is locked"));
}

TEST(NodeDirectory, MissingAndForeignFilesAreRefused) {
  Site whole("whole");
  whole.Join();
  Site site("part");
  for (const char* name : {"appendonly.aof.manifest", "raft/raft.node", "raft/raft.vote"}) {
    site.CopyFrom(whole);
    fs::remove(ManifestDirectory(site.config) + "/" + name);
    EXPECT_THAT(ErrorOf(ReadNodeIdentity(site.files, site.config)),
                testing::AllOf(HasSubstr(name), HasSubstr("cluster replace")));
  }
  site.CopyFrom(whole);
  Must(WriteNodeFile(site.files, site.config, {.identity = {.cluster_id = 8, .id = kSecond}}));
  EXPECT_THAT(ErrorOf(ReadNodeIdentity(site.files, site.config)), HasSubstr("different clusters"));
}

TEST(NodeDirectory, RecoveryNeverStartsHalfDoneAndCanBeFinished) {
  Site before("before");
  const uint64_t old_id = before.Init().cluster_id;
  before.AppendUpTo(6, 4);
  Must(VoteFile::Create(before.files, RaftDirectory(before.config), {.term = 8}));
  Site site("recover");
  int refused_starts = 0;
  bool finished = false;
  for (int steps = 0; !finished; ++steps) {
    site.CopyFrom(before);
    site.files.Arm(steps);
    finished = RecoverAsSingleNode(site.parts, AddressOf(5)).has_value();
    site.files.Disarm();
    if (const auto identity = ReadNodeIdentity(site.files, site.config); !identity) {
      EXPECT_THAT(ErrorOf(identity), HasSubstr("was interrupted"));
      ++refused_starts;
    } else {
      EXPECT_EQ(identity->value().cluster_id == old_id, site.OpenLog()->last_index() == 6);
    }
    if (!finished) Must(RecoverAsSingleNode(site.parts, AddressOf(5)));
    EXPECT_NE(site.Identity().value().cluster_id, old_id);
    const auto log = site.OpenLog();
    EXPECT_GT(site.Term(), 8U);
    EXPECT_EQ(log->TermOf(log->last_index()), site.Term());
    EXPECT_EQ(log->TermOf(6), 4U);
    EXPECT_THAT(log->MembersAt(log->last_index()).members.list,
                testing::ElementsAre(Member{kFirst, true, AddressOf(5)}));
  }
  EXPECT_GT(refused_starts, 2);
}

TEST(NodeDirectory, InstallKeepsOnlyAMatchingLogAndNeverGoesBack) {
  Site leader("leader");
  const std::string state = leader.Write({"SET a 1"});
  leader.Init();
  leader.SnapshotAt(10);
  Site before("before");
  before.Init();
  before.AppendUpTo(12, 3);
  Site site("install");
  const auto install = [&](const LogPoint& base) {
    site.ReceiveFrom(leader);
    return InstallCheckpoint(site.parts, base);
  };
  site.CopyFrom(before);
  EXPECT_THAT(ErrorOf(install(BaseAt(11, 3))), HasSubstr("ends at entry 10"));
  Must(install(BaseAt(10, 3)));
  EXPECT_EQ(site.OpenLog()->last_index(), 12U);
  EXPECT_EQ(site.Names().size(), 3U);
  EXPECT_EQ(site.StateOfBackup(), state);
  site.SnapshotAt(12);
  Must(install(BaseAt(10, 3)));
  EXPECT_EQ(site.SnapshotIndex(), 12U);
  EXPECT_EQ(site.OpenLog()->last_index(), 12U);
  EXPECT_FALSE(fs::exists(IncomingDirectory(site.config)));

  site.CopyFrom(before);
  site.FlipByte(site.Segment(), 60);
  Must(install(BaseAt(10, 3)));
  EXPECT_EQ(site.OpenLog()->last_index(), 10U);

  bool finished = false;
  for (int steps = 0; !finished; ++steps) {
    site.CopyFrom(before);
    site.files.Arm(steps);
    finished = install(BaseAt(10, 5)).has_value();
    site.files.Disarm();
    const bool switched = site.SnapshotIndex() == 10;
    EXPECT_TRUE(switched || !finished);
    EXPECT_EQ(site.OpenLog()->last_index(), switched ? 10U : 12U);
    EXPECT_EQ(site.OpenLog()->TermOf(10), switched ? 5U : 3U);
    Must(install(BaseAt(10, 5)));
    EXPECT_EQ(site.Newest().metadata, leader.Newest().metadata);
  }
}

TEST(NodeDirectory, ToolsLeaveANodeAloneAndWorkOnItsBackup) {
  Site site("tools");
  site.Write({"SET a 1"});
  site.Init();
  Site backup("backup");
  site.WithNodeStore(40, [&](Store& store) { return store.log().BackUp(backup.path); });
  const std::string state = backup.Write({"SET b 2"});
  const std::string exported = backup.path + "/exported";
  const CheckRun run({"--export", exported, backup.path});
  EXPECT_EQ(run.code, aof::kCheckSound) << run.said;
  EXPECT_EQ(Site("import").Write({}, {{"import", exported}}), state);
  Site again("again", {{"import", backup.path}});
  again.Init();
  EXPECT_EQ(again.StateOfBackup(), state);

  const CheckRun checked({site.path});
  EXPECT_EQ(checked.code, aof::kCheckSound);
  EXPECT_THAT(checked.said, HasSubstr("the node checks it when it starts"));
  for (const std::string& path : {site.path, site.Segment()}) {
    for (const CheckRun& refused :
         {CheckRun({"--fix", path}), CheckRun({"--export", exported, path}),
          CheckRun({"--truncate-to-timestamp", "1", path})}) {
      EXPECT_EQ(refused.code, aof::kCheckFailed);
      EXPECT_THAT(refused.said, HasSubstr("BACKUP TO"));
    }
    EXPECT_THAT(ErrorOf(Site("import").OpenStandalone({{"import", path}})), HasSubstr("BACKUP TO"));
  }
  site.FlipByte(site.Newest().path + "/CURRENT", 0);
  const CheckRun damaged({site.path});
  EXPECT_EQ(damaged.code, aof::kCheckDamaged);
  EXPECT_THAT(damaged.said, HasSubstr("cluster replace"));
  fs::remove(ManifestPath(site.config));
  EXPECT_THAT(CheckRun({"--fix", site.path}).said, HasSubstr("cannot be rebuilt"));
  EXPECT_FALSE(fs::exists(ManifestPath(site.config)));
}

class SnapshotTransferTest : public testing::Test {
 protected:
  // Random bytes do not compress, so the table has several chunks.
  SnapshotTransferTest() {
    {
      const auto db = Must(leader_.OpenStandalone());
      SeededRandom random(1);
      std::string value(3 * kSnapshotChunkBytes, '\0');
      for (char& byte : value) byte = static_cast<char>(random.Next());
      db->NewSession()->Execute({"SET", "large", value});
    }
    leader_.Init();
    leader_.SnapshotAt(10);
    follower_.Join();
    sender_ = std::make_unique<SnapshotSender>(PartsOf(leader_));
    RestartReceiver();
  }

  StoreParts PartsOf(const Site& site) {
    StoreParts parts = site.parts;
    parts.clock = &clock_;
    return parts;
  }
  void RestartReceiver() {
    requests_.clear();
    const auto send = [this](NodeId, Message message) {
      requests_.push_back(std::get<ChunkRequest>(std::move(message)));
    };
    const auto on_received = [this](const LogPoint& base) { received_.push_back(base.index); };
    receiver_ = std::make_unique<SnapshotReceiver>(
        PartsOf(follower_), SnapshotTransfer::Callbacks{send, on_received}, [] { return false; });
  }
  // Answers requests until there are none, or until that many bytes have been sent.
  uint64_t Pump(uint64_t most_bytes = UINT64_MAX, const std::function<void(Chunk&)>& change = {}) {
    uint64_t bytes = 0;
    while (!requests_.empty() && bytes < most_bytes) {
      Chunk chunk = sender_->Answer(kSecond, requests_.front());
      requests_.pop_front();
      bytes += chunk.bytes.size();
      if (change) change(chunk);
      receiver_->OnChunk(kFirst, chunk);
      receiver_->Tick();
    }
    return bytes;
  }
  void Wait(int64_t ms) {
    clock_.elapsed_ms += ms;
    sender_->CloseIdle();
    receiver_->Tick();
  }
  void Offer(uint64_t index) { receiver_->OnOffer(kFirst, BaseAt(index, 3)); }

  SteppedClock clock_;
  Site leader_{"leader"};
  Site follower_{"follower"};
  std::unique_ptr<SnapshotSender> sender_;
  std::unique_ptr<SnapshotReceiver> receiver_;
  std::deque<ChunkRequest> requests_;
  std::vector<uint64_t> received_;
};

TEST_F(SnapshotTransferTest, SurvivesLossARestartAndNewerSnapshots) {
  Offer(9);
  EXPECT_EQ(Pump(), 0U);
  Offer(10);
  Pump(kSnapshotChunkBytes);
  EXPECT_EQ(requests_.size(), SnapshotReceiver::kWindow);
  const uint64_t done_bytes = receiver_->Progress().done_bytes;
  requests_.pop_front();
  Pump();
  Offer(11);
  Wait(SnapshotReceiver::kRepeatMs - 1);
  EXPECT_TRUE(requests_.empty());
  Wait(1);
  Pump(1);
  EXPECT_EQ(receiver_->Progress().done_bytes, done_bytes + kSnapshotChunkBytes);

  leader_.SnapshotAt(20);
  EXPECT_NE(sender_->Answer(5, {.snapshot_index = 20, .file = "CURRENT"}).checkpoint_id, 0U);
  EXPECT_EQ(sender_->OldestIndex(), 10U);
  RestartReceiver();
  Offer(10);
  EXPECT_LT(Pump(), 3 * kSnapshotChunkBytes / 2);
  EXPECT_THAT(received_, testing::ElementsAre(10));
  Wait(SnapshotSender::kIdleMs);
  EXPECT_EQ(sender_->OldestIndex(), std::nullopt);
  Offer(20);
  EXPECT_TRUE(requests_.empty());
  Must(InstallCheckpoint(follower_.parts, BaseAt(10, 3)));
  EXPECT_EQ(follower_.StateOfBackup(), leader_.StateOfBackup());
  receiver_->Resume();
  EXPECT_EQ(receiver_->Progress().total_bytes, 0U);
  Offer(20);
  EXPECT_EQ(requests_.size(), 1U);
}

TEST_F(SnapshotTransferTest, RepeatsLessOftenOnASlowLink) {
  Offer(10);
  Pump(1);
  const ChunkRequest first = requests_.front();
  Wait(SnapshotReceiver::kRepeatMs);
  for (int i = 0; i < 3; ++i) receiver_->OnChunk(kFirst, sender_->Answer(kSecond, first));
  requests_.clear();
  Wait(2 * SnapshotReceiver::kRepeatMs - 1);
  EXPECT_TRUE(requests_.empty());
  Wait(1);
  EXPECT_FALSE(requests_.empty());
  Wait(SnapshotReceiver::kGiveUpMs);
  EXPECT_EQ(receiver_->Progress().total_bytes, 0U);
}

TEST_F(SnapshotTransferTest, AStalledTransferYieldsAndItsTablesAreKept) {
  Offer(10);
  Pump(2 * kSnapshotChunkBytes);
  leader_.SnapshotAt(20);
  EXPECT_TRUE(fs::remove(snapshot::HotListPath(leader_.Newest().path)));
  Wait(SnapshotReceiver::kRepeatsUntilStalled * SnapshotReceiver::kRepeatMs);
  requests_.clear();
  Offer(20);
  EXPECT_LT(Pump(), 3 * kSnapshotChunkBytes / 2);
  EXPECT_THAT(received_, testing::ElementsAre(20)) << follower_.logger.lines();
  EXPECT_TRUE(leader_.logger.Has("Sent the snapshot at entry 20"));
}

TEST_F(SnapshotTransferTest, WrongChunksAndRequestsAreRefused) {
  using Metadata = snapshot::CheckpointMetadata;
  const auto in_metadata = [](std::function<void(Metadata&)> edit) {
    return [change = std::move(edit)](Chunk& chunk) {
      Metadata metadata = Must(snapshot::ParseCheckpoint(chunk.bytes, "chunk"));
      change(metadata);
      chunk.bytes = snapshot::FormatCheckpoint(metadata);
      chunk.file_bytes = chunk.bytes.size();
    };
  };
  const auto flip = [](Chunk& chunk) {
    if (chunk.offset == kSnapshotChunkBytes) chunk.bytes[5] ^= 1;
  };
  const std::pair<std::function<void(Chunk&)>, const char*> faults[] = {
      {flip, "checksum"},
      {[](Chunk& chunk) { chunk.bytes += 'x'; }, "wrong size"},
      {in_metadata([](Metadata& m) { m.cut_frame = 11; }), "does not match the offer"},
      {in_metadata([](Metadata& m) { m.files.back().name = "z\n"; }), "invalid name"},
      {in_metadata([](Metadata& m) { m.files.back().bytes = UINT64_MAX; }), "invalid size"},
      {in_metadata([](Metadata& m) { m.files.back().bytes = INT64_MAX / 2; }), "are free"}};
  for (const auto& [change, reason] : faults) {
    Offer(10);
    Pump(UINT64_MAX, change);
    EXPECT_THAT(follower_.logger.lines(), HasSubstr(reason));
    EXPECT_FALSE(fs::exists(IncomingDirectory(follower_.config)));
    Offer(10);
    EXPECT_TRUE(requests_.empty());
    Wait(SnapshotReceiver::kPauseAfterErrorMs);
  }
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(sender_->Answer(5, {10, "../appendonly.aof.manifest", 0}).checkpoint_id, 0U);
    EXPECT_EQ(sender_->Answer(5, {10, "CURRENT", 1000}).checkpoint_id, 0U);
  }
  EXPECT_LT(std::ranges::count(leader_.logger.lines(), '\n'), 50);
  Offer(10);
  Pump();
  EXPECT_THAT(received_, testing::ElementsAre(10));
}

TEST_F(SnapshotTransferTest, RunsOnItsThreads) {
  std::unique_ptr<SnapshotTransfer> receiving;
  std::atomic<bool> received = false;
  const auto answer = [&](NodeId, Message message) {
    receiving->OnChunk(kFirst, std::get<Chunk>(std::move(message)));
  };
  const auto sending = Must(SnapshotTransfer::Start(PartsOf(leader_), {answer, {}}));
  const auto ask = [&](NodeId, Message message) {
    sending->OnRequest(kSecond, std::get<ChunkRequest>(std::move(message)));
  };
  receiving = Must(SnapshotTransfer::Start(PartsOf(follower_),
                                           {ask, [&](const LogPoint&) { received = true; }}));
  receiving->OnOffer(kFirst, BaseAt(10, 3));
  ASSERT_TRUE(sim::Eventually([&] { return received.load(); }));
  EXPECT_GT(receiving->Progress().done_bytes, 3 * kSnapshotChunkBytes);
  EXPECT_EQ(sending->OldestSentIndex(), 10U);
  receiving->Resume();
  EXPECT_TRUE(sim::Eventually([&] { return receiving->Progress().total_bytes == 0; }));
}

}  // namespace
}  // namespace holdfast::cluster::directory_test
