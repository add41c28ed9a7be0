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
#include <map>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <variant>

#include "aof/check/checker.h"
#include "aof/format/crc32c.h"
#include "aof/format/request_parser.h"
#include "aof/posix_file_system.h"
#include "aof/write/log_front.h"
#include "engine/core/cluster_role.h"
#include "engine/core/primary_position.h"
#include "engine/persistence/replay/follower.h"
#include "engine/persistence/store_persistence.h"
#include "engine/scratch/position_tracker.h"
#include "engine/scratch/rdb_file_export.h"
#include "engine/scratch/scratch_replay.h"
#include "engine/store.h"
#include "engine/support/whole_file.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/files/node_inspection.h"
#include "server/cluster/files/snapshot_receiver.h"
#include "server/cluster/files/snapshot_sender.h"
#include "server/cluster/files/snapshot_transfer.h"
#include "server/cluster/log/vote_file.h"
#include "server/cluster/raft/health.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/strings_file.h"
#include "snapshot/checkpoint/text_file.h"
#include "tests/sim/eventually.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/sim/test_size.h"
#include "tests/unit/cluster/idle_role.h"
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
    WithNodeStore(SnapshotIndex(),
                  [&](Store& store) { return store.log().BackUp(backup.path, /*partial=*/false); });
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
  // Appends an entry with one command, in a segment of its own.
  void AppendCommand(UnixMs unix_ms, std::initializer_list<std::string_view> command) {
    const auto log = Must(RaftLog::Open({.file_system = &files,
                                         .random = &random,
                                         .directory = RaftDirectory(config),
                                         .segment_bytes = 1},
                                        SnapshotIndex()));
    std::string payload;
    aof::AppendRequest(payload, {command.begin(), command.size()});
    log->Append(MakeEntry(3, unix_ms, std::move(payload)));
    while (log->NeedsFlush()) Must(log->Flush());
  }
  std::map<std::string, std::string> Contents() {
    std::map<std::string, std::string> contents;
    for (const auto& entry : fs::recursive_directory_iterator(path)) {
      if (entry.is_regular_file())
        contents[entry.path()] = Must(ReadWholeFile(files, entry.path(), UINT32_MAX));
    }
    return contents;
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
    PositionTracker position(files);
    RdbFileExport rdb_export(files);
    ScratchReplay replay(files, /*in_place=*/true);
    const auto screen = [](std::span<const std::string_view> command, bool) -> Result<std::string> {
      return command.front() == "FOREIGN" ? "it is unknown" : "";
    };
    code = aof::RunAofCheck(files, {args.begin(), args.size()}, *this, {}, snapshot::Checkpoints(),
                            screen,
                            {.rdb_export = &rdb_export,
                             .sync_tracker = &position,
                             .open_node = InspectNode,
                             .replay = &replay});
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
                       {"max-disk", "1mb"}});
    EXPECT_FALSE(site.Identity());
    const std::string state =
        site.Write({"SET a 1", "RPUSH l x y", "SAVE", "SET b 2"}, {{"eviction-action", "drop"}});
    const NodeIdentity identity = site.Init();
    EXPECT_EQ(site.config.Integer("max-disk"), 1 << 20);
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
  site.AppendUpTo(40, 3);
  Site backup("backup");
  site.WithNodeStore(
      40, [&](Store& store) { return store.log().BackUp(backup.path, /*partial=*/false); });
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
  EXPECT_THAT(checked.said, HasSubstr("its log ends with term 3, entry 40"));
  EXPECT_THAT(CheckRun({"--export", site.path + ".export", site.Segment()}).said,
              HasSubstr("data directory"));
  for (const std::string& path : {site.path, site.Segment()}) {
    for (const CheckRun& refused :
         {CheckRun({"--fix", path}), CheckRun({"--truncate-to-timestamp", "1", path})}) {
      EXPECT_EQ(refused.code, aof::kCheckFailed);
      EXPECT_THAT(refused.said, HasSubstr("cluster replace"));
    }
    EXPECT_THAT(ErrorOf(Site("import").OpenStandalone({{"import", path}})), HasSubstr("BACKUP TO"));
  }
  site.FlipByte(site.Newest().path + "/CURRENT", 0);
  const CheckRun damaged({site.path});
  EXPECT_EQ(damaged.code, aof::kCheckDamaged);
  EXPECT_THAT(damaged.said, HasSubstr("the node restores it when it starts"));
  fs::remove(site.Newest().path + "/SPARES");
  EXPECT_THAT(CheckRun({site.path}).said, HasSubstr("cluster replace"));
  fs::remove(ManifestPath(site.config));
  EXPECT_THAT(CheckRun({"--fix", site.path}).said, HasSubstr("cannot be rebuilt"));
  EXPECT_FALSE(fs::exists(ManifestPath(site.config)));
}

