// Probes and listings give the same results with name lists as without them, whatever happens to
// the files of the lists.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/random.h"
#include "snapshot/names/listed_row.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rows/damage_ledger.h"
#include "tests/sim/eventually.h"
#include "tests/sim/test_size.h"

namespace holdfast::snapshot {
namespace {

class NameListsTest : public testing::Test {
 protected:
  using Path = std::filesystem::path;
  using Place = std::tuple<SpaceId, memtable::KeyOrder, std::string>;
  struct Facts {
    uint64_t size = 0;
    UnixMs expiry_ms = memtable::kNoExpiry;
    friend bool operator==(const Facts&, const Facts&) = default;
  };
  using Rows = std::map<Place, Facts>;
  using Answers = std::map<uint32_t, std::pair<bool, bool>>;  // The key is the probe's tag.
  static constexpr uint64_t kKeys = 3000;

  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    Open("");
  }
  void TearDown() override {
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open(const std::string& checkpoint, uint64_t least_listed_bytes = 0) {
    tier_.reset();
    const auto probed = [this](std::span<const ProbeAnswers> answers) {
      const MutexLock lock(answers_mutex_);
      for (const ProbeAnswers& answer : answers)
        answers_[answer.tag] = {answer.existed, answer.expires};
    };
    tier_ = LiveTier::Open({.directory = folder_ + "/tier",
                            .checkpoint = checkpoint,
                            .table_bytes = uint64_t{256} << 10,
                            .least_listed_bytes = least_listed_bytes,
                            .probed = probed})
                .value();
  }
  std::string Checkpoint() {
    std::string path = fmt::format("{}/checkpoint-{}", folder_, ++checkpoints_);
    EXPECT_TRUE(tier_->Checkpoint(path));
    return path;
  }

  // Three keys share each order, and a few names are too long for a key of RocksDB.
  static Place PlaceOfKey(uint64_t number) {
    const std::string name = fmt::format("key:{}", number);
    return {number % 2, number / 6 * 77'777'777'777,
            number % 200 == 0 ? name + std::string(kMostNameBytes, 'x') : name};
  }

  // Writes random keys blindly, and checks the answers to their probes.
  void Write(uint64_t count, uint64_t value_bytes = 600) {
    std::map<Place, std::string> values;
    while (values.size() < count) values.try_emplace(PlaceOfKey(random_.Below(kKeys)));
    std::vector<ColdWrite> writes;
    Answers expected;
    for (auto& [place, value] : values) {
      const auto tag = static_cast<uint32_t>(writes.size());
      const auto old = rows_.extract(place);
      expected[tag] = {!old.empty(), !old.empty() && old.mapped().expiry_ms != memtable::kNoExpiry};
      const auto& [space, order, name] = place;
      ColdWrite& write = writes.emplace_back(
          ColdWrite{.key = {space, order, name}, .erase = random_.Below(6) == 0, .probe_tag = tag});
      if (write.erase) continue;
      value.resize(value_bytes + random_.Below(value_bytes));
      for (char& byte : value) byte = static_cast<char>(random_.Next() >> 56);
      write.header = {.size = value.size(), .payload_bytes = value.size()};
      if (random_.Below(2) == 0) write.header.expiry_ms = static_cast<UnixMs>(random_.Next() >> 20);
      write.payload = value;
      rows_[place] = {value.size(), write.header.expiry_ms};
    }
    ASSERT_TRUE(tier_->Land(writes));
    ASSERT_TRUE(tier_->AnswerProbes());
    const MutexLock lock(answers_mutex_);
    EXPECT_EQ(std::exchange(answers_, {}), expected);
  }
  void WriteTable(uint64_t count, uint64_t value_bytes = 600) {
    Write(count, value_bytes);
    ASSERT_TRUE(tier_->Flush());
  }

  void ExpectListing(size_t step = 500) {
    Rows listed;
    const auto take = [&](const ColdKey& key, const ColdHeader& header, uint64_t disk_bytes) {
      EXPECT_GT(disk_bytes, header.size);
      const Place place(key.space, key.order, key.name);
      EXPECT_TRUE(listed.emplace(place, Facts{header.size, header.expiry_ms}).second);
    };
    for (const SpaceId space : {0U, 1U}) {
      for (memtable::KeyOrder from = 0; from < memtable::kOrderEnd;)
        from = tier_->ListSizes(space, from, memtable::kOrderEnd, step, take).value();
    }
    EXPECT_TRUE(listed == rows_) << listed.size() << " rows were listed, of " << rows_.size();
  }

  std::vector<Path> Files(std::string_view ending) const {
    std::vector<Path> files;
    for (const auto& file : std::filesystem::directory_iterator(folder_ + "/tier")) {
      if (file.path().extension() == ending) files.push_back(file.path());
    }
    std::ranges::sort(files);
    return files;
  }
  static void FlipByte(const Path& path, uint64_t at) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    const auto offset = static_cast<std::streamoff>(at);
    const auto byte = static_cast<char>(~file.seekg(offset).get());
    file.seekp(offset).put(byte);
  }

  // The lists of the first tables are built from those tables.
  void FillAndList() {
    for (int table = 0; table < 3; ++table) WriteTable(kKeys / 2);
    ASSERT_TRUE(holdfast::sim::Eventually([this] {
      ExpectListing();
      tier_->CompactDead(/*needs_room=*/false);
      return Files(".names").size() == 3;
    }));
  }

