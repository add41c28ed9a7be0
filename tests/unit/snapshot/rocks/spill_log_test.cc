// The spill log, through the live tier: rows are the same before and after a flush, each probe is
// answered once, and a frozen checkpoint gets no newer row.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/random.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/sim/eventually.h"
#include "tests/sim/test_size.h"
#include "tests/unit/snapshot/faulty_disk.h"

namespace holdfast::snapshot {
namespace {

class SpillLogTest : public testing::Test {
 protected:
  using Name = std::tuple<SpaceId, memtable::KeyOrder, std::string>;
  using Rows = std::map<Name, std::string>;
  // The space, the tag and whether the key existed.
  using Answers = std::map<std::tuple<SpaceId, uint32_t, bool>, uint64_t>;
  struct Change {
    Name name;
    std::optional<std::string> value;
    std::optional<uint32_t> probe_tag = std::nullopt;
  };

  SpillLogTest() {
    std::string name = std::filesystem::temp_directory_path() / "holdfast-spill-XXXXXX";
    folder_ = ::mkdtemp(name.data());
    Open({});
  }
  ~SpillLogTest() override {
    disk_->Heal();
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open(LiveTierOptions options, std::chrono::milliseconds idle = std::chrono::hours(1)) {
    tier_.reset();
    options.directory = folder_ / "tier";
    options.disk = disk_;
    options.memory_limit = uint64_t{1} << 20;  // A generation then has 2,048 rows.
    options.spill_idle_time = idle;
    options.probed = [this](std::span<const ProbeAnswers> answers) {
      const MutexLock lock(mutex_);
      for (const ProbeAnswers& one : answers)
        answers_[{one.space, one.tag, one.existed}] += one.count;
    };
    auto opened = LiveTier::Open(options);
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
  }

  // Neighbours share their order, as names with the same hash do.
  static Name NameOf(uint64_t number, SpaceId space = 1) {
    return {space, number / 2 * 977, fmt::format("key:{}", number)};
  }
  static ColdKey KeyOf(const Name& name) {
    return {std::get<0>(name), std::get<1>(name), std::get<2>(name)};
  }

  // It keeps `rows_` and `expected_` up to date.
  Status Land(const std::vector<Change>& changes) {
    std::vector<ColdWrite> writes;
    for (const Change& change : changes) {
      const std::string_view value = change.value ? *change.value : std::string_view();
      writes.push_back({.key = KeyOf(change.name),
                        .erase = !change.value,
                        .header = {.size = value.size()},
                        .payload = value,
                        .probe_tag = change.probe_tag});
    }
    HF_TRY_STATUS(tier_->Land(writes));
    for (const Change& change : changes) {
      if (change.probe_tag)
        ++expected_[{std::get<0>(change.name), *change.probe_tag, rows_.contains(change.name)}];
      rows_.erase(change.name);
      if (change.value) rows_[change.name] = *change.value;
    }
    return {};
  }
  Status LandNumbers(uint64_t first, uint64_t end, const std::string& value, SpaceId space = 1) {
    std::vector<Change> changes;
    for (uint64_t i = first; i < end; ++i) changes.push_back({NameOf(i, space), value, 0});
    return Land(changes);
  }
  std::vector<Change> RandomChanges(SeededRandom& random, SpaceId first_space) {
    std::vector<Change> changes;
    std::set<Name> seen;
    for (uint64_t left = 1 + random.Below(400); left > 0; --left) {
      const auto space = first_space + static_cast<SpaceId>(random.Below(2));
      Change change{NameOf(random.Below(600), space), std::nullopt};
      if (random.Below(4) != 0) change.value = fmt::format("{:x>{}}", ++values_, random.Below(90));
      if (seen.insert(change.name).second && random.Below(2) == 0)
        change.probe_tag = static_cast<uint32_t>(random.Below(3));
      changes.push_back(std::move(change));
    }
    return changes;
  }

  static Result<Rows> Scan(LiveTier& tier, SpaceId first_space) {
    Rows rows;
    const auto take = [&](const ColdKey& key, const ColdRow& row) {
      const Name name(key.space, key.order, key.name);
      EXPECT_TRUE(rows.empty() || rows.rbegin()->first < name);
      rows[name] = row.payload;
      return true;
    };
    for (const SpaceId space : {first_space, first_space + 1}) {
      HF_TRY_STATUS(tier.ReadRange(space, 0, 100'000, take));
      HF_TRY_STATUS(tier.ReadRange(space, 100'000, memtable::kOrderEnd, take));
    }
    return rows;
  }
  Result<std::optional<std::string>> Get(const Name& name) {
    const ColdKey key = KeyOf(name);
    const auto row = HF_TRY(tier_->Read({&key, 1}, ReadDepth::kValue))[0];
    if (!row) return std::nullopt;
    return row->block ? std::string(row->block->view()) : row->payload;
  }
  // With `may_fail`, a read may give an error, but never a wrong result.
  void ExpectRows(SeededRandom& random, SpaceId first_space, bool may_fail) {
    const auto scanned = Scan(*tier_, first_space);
    ASSERT_TRUE(scanned ? *scanned == rows_ : may_fail);
    for (int i = 0; i < 30; ++i) {
      const Name name = NameOf(random.Below(600), first_space);
      const auto found = Get(name);
      const auto wanted = rows_.contains(name) ? std::optional(rows_[name]) : std::nullopt;
      ASSERT_TRUE(found ? *found == wanted : may_fail) << std::get<2>(name);
    }
  }
  // The probes of dropped spaces need no answer.
  void ExpectAnswers(SpaceId first_space = 0) {
    const auto dropped = [&](const auto& one) { return std::get<0>(one.first) < first_space; };
    const MutexLock lock(mutex_);
    std::erase_if(answers_, dropped);
    std::erase_if(expected_, dropped);
    EXPECT_EQ(answers_, expected_);
  }
  void Drop(SpaceId space) {
    ASSERT_TRUE(sim::Eventually([&] { return tier_->DropSpace(space).has_value(); }));
    std::erase_if(rows_, [&](const auto& row) { return std::get<0>(row.first) == space; });
  }
  void ExpectCheckpoint(const Rows& rows, SpaceId first_space) {
    const auto copy = LiveTier::Open({.directory = folder_ / "copy", .checkpoint = Made()});
    ASSERT_TRUE(copy) << copy.error().message;
    EXPECT_TRUE(Scan(**copy, first_space) == rows);
    std::filesystem::remove_all(Made());
  }
  std::filesystem::path Made() const { return folder_ / "made"; }
  std::vector<std::filesystem::path> SpillFiles() const {
    std::vector<std::filesystem::path> paths;
    for (const auto& file : std::filesystem::directory_iterator(folder_ / "tier")) {
      if (file.path().filename().string().starts_with("spill-")) paths.push_back(file.path());
    }
    return paths;
  }
  void FailTables() {
    disk_->Fail([](DiskCall call, const std::string& path, uint64_t) {
      const bool hit = call == DiskCall::kCreate && path.contains("landing-");
      return hit ? FullDisk(path) : rocksdb::IOStatus::OK();
    });
  }

  std::filesystem::path folder_;
  std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  Mutex mutex_;
  Answers answers_ HF_GUARDED_BY(mutex_);
  std::unique_ptr<LiveTier> tier_;
  Rows rows_;
  Answers expected_;
  uint64_t values_ = 0;
};

TEST_F(SpillLogTest, RandomStepsMatchAMap) {
  SeededRandom random(1);
  SpaceId space = 1;
  for (int step = 0; step < TestRounds(200); ++step) {
    ASSERT_TRUE(Land(RandomChanges(random, space)));
    const uint64_t draw = random.Below(24);
    if (draw == 0) Drop(space++);
    if (draw == 1 || draw == 2) {
      ASSERT_TRUE(draw == 1 ? tier_->Flush() : tier_->AnswerProbes());
      ExpectAnswers(space);
    } else if (draw == 3) {
      const Rows at_freeze = rows_;
      tier_->Freeze();
      ASSERT_TRUE(Land(RandomChanges(random, space)));
      ASSERT_TRUE(tier_->Checkpoint(Made()));
      tier_->Thaw();
      ExpectCheckpoint(at_freeze, space);
    }
    ASSERT_NO_FATAL_FAILURE(ExpectRows(random, space, false)) << step;
  }
}

TEST_F(SpillLogTest, AFailingDiskLosesNoRowAndNoAnswer) {
  Open({.directory = {}, .checkpoint = {}, .probe_patience = std::chrono::hours(1)});
  SeededRandom faults(2);
  disk_->Fail([&](DiskCall, const std::string& path, uint64_t) {
    const uint64_t draw = faults.Below(1500);
    if (draw < 4) return FullDisk(path);
    return draw == 4 ? BadSector(path) : rocksdb::IOStatus::OK();
  });
  SeededRandom random(3);
  for (int step = 0; step < TestRounds(150); ++step) {
    static_cast<void>(Land(RandomChanges(random, 1)));
    if (step % 4 == 0) static_cast<void>(step % 8 == 0 ? tier_->Flush() : tier_->AnswerProbes());
    ASSERT_NO_FATAL_FAILURE(ExpectRows(random, 1, true)) << step;
  }
  disk_->Heal();
  ASSERT_TRUE(tier_->Flush());
  ExpectRows(random, 1, false);
  ExpectAnswers();
  EXPECT_FALSE(tier_->Damage());
}

TEST_F(SpillLogTest, ScansAndProbesFlushNothing) {
  ASSERT_TRUE(LandNumbers(0, 100, "old"));
  ASSERT_TRUE(tier_->Flush());
  ASSERT_TRUE(LandNumbers(50, 150, "new"));
  ASSERT_TRUE(LandNumbers(140, 160, "newest"));
  EXPECT_TRUE(Scan(*tier_, 1) == rows_);
  ASSERT_TRUE(tier_->AnswerProbes());
  ExpectAnswers();
  EXPECT_EQ((expected_[{1, 0, true}]), 60U);
  const SpillLogFigures log = tier_->Figures().spill_log;
  EXPECT_EQ(log.flushes, 1U);
  EXPECT_EQ(log.rows, 120U);
  EXPECT_GT(log.memory_bytes, 0U);
  EXPECT_GT(tier_->Layout().unmerged_bytes, log.disk_bytes - 1);
}

TEST_F(SpillLogTest, AnIdleLogIsFlushedAndLeavesNothing) {
  Open({}, std::chrono::milliseconds(1));
  ASSERT_TRUE(LandNumbers(0, 100, "value"));
  EXPECT_TRUE(sim::Eventually([&] { return SpillFiles().empty(); }));
  EXPECT_EQ(tier_->Figures().spill_log.memory_bytes, 0U);
  EXPECT_TRUE(Scan(*tier_, 1) == rows_);
  ExpectAnswers();
}

TEST_F(SpillLogTest, AnIdleTierCompactsItsStaleRowsOnce) {
  SeededRandom random(4);
  for (int pass = 0; pass < 3; ++pass) {
    std::vector<Change> changes;
    for (uint64_t i = 0; i < 1000; ++i) {
      std::string value(1000, '\0');
      for (char& byte : value) byte = static_cast<char>(random.Next() >> 56);
      changes.push_back({NameOf(i), std::move(value)});
    }
    ASSERT_TRUE(Land(changes) && tier_->Flush());
  }
  ASSERT_GT(tier_->Figures().disk_bytes, 3'000'000U);
  int counts = 0;
  const auto count_keys = [&] { return ++counts, uint64_t{1000}; };
  EXPECT_TRUE(sim::Eventually([&] {
    tier_->CompactDead(false, count_keys);
    return tier_->Figures().disk_bytes < 1'200'000;
  }));
  for (int look = 0; look < 10; ++look) tier_->CompactDead(false, count_keys);
  EXPECT_EQ(counts, 1);
  EXPECT_TRUE(Scan(*tier_, 1) == rows_);
}

TEST_F(SpillLogTest, AFullLogRefusesLandingsUntilAFlushWorks) {
  FailTables();
  Status landed;
  for (uint64_t i = 0; i < 100 && landed; ++i) landed = LandNumbers(500 * i, 500 * i + 500, "v");
  ASSERT_FALSE(landed);
  EXPECT_EQ(landed.error().code, ErrorCode::kNoSpace);
  EXPECT_LE(rows_.size(), 3U * 2048);
  EXPECT_FALSE(tier_->Checkpoint(Made()));
  EXPECT_TRUE(Scan(*tier_, 1) == rows_);
  EXPECT_GT(tier_->Figures().spill_log.failed_flushes, 0U);
  disk_->Heal();
  ASSERT_TRUE(LandNumbers(0, 10, "again"));
  ASSERT_TRUE(tier_->Checkpoint(Made()));
  ExpectCheckpoint(rows_, 1);
  ExpectAnswers();
}

TEST_F(SpillLogTest, DroppingASpaceFreesItsFilesOnAFullDisk) {
  FailTables();
  ASSERT_TRUE(LandNumbers(0, 1000, "value"));
  ASSERT_FALSE(tier_->Flush());
  ASSERT_TRUE(tier_->DropSpace(1));
  EXPECT_TRUE(sim::Eventually([&] { return SpillFiles().empty(); }));
  EXPECT_EQ(tier_->NextSpace(0), std::nullopt);
}

TEST_F(SpillLogTest, ASpaceThatIsDroppedDuringAFlushStaysDropped) {
  ASSERT_TRUE(LandNumbers(0, 100, "goes", 1));
  ASSERT_TRUE(LandNumbers(0, 100, "stays", 2));
  std::atomic<bool> writing{false};
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    // The flush has chosen its rows. The drop needs no disk, because no table exists yet.
    if (call == DiskCall::kCreate && path.contains("landing-") && !writing.exchange(true))
      std::thread([&] { Drop(1); }).join();
    return rocksdb::IOStatus::OK();
  });
  ASSERT_TRUE(tier_->Flush());
  EXPECT_TRUE(writing);
  EXPECT_EQ(tier_->NextSpace(0), 2U);
  EXPECT_TRUE(Scan(*tier_, 1) == rows_);
}

TEST_F(SpillLogTest, ADamagedRecordIsAnErrorAndNeverAnOlderValue) {
  ASSERT_TRUE(LandNumbers(0, 1, "old"));
  ASSERT_TRUE(tier_->Flush());
  ASSERT_TRUE(LandNumbers(0, 1, "new"));
  ASSERT_TRUE(sim::Eventually([&] { return SpillFiles().size() == 1; }));
  std::fstream file(SpillFiles()[0], std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(-1, std::ios::end);
  file << 'x' << std::flush;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto found = Get(NameOf(0));
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error().code, ErrorCode::kCorruption);
    EXPECT_FALSE(Scan(*tier_, 1));
    EXPECT_FALSE(tier_->Checkpoint(Made()));
  }
  EXPECT_TRUE(tier_->Damage());
}

TEST_F(SpillLogTest, ARowThatStaysUnreadableIsReportedAsAbsentAndAsDamage) {
  Open({.directory = {}, .checkpoint = {}, .probe_patience = std::chrono::milliseconds(0)});
  ASSERT_TRUE(LandNumbers(0, 1, "old"));
  ASSERT_TRUE(tier_->Flush());
  disk_->Fail([](DiskCall call, const std::string& path, uint64_t) {
    const bool hit = call == DiskCall::kRead && path.ends_with(".sst");
    return hit ? BadSector(path) : rocksdb::IOStatus::OK();
  });
  ASSERT_TRUE(LandNumbers(0, 1, "new"));
  ASSERT_TRUE(tier_->AnswerProbes());
  expected_ = {{{1, 0, false}, 2}};
  ExpectAnswers();
  EXPECT_TRUE(tier_->Damage());
}

// N8: the checkpoint has the old row, so it needs the row's value and its hint.
TEST_F(SpillLogTest, NothingIsDeletedWhileFrozen) {
  const std::string value(100'000, 'v');
  const Name name = NameOf(0);
  const ColdWrite write{
      .key = KeyOf(name), .header = {.expiry_ms = 5, .size = value.size()}, .payload = value};
  ASSERT_TRUE(tier_->Land({&write, 1}));
  tier_->Freeze();
  ASSERT_TRUE(Land({{name, std::nullopt}}));
  const auto nobody = [](uint64_t) { return false; };
  EXPECT_FALSE(tier_->SweepValues(0, 10, nobody));
  EXPECT_FALSE(tier_->SweepHints("", 10));
  EXPECT_FALSE(tier_->ForgetHints(*tier_->DueHints(10, 10)));
  ASSERT_TRUE(tier_->Checkpoint(Made()));
  tier_->Thaw();
  EXPECT_TRUE(tier_->SweepValues(0, 10, nobody));
  EXPECT_EQ(tier_->ValuesFreed(), 1U);
  Open({.directory = {}, .checkpoint = Made()});
  EXPECT_TRUE(Get(name) == value);
  EXPECT_EQ(tier_->DueHints(10, 10)->size(), 1U);
}

}  // namespace
}  // namespace holdfast::snapshot