// Returns the error with which the node would refuse to start. It may change the files.
std::string StartErrorOf(Site& site) {
  const auto start = [&site]() -> Status {
    HF_TRY(ReadNodeIdentity(site.files, site.config));
    const RaftLogOptions options{.file_system = &site.files,
                                 .directory = RaftDirectory(site.config)};
    HF_TRY(VoteFile::Open(site.files, options.directory));
    HF_TRY(RaftLog::Open(options, site.SnapshotIndex()));
    return {};
  };
  const Status started = start();
  return started ? "" : started.error().message;
}

TEST(NodeCheck, JudgesDamageAsTheStartDoesAndChangesNothing) {
  Site whole("whole");
  whole.Init();
  whole.AppendCommand(1000, {"SET", "a", "1"});
  whole.AppendCommand(2000, {"SET", "b", "2"});
  whole.AppendUpTo(5, 3);
  Must(WriteWholeFile(whole.files, RaftDirectory(whole.config) + "/segment.tmp", "leftover"));
  Site site("damaged");
  int refused = 0;
  int torn = 0;
  for (const auto& [path, bytes] : whole.Contents()) {
    if (!path.contains("/raft/")) continue;
    const std::string copy = site.path + path.substr(whole.path.size());
    const size_t used = std::min<size_t>(bytes.find('\0'), bytes.size());
    // The round after the last offset removes the file.
    for (size_t at = 0, step = size_t{61} * kTestStride; at < used + step; at += step) {
      SCOPED_TRACE(fmt::format("{} at {}", path, at));
      site.CopyFrom(whole);
      at < used ? site.FlipByte(copy, at) : static_cast<void>(fs::remove(copy));
      const auto before = site.Contents();
      const CheckRun run({site.path});
      EXPECT_TRUE(site.Contents() == before);
      const std::string error = StartErrorOf(site);
      const bool is_torn = run.said.contains("torn end");
      EXPECT_EQ(run.code, error.empty() && !is_torn ? aof::kCheckSound : aof::kCheckDamaged);
      EXPECT_THAT(run.said, HasSubstr(error));
      EXPECT_TRUE(error.empty() || (!is_torn && run.said.contains("cluster replace"))) << run.said;
      refused += error.empty() ? 0 : 1;
      torn += is_torn ? 1 : 0;
    }
  }
  EXPECT_GT(refused, 3);
  EXPECT_TRUE(torn > 0 || kTestStride > 1);
  whole.AppendCommand(3000, {"FOREIGN"});
  const CheckRun foreign({"--json", whole.path});
  EXPECT_EQ(foreign.code, aof::kCheckDamaged);
  EXPECT_THAT(foreign.said, HasSubstr(R"("verdict":"unsupported")"));
}

// Returns the sorted commands of the export up to `time`, or else the refusal.
std::string ExportOf(Site& site, std::string_view time, int code = aof::kCheckSound) {
  const std::string path = site.path + ".export";
  const CheckRun run({"--truncate-to-timestamp", time, "--export", path, site.path});
  EXPECT_EQ(run.code, code) << run.said;
  EXPECT_FALSE(fs::exists(path + ".temp"));
  if (!fs::exists(path)) return run.said;
  EXPECT_THAT(run.said, HasSubstr("may lack writes that the cluster has acknowledged"));
  const std::string bytes = Must(ReadWholeFile(site.files, path, UINT32_MAX));
  fs::remove(path);
  std::vector<std::string> commands;
  for (size_t at = 0, end = 0; (end = bytes.find("\r\n", at)) != std::string::npos; at = end + 2) {
    if (bytes[at] == '*') {
      commands.emplace_back();
    } else if (bytes[at] != '$') {
      commands.back() += bytes.substr(at, end - at) + ' ';
    }
  }
  std::ranges::sort(commands);
  return std::accumulate(commands.begin(), commands.end(), std::string());
}