  std::string folder_ = std::filesystem::temp_directory_path() / "holdfast-names-XXXXXX";
  SeededRandom random_{7};
  Rows rows_;
  Mutex answers_mutex_;
  Answers answers_ HF_GUARDED_BY(answers_mutex_);
  int checkpoints_ = 0;
  std::unique_ptr<LiveTier> tier_;
};

TEST(ListedRowTest, EveryFieldOfAHeaderIsKept) {
  const ColdHeader full{.type = memtable::ValueType::kHash,
                        .raw_string = true,
                        .integer = true,
                        .rank = 255,
                        .expiry_ms = INT64_MAX - 1,
                        .size = 3,
                        .value_id = UINT64_MAX,
                        .payload_bytes = 5,
                        .shape = 200,
                        .pieces_sum = UINT64_MAX - 1,
                        .paged = true,
                        .fields_expire = true,
                        .separate_run = true};
  for (const ColdHeader& header : {ColdHeader(), ColdHeader{.expiry_ms = 0}, full}) {
    std::string bytes;
    AppendListedRow(bytes, {.row = {header, {}, "a long name"}, .stored_bytes = 77});
    const ListedRow parsed = ParseListedRow(bytes);
    EXPECT_EQ(parsed.row.header, header);
    EXPECT_EQ(parsed.row.name, "a long name");
    EXPECT_EQ(parsed.stored_bytes, 77U);
  }
}

TEST_F(NameListsTest, ProbesAndListingsReadNoTable) {
  FillAndList();
  WriteTable(kKeys / 2);
  for (const Path& table : Files(".sst")) {
    const auto is_its = [&](const Path& list) {
      return list.stem().string().starts_with(table.stem().string());
    };
    if (std::ranges::none_of(Files(".names"), is_its)) continue;
    for (uint64_t at = 0; at < std::filesystem::file_size(table) / 2; at += 500)
      FlipByte(table, at);
  }
  ExpectListing();
  Write(kKeys / 2);
  EXPECT_FALSE(tier_->Damage());
}

TEST_F(NameListsTest, AStartKeepsOnlyTheListsOfTheSameFiles) {
  FillAndList();
  const std::vector<Path> lists = Files(".names");
  const std::string checkpoint = Checkpoint();
  const Rows saved = rows_;
  WriteTable(kKeys / 2);
  EXPECT_EQ(Files(".names").size(), 4U);
  Open(checkpoint);
  rows_ = saved;
  EXPECT_EQ(Files(".names"), lists);
  ExpectListing();

  std::filesystem::copy(checkpoint, folder_ + "/copy");
  Open(folder_ + "/copy");
  EXPECT_TRUE(Files(".names").empty());
  EXPECT_EQ(tier_->Figures().name_list_bytes, 0U);
}

TEST_F(NameListsTest, TheyCountAsDiskSpaceAndGoWhenItIsShort) {
  FillAndList();
  uint64_t bytes = 0;
  for (const Path& list : Files(".names")) bytes += std::filesystem::file_size(list);
  const LiveTierLayout before = tier_->Layout();
  EXPECT_EQ(before.name_list_bytes, bytes);
  tier_->SetNameListBudget(bytes - 1);
  tier_->CompactDead(/*needs_room=*/false);
  EXPECT_TRUE(Files(".names").empty());
  EXPECT_EQ(tier_->Layout().row_bytes, before.row_bytes - bytes);
  WriteTable(kKeys / 2);
  EXPECT_TRUE(Files(".names").empty());
  ExpectListing();
}

TEST_F(NameListsTest, ATierThatHasMetDamageHasNone) {
  FillAndList();
  tier_->ledger().Activate();
  tier_->CompactDead(/*needs_room=*/false);
  EXPECT_TRUE(Files(".names").empty());
}

TEST_F(NameListsTest, ShortRowsAndSmallTiersHaveNone) {
  for (const bool is_small : {false, true}) {
    Open("", is_small ? uint64_t{1} << 30 : 0);
    rows_.clear();
    for (int table = 0; table < 3; ++table) {
      WriteTable(kKeys / 2, is_small ? 600 : 10);
      tier_->CompactDead(/*needs_room=*/false);
    }
    EXPECT_TRUE(Files(".names").empty());
  }
}

TEST_F(NameListsTest, LostAndDamagedListsChangeNoResult) {
  FillAndList();
  std::string checkpoint = Checkpoint();
  Rows saved = rows_;
  int rounds_with_lists = 0;
  const int rounds = TestRounds(60);
  for (int round = 0; round < rounds && !HasFailure(); ++round) {
    const std::vector<Path> lists = Files(".names");
    rounds_with_lists += lists.empty() ? 0 : 1;
    const auto any_list = [&] { return lists[random_.Below(lists.size())]; };
    std::error_code is_gone;  // A compaction may remove a list at any time.
    switch (random_.Below(lists.empty() ? 4 : 8)) {
      case 0:
        checkpoint = Checkpoint();
        saved = rows_;
        break;
      case 1:
        Open(checkpoint);
        rows_ = saved;
        break;
      case 2:
        EXPECT_TRUE(tier_->Compact());
        break;
      case 3:
        WriteTable(1 + random_.Below(kKeys / 2));
        break;
      case 4:
        std::filesystem::remove(any_list(), is_gone);
        break;
      case 5:
        FlipByte(any_list(), random_.Below(8000));
        break;
      case 6:
        std::filesystem::resize_file(any_list(), random_.Below(8000), is_gone);
        break;
      default:
        const Path from = any_list();
        std::filesystem::rename(from, any_list(), is_gone);
    }
    Write(1 + random_.Below(200));
    EXPECT_TRUE(random_.Below(2) == 0 || tier_->Flush());
    ExpectListing(random_.Below(2) == 0 ? kKeys : 20);
    tier_->CompactDead(/*needs_room=*/false);
  }
  EXPECT_GT(rounds_with_lists, rounds / 2);
}

}  // namespace
}  // namespace holdfast::snapshot