// The entries are from the year 2096, so the checkpoint of `cluster init` is older. The second
// checkpoint lacks their keys, which shows whether an export has started from it.
TEST(NodeCheck, ExportsAPrefixOfTheLogFromTheRightCheckpoint) {
  Site site("export", {{"snapshot-keep", "2"}});
  site.Write({"SET a 0"});
  site.Init();
  site.AppendCommand(4'000'000'001'000, {"SET", "b", "1"});
  site.AppendCommand(4'000'000'002'000, {"SET", "c", "2"});
  site.SnapshotAt(4);
  site.AppendCommand(4'000'000'003'500, {"FLUSHALL"});
  site.AppendCommand(4'000'000'002'500, {"SET", "d", "3"});  // The next leader's clock is behind.
  EXPECT_EQ(ExportOf(site, "4000000000"), "SET a 0 ");
  EXPECT_EQ(ExportOf(site, "4000000001"), "SET a 0 SET b 1 ");
  EXPECT_THAT(ExportOf(site, "4000000003.499", aof::kCheckFailed),
              HasSubstr(": 4000000002.000@4, 4000000002.500@6"));
  EXPECT_EQ(ExportOf(site, "4000000002.000@4"), "SET a 0 ");
  EXPECT_EQ(ExportOf(site, "4000000005"), "SET d 3 ");
  EXPECT_THAT(ExportOf(site, "1", aof::kCheckFailed), HasSubstr("(Unix time 4000000003.500)"));
  EXPECT_THAT(CheckRun({"--stats", site.path}).said,
              HasSubstr("the last time before it is 4000000002.000@4"));

  Site damaged("damaged");
  const std::string newest = fs::path(site.Newest().path).filename();
  for (const std::string& name :
       {newest + "/HOLDFAST", newest + "/CURRENT", std::string("raft/raft.node")}) {
    damaged.CopyFrom(site);
    damaged.FlipByte(aof::JoinPath(ManifestDirectory(damaged.config), name), 0);
    EXPECT_EQ(CheckRun({damaged.path}).code, aof::kCheckDamaged);
    EXPECT_EQ(ExportOf(damaged, "4000000002.499", aof::kCheckDamaged),
              name.starts_with("raft") ? "SET a 0 " : "SET a 0 SET b 1 SET c 2 ");
  }

  {
    const auto log = site.OpenLog();
    log->DropBefore(4);
    while (log->NeedsFlush()) Must(log->Flush());
  }
  EXPECT_THAT(ExportOf(site, "4000000001", aof::kCheckFailed),
              testing::ContainsRegex("from [^(]*.Unix time 4000000002.000. to"));
  Site joining("joining");
  joining.Join();
  EXPECT_THAT(ExportOf(joining, "4000000001", aof::kCheckFailed), HasSubstr("not received any"));
}

constexpr std::string_view kWholeNote =
    "holdfast-position-1 whole 0123456789012345678901234567890123456789 7 0 127.0.0.1 1";
constexpr std::string_view kPartialNote = "holdfast-position-1 partial , 0 0 127.0.0.1 1";

// Saves a standalone store with one key and that position, as a backup of a cluster would have it.
void SaveWithPosition(Site& site, std::string_view note) {
  site.Write({"SET a 1"});
  const auto store = Must(Store::Open(site.parts));
  store->core().position().Set(ParseNote(note).value_or(PrimaryPosition{}));
  Must(store->log().Save());
  Must(store->Close());
}

// Returns the position that a node has once it has applied its whole log.
PrimaryPosition FinalPositionOf(Site& site) {
  PrimaryPosition position;
  const auto log = site.OpenLog();
  site.WithNodeStore(site.SnapshotIndex(), [&](Store& store) {
    Follower follower(store.execution());
    for (uint64_t index = site.SnapshotIndex() + 1; index <= log->last_index(); ++index) {
      const Entry entry = Must(log->Read(index, index, 1)).front();
      const FollowedFrame frames[] = {{index, entry.unix_ms, entry.payload}};
      Must(follower.Apply(frames, [](bool) {}));
    }
    position = store.core().position().Get().position;
    return Status();
  });
  return position;
}

TEST(NodeDirectory, InitForgetsThePrimaryAndRefusesIncompleteData) {
  Site whole("whole");
  SaveWithPosition(whole, kWholeNote);
  ASSERT_TRUE(whole.config.SetAtStart("replicaof", std::vector<std::string>{"127.0.0.1", "1"}));
  whole.Init();
  EXPECT_FALSE(whole.logger.Has("the primary is"));
  EXPECT_EQ(whole.config.Text("replicaof"), "127.0.0.1 1");
  EXPECT_FALSE(FinalPositionOf(whole).primary);

  Site partial("partial");
  SaveWithPosition(partial, kPartialNote);
  EXPECT_THAT(ErrorOf(InitCluster(partial.parts, kFirst, AddressOf(1))), HasSubstr("only a part"));
  EXPECT_FALSE(partial.Identity());
  EXPECT_THAT(ExportOf(partial, "4000000000", aof::kCheckFailed), HasSubstr("is incomplete"));
}

TEST(NodeDirectory, RecoveryForgetsThePrimaryButNotThatDataIsIncomplete) {
  for (const std::string_view note : {kWholeNote, kPartialNote}) {
    Site site("recover");
    site.Init();
    site.AppendCommand(4'000'000'001'000, {"SET", "b", "1"});
    site.AppendCommand(4'000'000'002'000, {kNoteCommand, note});
    EXPECT_TRUE(FinalPositionOf(site).primary);
    Must(RecoverAsSingleNode(site.parts, AddressOf(5)));
    EXPECT_TRUE(site.logger.Has("was a replica of 127.0.0.1:1"));
    const PrimaryPosition position = FinalPositionOf(site);
    EXPECT_FALSE(position.primary);
    EXPECT_EQ(position.id, "");
    EXPECT_EQ(position.incomplete, note == kPartialNote);
    if (!position.incomplete) continue;
    // The recovery has logged today's time after these entries, so a time alone is ambiguous.
    EXPECT_THAT(ExportOf(site, "4000000002.000@4", aof::kCheckFailed), HasSubstr("is incomplete"));
    EXPECT_EQ(ExportOf(site, "4000000001.000@3"), "SET b 1 ");
  }
}

TEST(NodeCheck, TheLogMayCompleteACheckpointOfAFullSynchronization) {
  Site site("partial");
  site.Init();
  site.AppendCommand(4'000'000'001'000, {kNoteCommand, kPartialNote});
  site.WithNodeStore(3, [](Store& store) {
    store.core().position().Set(ParseNote(kPartialNote).value_or(PrimaryPosition{}));
    return store.log().Save();
  });
  site.AppendCommand(4'000'000'002'000, {"SET", "b", "1"});
  const std::string rdb = site.path + ".rdb";
  EXPECT_THAT(CheckRun({"--export-rdb", rdb, site.path}).said, HasSubstr("data is incomplete"));
  site.AppendCommand(4'000'000'003'000, {kNoteCommand, kWholeNote});
  EXPECT_THAT(CheckRun({"--export-rdb", rdb, site.path}).said, HasSubstr("use --export instead"));
  EXPECT_FALSE(fs::exists(rdb));
  EXPECT_THAT(ExportOf(site, "4000000003"), testing::StartsWith("SET b 1 "));
}

using sim::SimulatedFileSystem;

void CopyToDisk(Site& site, SimulatedFileSystem& disk) {
  for (const auto& [path, bytes] : site.Contents()) disk.SetContents(path, bytes);
}

// Opens the files on `disk` as the start of a node does, and says what the directory holds.
std::string StartOn(FileSystem& disk, const config::Config& config) {
  const auto start = [&]() -> Result<std::string> {
    const auto identity = HF_TRY(ReadNodeIdentity(disk, config));
    const aof::LogLocation location = HF_TRY(aof::LocateLog(
        disk, config.Text("dir"), config.Text("appenddirname"), config.Text("appendfilename")));
    std::string data = "no data";
    if (location.checkpoint) {
      const std::string path = aof::JoinPath(location.directory, location.checkpoint->name);
      data = fmt::format("cut {}", HF_TRY(snapshot::ReadCheckpoint(disk, path)).cut_frame);
    }
    if (!identity) return "standalone, " + data;
    HF_TRY(VoteFile::Open(disk, RaftDirectory(config)));
    const uint64_t index = HF_TRY(ReadSnapshotIndex(disk, config));
    const auto log =
        HF_TRY(RaftLog::Open({.file_system = &disk, .directory = RaftDirectory(config)}, index));
    return fmt::format("node, {}, log to {} of term {}", data, log->last_index(),
                       log->TermOf(log->last_index()));
  };
  const Result<std::string> started = start();
  return started ? *started : started.error().message;
}

// Runs a change of the directory once for each of its calls, and lets the disk become full at that
// call, which leaves the same files as a kill there. The node then tries to start. The power may
// fail during any of this. `run` returns the result of the change, and leaves its files on the
// disk.
void ExpectOldOrNewData(const config::Config& config,
                        const std::function<Status(SimulatedFileSystem&, const sim::Fault&)>& run,
                        const testing::Matcher<std::string>& unfinished,
                        const testing::Matcher<std::string>& finished) {
  using Cut = sim::PowerCut;
  constexpr std::pair<Cut::Data, Cut::Names> kLosses[] = {
      {Cut::Data::kDropUnsynced, Cut::Names::kDropUnsynced},
      {Cut::Data::kDropUnsynced, Cut::Names::kKeepAll},
      {Cut::Data::kRandomSectors, Cut::Names::kRandomSubset}};
  bool is_last = false;
  uint64_t nth = 1;
  for (; !is_last && !testing::Test::HasFailure(); nth += kTestStride) {
    SimulatedFileSystem disk;
    const Status changed = run(disk, {.calls = sim::kChanges,
                                      .nth = nth,
                                      .for_ever = true,
                                      .code = ErrorCode::kNoSpace,
                                      .written_256ths = 128});
    is_last = disk.FaultsRaised() == 0;
    EXPECT_TRUE(changed || !is_last) << ErrorOf(changed);
    disk.ClearFaults();
    const size_t returned_at = disk.operations();
    const testing::Matcher<std::string> afterwards =
        changed ? finished : testing::Matcher<std::string>(testing::AnyOf(unfinished, finished));
    EXPECT_THAT(StartOn(disk, config), afterwards) << "full at call " << nth;
    for (size_t at = returned_at; at <= disk.operations(); ++at) {
      for (const auto& [data, names] : kLosses) {
        const auto left =
            disk.AfterPowerCut({.operation = at, .data = data, .names = names, .seed = nth + at});
        EXPECT_THAT(StartOn(*left, config), afterwards) << "full at call " << nth << ", cut " << at;
      }
    }
  }
  EXPECT_GT(nth, 10U);
}

// Runs `change` with the parts of `site` on a simulated disk that begins with the site's files.
auto OnCopyOf(Site& site, std::function<Status(const StoreParts&)> change) {
  return [&site, run = std::move(change)](SimulatedFileSystem& disk, const sim::Fault& fault) {
    CopyToDisk(site, disk);
    disk.FailAt(fault);
    StoreParts parts = site.parts;
    parts.file_system = &disk;
    return run(parts);
  };
}

TEST(NodeDirectoryFaults, ASnapshotFromTheLeaderLeavesTheOldOrTheNewData) {
  Site leader("leader");
  leader.Write({"SET a 1"});
  leader.Init();
  leader.SnapshotAt(10);
  const ListedCheckpoint offered = leader.Newest();
  Site site("install");
  site.Init();
  site.AppendUpTo(12, 3);
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): std::function frees its copy.
  for (const uint64_t term : {3U, 5U}) {
    const auto receive = [&](const StoreParts& parts) -> Status {
      // RocksDB needs real files, so the last step of Finish, which reads the tables, fails here.
      IncomingCheckpoint incoming(*parts.file_system, IncomingDirectory(site.config));
      HF_TRY_STATUS(incoming.Begin(offered.metadata, offered.metadata_bytes, false));
      for (size_t i = 0; i < incoming.entries().size(); ++i) {
        const std::string path = aof::JoinPath(offered.path, incoming.entries()[i].name);
        HF_TRY_STATUS(incoming.Append(i, Must(ReadWholeFile(leader.files, path, UINT32_MAX))));
      }
      const Status synced = incoming.Finish([] { return MakeError(ErrorCode::kBusy, "enough"); });
      if (!synced && synced.error().code == ErrorCode::kNoSpace) return synced;
      return InstallCheckpoint(parts, BaseAt(10, term));
    };
    ExpectOldOrNewData(
        site.config, OnCopyOf(site, receive), "node, cut 0, log to 12 of term 3",
        term == 3 ? "node, cut 10, log to 12 of term 3" : "node, cut 10, log to 10 of term 5");
  }
}

TEST(NodeDirectoryFaults, JoinAndReplaceLeaveAnEmptyDirectoryOrANode) {
  Site site("join");
  fs::create_directory(site.path);
  Must(WriteWholeFile(site.files, site.path + "/holdfast.lock", ""));
  const auto join = [](const StoreParts& parts) {
    return PrepareJoin(parts, {.cluster_id = 7, .id = kSecond, .replaces = kFirst});
  };
  ExpectOldOrNewData(site.config, OnCopyOf(site, join), "standalone, no data",
                     "node, no data, log to 0 of term 0");
}

TEST(NodeDirectoryFaults, RecoveryKeepsTheWholeLog) {
  Site site("recover");
  site.Init();
  site.AppendUpTo(5, 3);
  site.AppendCommand(1000, {kNoteCommand, kWholeNote});
  const auto recover = [](const StoreParts& parts) -> Status {
    HF_TRY(RecoverAsSingleNode(parts, AddressOf(5)));
    return {};
  };
  ExpectOldOrNewData(
      site.config, OnCopyOf(site, recover),
      testing::AnyOf("node, cut 0, log to 6 of term 3", HasSubstr("was interrupted: run")),
      "node, cut 0, log to 8 of term 4");
  // The advice works after a power failure at any point of the first attempt.
  SimulatedFileSystem disk;
  Must(OnCopyOf(site, recover)(disk, {.calls = 0}));
  for (size_t at = 0; at <= disk.operations(); ++at) {
    const auto left = disk.AfterPowerCut({.operation = at,
                                          .data = sim::PowerCut::Data::kRandomSectors,
                                          .names = sim::PowerCut::Names::kRandomSubset,
                                          .seed = at});
    StoreParts parts = site.parts;
    parts.file_system = left.get();
    Must(recover(parts));
    EXPECT_THAT(StartOn(*left, site.config),
                testing::ContainsRegex("node, cut 0, log to [89] of term [45]"));
  }
}

// RocksDB needs real files. So this is the real disk until `cluster init` has closed its store and
// takes the store's lock for the second time. From then on it is a simulated disk with a copy.
class SimulatedAfterSnapshot final : public FileSystem {
 public:
  SimulatedAfterSnapshot(Site& site, SimulatedFileSystem& disk, sim::Fault fault)
      : site_(site), disk_(disk), fault_(std::move(fault)), files_(&site.files) {}

  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    if (path.ends_with("holdfast.lock") && ++store_locks_ == 2) {
      CopyToDisk(site_, disk_);
      disk_.FailAt(fault_);
      files_ = &disk_;
    }
    return files_->Lock(path);
  }
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return files_->Open(path, mode);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return files_->Rename(from, to);
  }
  Status Unlink(const std::string& path) override { return files_->Unlink(path); }
  Status RemoveDirectory(const std::string& path) override { return files_->RemoveDirectory(path); }
  Status SyncDirectory(const std::string& path) override { return files_->SyncDirectory(path); }
  Status CreateDirectory(const std::string& path) override { return files_->CreateDirectory(path); }
  Result<std::vector<std::string>> List(const std::string& path) override {
    return files_->List(path);
  }
  Result<bool> Exists(const std::string& path) override { return files_->Exists(path); }
  Result<bool> IsDirectory(const std::string& path) override { return files_->IsDirectory(path); }
  Result<uint64_t> FreeBytes(const std::string& path) override { return files_->FreeBytes(path); }

 private:
  Site& site_;
  SimulatedFileSystem& disk_;
  const sim::Fault fault_;
  FileSystem* files_;
  int store_locks_ = 0;
};

TEST(NodeDirectoryFaults, InitLeavesAStandaloneStoreOrANode) {
  Site before("before");
  const std::string state = before.Write({"SET a 1", "SAVE", "SET b 2"});
  Site site("init");
  const auto init = [&](SimulatedFileSystem& disk, const sim::Fault& fault) -> Status {
    site.CopyFrom(before);
    SimulatedAfterSnapshot files(site, disk, fault);
    StoreParts parts = site.parts;
    parts.file_system = &files;
    HF_TRY(InitCluster(parts, kFirst, AddressOf(1)));
    return {};
  };
  ExpectOldOrNewData(site.config, init, "standalone, cut 0", "node, cut 0, log to 2 of term 1");

  // The steps up to that point run on the real disk, without power failures.
  for (int steps = 0; !fs::exists(RaftDirectory(site.config)); steps += kTestStride) {
    site.CopyFrom(before);
    site.files.Arm(steps);
    static_cast<void>(InitCluster(site.parts, kFirst, AddressOf(1)));
    site.files.Disarm();
    EXPECT_EQ(site.Write({}), state) << steps;
  }
}

class SnapshotTransferTest : public testing::Test {
 protected:
  // Random bytes do not compress, so the table has several chunks.
  SnapshotTransferTest() {
    {
      const auto db = Must(leader_.OpenStandalone());
      SeededRandom random(1);
      const auto session = db->NewSession();
      std::string value(3000, '\0');  // A longer string would give the checkpoint a feature.
      for (uint64_t bytes = 0; bytes < 3 * kSnapshotChunkBytes; bytes += value.size()) {
        for (char& byte : value) byte = static_cast<char>(random.Next());
        session->Execute({"SET", std::to_string(bytes), value});
      }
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

TEST_F(SnapshotTransferTest, TheSenderKnowsTheGenerationThatEachPeerAsksFor) {
  using testing::Pair;
  constexpr NodeId kThird = 0x33;
  EXPECT_NE(sender_->Answer(kThird, {10, "HOLDFAST", 0}).checkpoint_id, 0U);
  leader_.SnapshotAt(20);
  const ListedCheckpoint newest = leader_.Newest();
  Must(snapshot::PutTextFile(leader_.files, newest.path, snapshot::kStringsFile, "marker"));
  Must(snapshot::SealCheckpoint(leader_.files, newest.path, newest.metadata));
  Offer(20);
  Pump();
  EXPECT_THAT(sender_->RequestedGenerations(),
              testing::ElementsAre(Pair(kSecond, CheckpointGeneration::kSeparateStrings),
                                   Pair(kThird, CheckpointGeneration::kWithFeatures)));
  ASSERT_THAT(received_, testing::ElementsAre(20)) << follower_.logger.lines();
  Must(InstallCheckpoint(follower_.parts, BaseAt(20, 3)));
  EXPECT_TRUE(follower_.Newest().metadata_bytes.contains(snapshot::kSeparateStringsFeature));
  Wait(SnapshotSender::kIdleMs);
  EXPECT_TRUE(sender_->RequestedGenerations().empty());
}

TEST_F(SnapshotTransferTest, ACheckpointWithLargeStringsHasTheirGeneration) {
  leader_.SnapshotAt(20);
  const ListedCheckpoint newest = leader_.Newest();
  Must(snapshot::PutTextFile(leader_.files, newest.path, snapshot::kLargeStringsFile, "marker"));
  Must(snapshot::SealCheckpoint(leader_.files, newest.path, newest.metadata));
  Offer(20);
  Pump();
  EXPECT_THAT(sender_->RequestedGenerations(),
              testing::ElementsAre(testing::Pair(kSecond, CheckpointGeneration::kLargeStrings)));
}

TEST(CheckpointGenerationTest, TheReportsOfEachReleaseAreUnderstood) {
  const auto generation_of = [](FollowerReport report) {
    return TakeCondition(report).checkpoint_generation;
  };
  // These are the reports of healthy nodes of versions 0.3.0 to 0.6.0.
  EXPECT_EQ(generation_of({.snapshot_done_bytes = 0}), CheckpointGeneration::kWithoutFeatures);
  EXPECT_EQ(generation_of({.snapshot_done_bytes = 0x200}), CheckpointGeneration::kWithFeatures);
  EXPECT_EQ(generation_of({.snapshot_done_bytes = 0x6200}), CheckpointGeneration::kSeparateStrings);
  EXPECT_EQ(generation_of({.snapshot_done_bytes = 0xe200}), CheckpointGeneration::kJsonHashKeys);
  FollowerReport own;
  AddCondition(own, {});
  EXPECT_EQ(own.snapshot_done_bytes, 0x40e200U);  // A leader of version 0.4.0 looks for 0x200.
  EXPECT_EQ(generation_of(own), CheckpointGeneration::kNewest);
  // A node that is receiving the files of a snapshot has accepted its metadata.
  EXPECT_EQ(generation_of({.snapshot_done_bytes = 0x200, .snapshot_total_bytes = 0x400}),
            CheckpointGeneration::kNewest);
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
  EXPECT_EQ(sending->RequestedGeneration(kSecond), CheckpointGeneration::kWithFeatures);
  EXPECT_EQ(sending->RequestedGeneration(kFirst), std::nullopt);
  receiving->Resume();
  EXPECT_TRUE(sim::Eventually([&] { return receiving->Progress().total_bytes == 0; }));
}

}  // namespace
}  // namespace holdfast::cluster::directory_test
