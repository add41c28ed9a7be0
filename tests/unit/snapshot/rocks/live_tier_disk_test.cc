// A disk that answers errors where the test says: nothing ends the process or closes the tier,
// nothing that cannot be read is taken for absent, and all goes on by itself when the disk does.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "holdfast/random.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/sim/quiet_fork.h"
#include "tests/sim/test_seed.h"
#include "tests/sim/test_size.h"
#include "tests/sim/waiting_thread.h"
#include "tests/unit/snapshot/faulty_disk.h"
#include "tests/unit/snapshot/landing_levels.h"
#include "tests/unit/snapshot/released_landing.h"

namespace holdfast::snapshot {
namespace {

namespace fs = std::filesystem;
using memtable::KeyOrder;

constexpr uint64_t kTableBytes = uint64_t{32} << 10;

// Nothing compresses.
std::string SeededBytes(uint64_t seed, size_t size) {
  SeededRandom random(seed);
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Next() >> 56);
  return bytes;
}

// For what RocksDB does in its own time.
bool Eventually(const std::function<bool()>& so) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!so()) {
    if (std::chrono::steady_clock::now() > until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

bool IsCompactionThread() {
  std::array<char, 16> name{};
  return ::prctl(PR_GET_NAME, name.data()) == 0 && std::string_view(name.data()) == "hf-cold-jobs";
}

class LiveTierDiskTest : public testing::Test {
 protected:
  LiveTierDiskTest() {
    std::string name = fs::temp_directory_path() / "holdfast-disk-XXXXXX";
    path_ = ::mkdtemp(name.data());
    Open({});
  }
  ~LiveTierDiskTest() override {
    disk_->Heal();
    tier_.reset();
    fs::remove_all(path_);
  }
  void Open(const std::string& checkpoint, int open_tables = -1) {
    tier_.reset();
    auto opened = LiveTier::Open({.directory = path_ / "tier",
                                  .checkpoint = checkpoint,
                                  .table_bytes = kTableBytes,
                                  .open_tables = open_tables,
                                  .disk = disk_});
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
  }

  static std::string NameOf(int number) { return fmt::format("key:{:06}", number); }
  static ColdKey KeyOf(const std::string& name, SpaceId space = 1) {
    return {space, memtable::MakeKeyRef({1, 2}, name).order(), name};
  }
  // So many rows of 200 bytes, with names that were not there, in a table of their own.
  Status Land(int rows, SpaceId space = 1) {
    std::vector<std::string> names;
    std::vector<std::string> values;
    for (int i = landed_; i < landed_ + rows; ++i) {
      names.push_back(NameOf(i));
      values.push_back(SeededBytes(static_cast<uint64_t>(i), 200));
    }
    std::vector<ColdWrite> writes;
    for (size_t i = 0; i < names.size(); ++i)
      writes.push_back(
          {.key = KeyOf(names[i], space), .header = {.size = 200}, .payload = values[i]});
    HF_TRY_STATUS(tier_->Land(writes));
    landed_ += rows;
    return tier_->Flush();
  }
  void ExpectAllThere(int step = 1) {
    for (int i = 0; i < landed_; i += step) {
      const std::string name = NameOf(i);
      const ColdKey key = KeyOf(name);
      const auto read = tier_->Read({&key, 1}, ReadDepth::kValue);
      ASSERT_TRUE(read) << read.error().message;
      ASSERT_TRUE((*read)[0]) << name;
      ASSERT_EQ((*read)[0]->payload, SeededBytes(static_cast<uint64_t>(i), 200));
    }
  }
  Result<size_t> Listed(SpaceId space = 1) {
    size_t rows = 0;
    HF_TRY(tier_->List(space, 0, memtable::kOrderEnd, SIZE_MAX,
                       [&](const ColdKey&, const ColdHeader&) { ++rows; }));
    return rows;
  }
  std::set<std::string> Tables() const {
    std::set<std::string> tables;
    for (const auto& file : fs::directory_iterator(path_ / "tier")) {
      if (file.path().extension() == ".sst") tables.insert(file.path().filename());
    }
    return tables;
  }
  // Calls `look` once for each table while its first block cannot be read.
  void WithEachFirstBlock(const std::function<void()>& look) {
    const std::set<std::string> tables = Tables();
    EXPECT_GT(tables.size(), 3u);
    for (const std::string& table : tables) {
      disk_->Fail([&](DiskCall call, const std::string& path, uint64_t at) {
        const bool hit = call == DiskCall::kRead && at == 0 && path.ends_with(table);
        return hit ? BadSector(path) : rocksdb::IOStatus::OK();
      });
      look();
      disk_->Heal();
    }
  }

  fs::path path_;
  std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  std::unique_ptr<LiveTier> tier_;
  int landed_ = 0;
};

// ---- what RocksDB writes

// RocksDB recovers from a manifest that has no room by halves, and then ends the process.
TEST_F(LiveTierDiskTest, ADiskThatIsFullNowAndThenEndsNothing) {
  std::atomic<int> writes{0};
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    const bool writing = call == DiskCall::kCreate || call == DiskCall::kWrite;
    return writing && ++writes % 7 == 0 ? FullDisk(path) : rocksdb::IOStatus::OK();
  });
  int refused = 0;
  for (int landing = 0; landing < 300; ++landing) {
    const Status landed = Land(3);
    if (landed) continue;
    ++refused;
    ASSERT_EQ(landed.error().code, ErrorCode::kNoSpace) << landed.error().message;
  }
  EXPECT_GT(refused, 0);
  EXPECT_LT(refused, 300);
  ExpectAllThere();
  disk_->Heal();
  ASSERT_TRUE(Land(3));
  ASSERT_TRUE(tier_->Checkpoint(path_ / "made"));
  Open(path_ / "made");
  ExpectAllThere();
}

TEST_F(LiveTierDiskTest, AQuotaThatIsUsedUpIsAFullDisk) {
  for (const DiskCall failing : {DiskCall::kCreate, DiskCall::kWrite, DiskCall::kLink}) {
    disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
      return call == failing ? rocksdb::IOStatus::IOError(path, std::strerror(EDQUOT))
                             : rocksdb::IOStatus::OK();
    });
    const Status landed = Land(10);
    ASSERT_FALSE(landed);
    EXPECT_EQ(landed.error().code, ErrorCode::kNoSpace) << landed.error().message;
  }
}

// Blocks the compactions that remove a table, until the test releases them.
class DiskWithBlockedRemovals final : public rocksdb::FileSystemWrapper {
 public:
  DiskWithBlockedRemovals() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "DiskWithBlockedRemovals"; }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    if (IsCompactionThread() && path.ends_with(".sst")) {
      has_blocked_ = true;
      Eventually([this] { return released_.load(); });
      released_ = true;
    }
    return target()->DeleteFile(path, options, context);
  }
  bool has_blocked() const { return has_blocked_.load(); }
  // Returns false if a removal has already given up waiting.
  bool Release() { return !released_.exchange(true); }

 private:
  std::atomic<bool> has_blocked_{false};
  std::atomic<bool> released_{false};
};

// RocksDB can miss the end of that wait.
TEST_F(LiveTierDiskTest, ACheckpointDoesNotWaitForTheRemovalOfTables) {
  const auto disk = std::make_shared<DiskWithBlockedRemovals>();
  auto opened = LiveTier::Open({.directory = path_ / "other", .checkpoint = {}, .disk = disk});
  ASSERT_TRUE(opened) << opened.error().message;
  tier_ = *std::move(opened);
  ASSERT_TRUE(Eventually([&] { return Land(20) && disk->has_blocked(); }));
  const Status made = tier_->Checkpoint(path_ / "made");
  EXPECT_TRUE(disk->Release());
  ASSERT_TRUE(made) << made.error().message;
  Open(path_ / "made");
  ExpectAllThere();
}

TEST_F(LiveTierDiskTest, ACheckpointThatHasNoRoomIsMadeWhenThereIs) {
  ASSERT_TRUE(Land(100));
  for (const std::string_view file : {"MANIFEST", "CURRENT", "OPTIONS", ".sst"}) {
    disk_->Fail([&](DiskCall, const std::string& path, uint64_t) {
      return path.find(file) != std::string::npos ? FullDisk(path) : rocksdb::IOStatus::OK();
    });
    const Status made = tier_->Checkpoint(path_ / "made");
    disk_->Heal();
    ASSERT_FALSE(made) << file;
    EXPECT_EQ(made.error().code, ErrorCode::kNoSpace) << made.error().message;
    ASSERT_TRUE(Land(1));
  }
  ASSERT_TRUE(tier_->Checkpoint(path_ / "made"));
  Open(path_ / "made");
  ExpectAllThere();
}

// ---- what RocksDB takes in

// It reads the ends of each file, and does not ask whether it could.
TEST_F(LiveTierDiskTest, WhatWasJustWrittenNeedNotBeRead) {
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    const bool hit = call == DiskCall::kRead && path.contains("landing-");
    return hit ? BadSector(path) : rocksdb::IOStatus::OK();
  });
  ASSERT_TRUE(Land(10));
  ASSERT_TRUE(Land(10'000));  // longer than what stays in memory
  ExpectAllThere(97);
}

TEST_F(LiveTierDiskTest, AFileThatCannotBeReadIsNotTakenIn) {
  std::vector<std::string> names;  // so long that blocks are, too
  for (uint64_t i = 0; i < 10; ++i) names.push_back(SeededBytes(i, 300'000));
  std::vector<ColdWrite> writes;
  for (const std::string& name : names)
    writes.push_back({.key = KeyOf(name), .header = {.size = 1}, .payload = "x"});
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    const bool hit = call == DiskCall::kRead && path.contains("landing-");
    return hit ? BadSector(path) : rocksdb::IOStatus::OK();
  });
  ASSERT_TRUE(tier_->Land(writes));
  const Status flushed = tier_->Flush();
  ASSERT_FALSE(flushed);
  EXPECT_EQ(flushed.error().code, ErrorCode::kIoError) << flushed.error().message;
  EXPECT_EQ(tier_->Figures().spill_log.rows, writes.size());
  disk_->Heal();
  ASSERT_TRUE(tier_->Flush());
  EXPECT_EQ(Listed(), writes.size());
  const auto read = tier_->Read({&writes[0].key, 1}, ReadDepth::kValue);
  ASSERT_TRUE(read);
  EXPECT_TRUE((*read)[0]);
}

// ---- what compactions meet

TEST_F(LiveTierDiskTest, ACompactionThatFailsClosesNothing) {
  for (int landing = 0; landing < 5; ++landing) ASSERT_TRUE(Land(20));
  for (const DiskCall failing : {DiskCall::kRead, DiskCall::kCreate, DiskCall::kWrite}) {
    const std::set<std::string> tables = Tables();
    std::atomic<int> failed{0};
    // Only compactions fail: when they read what was there, and whenever they write.
    disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
      const bool there = tables.contains(fs::path(path).filename()) && IsCompactionThread();
      const bool hit =
          call == failing && path.ends_with(".sst") && (failing != DiskCall::kRead || there);
      failed += hit ? 1 : 0;
      return hit ? BadSector(path) : rocksdb::IOStatus::OK();
    });
    for (int landing = 0; landing < 30; ++landing) {
      const Status landed = Land(20);
      ASSERT_TRUE(landed) << landed.error().message;
    }
    ASSERT_TRUE(Eventually([&] { return failed > 0; }));
    ASSERT_TRUE(Land(20));
    disk_->Heal();
    EXPECT_TRUE(Eventually([&] { return tier_->Figures().newest_files <= 10; }));
    EXPECT_FALSE(tier_->Damage());
    ExpectAllThere(7);
  }
}

// A compaction of which no row is left writes an empty table.
TEST_F(LiveTierDiskTest, AnEmptyTableThatCannotBeWrittenEndsNothing) {
  SpaceId space = 1;  // none is written to once it was dropped
  for (const DiskCall failing : {DiskCall::kWrite, DiskCall::kClose}) {
    std::atomic<int> failed{0};
    disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
      const bool hit = call == failing && path.ends_with(".sst");
      failed += hit ? 1 : 0;
      return hit ? FullDisk(path) : rocksdb::IOStatus::OK();
    });
    for (const SpaceId end = space + 30; space < end; ++space) {
      const Status landed = Land(20, space);
      ASSERT_TRUE(landed) << landed.error().message;
      ASSERT_TRUE(tier_->DropSpace(space));
    }
    // RocksDB 9 puts these tables into lower levels, and writes nothing when it is told to compact.
    const auto has_compacted = [&] {
      return kLandingsBelowLevelZero > 0 ? tier_->Compact().has_value() : failed > 0;
    };
    EXPECT_TRUE(Eventually(has_compacted));
    disk_->Heal();
    // What was being written fails yet. Until then a dropped space is there for who asks for it.
    ASSERT_TRUE(Eventually([&] { return tier_->Compact().has_value(); }));
    for (SpaceId dropped = 1; dropped < space; ++dropped) EXPECT_EQ(Listed(dropped), 0u);
  }
}

TEST_F(LiveTierDiskTest, TablesThatCannotBeOpenedAreOpenedLater) {
  ASSERT_TRUE(Land(20));
  std::atomic<int> opened{0};
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    const bool hit = call == DiskCall::kOpen && ++opened % 5 == 0;
    return hit ? rocksdb::IOStatus::IOError(path, "Too many open files") : rocksdb::IOStatus::OK();
  });
  int landings = 0;
  for (int i = 0; i < 200; ++i) landings += Land(20) ? 1 : 0;
  EXPECT_GT(landings, 0);
  disk_->Heal();
  ASSERT_TRUE(Land(20));
  EXPECT_TRUE(Eventually([&] { return tier_->Figures().newest_files <= 10; }));
  ExpectAllThere(7);
}

// Its rows are answered with an error, all others as ever, and the store is told.
// Or a limit of 1024 open files would be a limit of 32 GB.
TEST_F(LiveTierDiskTest, MoreTablesThanMayBeOpenAreReadAllTheSame) {
  constexpr ptrdiff_t kOpen = 40;
  Open({}, kOpen);
  const auto tables = [&] {
    return std::ranges::count_if(fs::directory_iterator(path_ / "tier"), [](const auto& entry) {
      return entry.path().extension() == ".sst";
    });
  };
  for (int i = 0; i < 12; ++i) ASSERT_TRUE(Land(2000));
  ASSERT_TRUE(Eventually([&] { return tables() > 2 * kOpen; })) << "they are compacted into many";
  ExpectAllThere(50);
  const auto open =
      std::ranges::count_if(fs::directory_iterator("/proc/self/fd"), [&](const auto& entry) {
        std::error_code gone;
        return fs::read_symlink(entry.path(), gone).string().starts_with(path_.string());
      });
  EXPECT_LE(open, kOpen + 20);
}

TEST_F(LiveTierDiskTest, DamageThatACompactionMeetsIsToldAndClosesNothing) {
  ASSERT_TRUE(Land(300));
  ASSERT_FALSE(tier_->Damage());
  const std::string table = *Tables().begin();
  std::fstream file(path_ / "tier" / table, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(5000);
  file << "damage";
  file.close();
  const int damaged = landed_;
  const auto damage_is_known = [&] { return Land(20) && tier_->Damage().has_value(); };
  ASSERT_TRUE(Eventually(damage_is_known));
  EXPECT_EQ(tier_->Damage()->code, ErrorCode::kCorruption);
  EXPECT_NE(tier_->Damage()->message.find(table), std::string::npos) << tier_->Damage()->message;
  for (int landing = 0; landing < 40; ++landing) ASSERT_TRUE(Land(20));
  EXPECT_FALSE(tier_->Congested());
  const Status compacted = tier_->Compact();
  ASSERT_FALSE(compacted);
  EXPECT_EQ(compacted.error().code, ErrorCode::kCorruption);
  int refused = 0;
  for (int i = 0; i < landed_; ++i) {
    const std::string name = NameOf(i);
    const ColdKey key = KeyOf(name);
    const auto read = tier_->Read({&key, 1}, ReadDepth::kValue);
    if (read) {
      ASSERT_TRUE((*read)[0]) << name;
      continue;
    }
    ASSERT_LT(i, damaged);
    EXPECT_EQ(read.error().code, ErrorCode::kCorruption);
    ++refused;
  }
  EXPECT_GT(refused, 0);
  EXPECT_LT(refused, 60);
}

// ---- what iterators pass over

TEST_F(LiveTierDiskTest, AListThatIsNotWholeIsAnError) {
  ASSERT_TRUE(Land(2000));
  ASSERT_TRUE(tier_->Compact());
  EXPECT_EQ(Listed(), 2000u);
  std::vector<KeyOrder> orders;
  for (int i = 0; i < landed_; ++i) orders.push_back(KeyOf(NameOf(i)).order);
  std::ranges::sort(orders);
  WithEachFirstBlock([&] {
    const auto listed = Listed();
    ASSERT_FALSE(listed) << *listed;
    EXPECT_EQ(listed.error().code, ErrorCode::kIoError);
    for (const KeyOrder near : {KeyOrder{0}, memtable::kOrderEnd}) {
      const Status read =
          tier_->ReadOrders(1, orders, near, [](const ColdKey&, const ColdRow&) { return true; });
      ASSERT_FALSE(read);
      EXPECT_EQ(read.error().code, ErrorCode::kIoError);
    }
  });
  EXPECT_EQ(Listed(), 2000u);
  EXPECT_FALSE(tier_->Damage());
}

// The names that a value had are looked at one after the other: the last is the one that it has.
TEST_F(LiveTierDiskTest, AValueWhoseNamesCannotBeReadStays) {
  constexpr int kNames = 600;
  const std::string value(200'000, 'x');
  std::vector<std::string> names;
  for (int i = 0; i < kNames; ++i)
    names.push_back(NameOf(i) + SeededBytes(static_cast<uint64_t>(i), 200));
  std::ranges::sort(names, {}, [](const std::string& name) { return EncodeColdKey(KeyOf(name)); });
  const ColdKey last = KeyOf(names.back());
  const ColdWrite first{.key = last, .header = {.size = value.size()}, .payload = value};
  ASSERT_TRUE(tier_->Land({&first, 1}));
  const ColdHeader header = (*tier_->Read({&last, 1}, ReadDepth::kHeader))[0]->header;
  std::vector<ColdWrite> writes;
  for (const std::string& name : names) writes.push_back({.key = KeyOf(name), .header = header});
  ASSERT_TRUE(tier_->Land(writes));
  writes.pop_back();
  for (ColdWrite& write : writes) write = {.key = write.key, .erase = true};
  ASSERT_TRUE(tier_->Land(writes));
  ASSERT_TRUE(tier_->Compact());
  const auto nobody = [](uint64_t) { return false; };
  WithEachFirstBlock([&] {
    EXPECT_TRUE(tier_->SweepValues(0, 100, nobody));
    disk_->Heal();
    const auto read = tier_->ReadValue(header);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ((*read)->view(), value);
  });
  ASSERT_TRUE(tier_->SweepValues(0, 100, nobody));
  EXPECT_TRUE(tier_->ReadValue(header));
  EXPECT_EQ(tier_->ValuesFreed(), 0U);
}

TEST_F(LiveTierDiskTest, ALongValueThatCannotBeReadIsNotTakenForDamaged) {
  const std::string name = NameOf(1);
  const std::string value = SeededBytes(1, kLargeStringBytes + 1);
  const ColdWrite write{.key = KeyOf(name), .header = {.size = value.size()}, .payload = value};
  ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&write, 1}));
  ASSERT_TRUE(tier_->Compact());
  const ColdHeader header = (*tier_->Read({&write.key, 1}, ReadDepth::kHeader))[0]->header;
  int failed = 0;
  WithEachFirstBlock([&] {
    const auto read = tier_->ReadValue(header);
    if (read) return;  // the table was another family's
    ++failed;
    EXPECT_EQ(read.error().code, ErrorCode::kIoError) << read.error().message;
  });
  EXPECT_GT(failed, 3);
  EXPECT_EQ((*tier_->ReadValue(header))->view(), value);
}

// Each value is in a table of its own, and there are too few tables for a compaction.
TEST_F(LiveTierDiskTest, AReadOfALongValueTouchesOnlyItsOwnTable) {
  for (const size_t size : {size_t{70'000}, kLargeStringBytes + 1}) {
    Open({});
    const std::string value = SeededBytes(1, size);
    std::vector<ColdHeader> headers;
    for (int i = 0; i < 4; ++i) {
      const std::string name = NameOf(i);
      const ColdWrite write{.key = KeyOf(name), .header = {.size = value.size()}, .payload = value};
      ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&write, 1}));
      headers.push_back((*tier_->Read({&write.key, 1}, ReadDepth::kHeader))[0]->header);
    }
    ASSERT_TRUE(tier_->Flush());
    const std::thread::id reader = std::this_thread::get_id();
    for (const ColdHeader& header : headers) {
      std::set<std::string> tables;
      disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
        if (call == DiskCall::kRead && std::this_thread::get_id() == reader) tables.insert(path);
        return rocksdb::IOStatus::OK();
      });
      const auto read = tier_->ReadValue(header);
      disk_->Heal();
      ASSERT_TRUE(read) << read.error().message;
      EXPECT_TRUE((*read)->view() == value);
      EXPECT_EQ(tables.size(), 1U) << "value " << header.value_id;
    }
  }
}

// The lengths lie around the end of a chunk and the end of a batch of lookups. The first four
// strings are separate, and the others lie in `chunks`.
TEST_F(LiveTierDiskTest, ALongValueMustHaveTheLengthInItsHeader) {
  const std::string name = NameOf(1);
  for (const size_t size :
       {2 * kChunkBytes, 8 * kChunkBytes - 1, 8 * kChunkBytes, 8 * kChunkBytes + 1,
        17 * kChunkBytes, 24 * kChunkBytes - 1, 24 * kChunkBytes, 24 * kChunkBytes + 1}) {
    const std::string value = SeededBytes(size, size);
    const ColdWrite write{.key = KeyOf(name), .header = {.size = size}, .payload = value};
    ASSERT_TRUE(tier_->Land({&write, 1}));
    ColdHeader header = (*tier_->Read({&write.key, 1}, ReadDepth::kHeader))[0]->header;
    const auto read = tier_->ReadValue(header);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_TRUE((*read)->view() == value) << size;
    for (const size_t wrong : {size - 1, size + 1}) {
      header.size = header.payload_bytes = wrong;
      const auto refused = tier_->ReadValue(header);
      ASSERT_FALSE(refused) << wrong;
      EXPECT_EQ(refused.error().code, ErrorCode::kCorruption);
    }
  }
}

// One value that cannot be read does not keep the room of all others.
TEST_F(LiveTierDiskTest, TheSweepGoesOnBehindWhatItCannotRead) {
  constexpr int kValues = 20;
  const auto header_of = [&](const std::string& name) {
    const ColdKey key = KeyOf(name);
    return (*tier_->Read({&key, 1}, ReadDepth::kHeader))[0]->header;
  };
  std::vector<ColdHeader> headers;
  for (int i = 0; i < kValues; ++i) {
    const std::string name = NameOf(i);
    const std::string value = SeededBytes(static_cast<uint64_t>(i), kLargeStringBytes + 1);
    const ColdWrite write{.key = KeyOf(name), .header = {.size = value.size()}, .payload = value};
    ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&write, 1}));
    headers.push_back(header_of(name));
    const ColdWrite erase{.key = KeyOf(name), .erase = true};
    ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&erase, 1}));
  }
  ASSERT_TRUE(tier_->Compact());
  const std::string table = *Tables().begin();
  const auto nobody = [](uint64_t) { return false; };
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    const bool hit = call == DiskCall::kRead && path.ends_with(table);
    return hit ? BadSector(path) : rocksdb::IOStatus::OK();
  });
  const auto swept = tier_->SweepValues(0, 1000, nobody);
  ASSERT_TRUE(swept) << swept.error().message;
  EXPECT_EQ(*swept, 0u);
  disk_->Heal();
  EXPECT_FALSE(tier_->ReadValue(headers.back()));
  ASSERT_TRUE(tier_->SweepValues(0, 1000, nobody));
  for (const ColdHeader& header : headers) EXPECT_FALSE(tier_->ReadValue(header));
}

// Nobody else would come for it.
TEST_F(LiveTierDiskTest, WhatIsDeadLeavesTheDiskThoughACompactionFailed) {
  const std::string value = SeededBytes(1, 5'000'000);
  const std::string name = NameOf(1);
  const ColdWrite write{.key = KeyOf(name), .header = {.size = value.size()}, .payload = value};
  ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&write, 1}));
  const std::string small = SeededBytes(2, kLargeStringBytes + 1);
  const std::string other = NameOf(2);
  const ColdWrite stays{.key = KeyOf(other), .header = {.size = small.size()}, .payload = small};
  ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&stays, 1}));
  const ColdWrite erase{.key = KeyOf(name), .erase = true};
  ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&erase, 1}));
  ASSERT_TRUE(tier_->SweepValues(0, 100, [](uint64_t) { return false; }));
  std::atomic<int> failed{0};
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    if (call != DiskCall::kRead || !path.ends_with(".sst")) return rocksdb::IOStatus::OK();
    ++failed;
    return BadSector(path);
  });
  tier_->CompactDead(true);
  ASSERT_TRUE(Eventually([&] { return failed > 0; }));
  disk_->Heal();
  EXPECT_TRUE(Eventually([&] {
    tier_->CompactDead(true);
    return tier_->Figures().disk_bytes < small.size() + 900'000;
  }));
}

// ---- what waits

// Compactions that are behind hold up neither a checkpoint nor the end.
TEST_F(LiveTierDiskTest, NothingWaitsForSlowCompactions) {
  ASSERT_TRUE(Land(20'000));
  tier_->SetCompactionRate(1);
  // The first write of a compaction is granted, the next one waits for hours.
  ASSERT_TRUE(Eventually([&] { return Land(20) && tier_->Figures().compacted_bytes > 0; }));
  for (int landing = 0; landing < 60; ++landing) ASSERT_TRUE(Land(20));
  ASSERT_GT(tier_->Figures().newest_files, 20u);
  ASSERT_TRUE(tier_->Checkpoint(path_ / "made"));
  std::atomic<bool> ended{false};
  sim::WaitingThread waiting;
  std::jthread compacts([&] {
    waiting.Begin();
    const Status compacted = tier_->Compact();
    EXPECT_FALSE(compacted);
    EXPECT_EQ(compacted.error().code, ErrorCode::kUnavailable);
    ended = true;
  });
  waiting.AwaitSleep();
  EXPECT_FALSE(ended);
  tier_->Cancel();
  compacts.join();
  ASSERT_TRUE(Land(20));
  Open(path_ / "made");
  tier_->SetCompactionRate(1);
  for (int landing = 0; landing < 30; ++landing) ASSERT_TRUE(Land(20));
  tier_.reset();
}

// ---- where the tier lies

// FAT has none and answers EPERM, ext4 has 65,000 for a file and answers EMLINK.
TEST_F(LiveTierDiskTest, WhereThereAreNoLinksThereAreCopies) {
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
    return call == DiskCall::kLink ? rocksdb::IOStatus::IOError(path, "Operation not permitted")
                                   : rocksdb::IOStatus::OK();
  });
  for (int landing = 0; landing < 20; ++landing) ASSERT_TRUE(Land(20));
  ASSERT_TRUE(tier_->Checkpoint(path_ / "made"));
  for (const auto& file : fs::directory_iterator(path_ / "made"))
    EXPECT_EQ(fs::hard_link_count(file.path()), 1u) << file.path();
  Open(path_ / "made");
  ExpectAllThere();
  ASSERT_TRUE(Land(20));
}

TEST_F(LiveTierDiskTest, ADiskOfItsOwnHasADirectoryAlready) {
  ASSERT_TRUE(Land(20));
  ASSERT_TRUE(tier_->Checkpoint(path_ / "made"));
  fs::create_directory(path_ / "tier" / "lost+found");
  Open(path_ / "made");
  ExpectAllThere();
  EXPECT_TRUE(fs::exists(path_ / "tier" / "lost+found"));
}

// Locks of the process that fork() copied would never be let go of in the child.
TEST_F(LiveTierDiskTest, AForkedChildMayGoOnWithTheDirectory) {
  int closed[2];
  ASSERT_EQ(::pipe(closed), 0);
  const pid_t child = sim::QuietFork();
  if (child == 0) {
    ::alarm(60);
    char byte = 0;
    ::close(closed[1]);
    if (::read(closed[0], &byte, 1) != 0) ::_exit(1);  // the end: the parent has closed the tier
    ::_exit(LiveTier::Open({.directory = path_ / "tier", .checkpoint = {}}) ? 0 : 2);
  }
  tier_.reset();
  ::close(closed[0]);
  ::close(closed[1]);
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status;
}

// ---- everything at once

TEST_F(LiveTierDiskTest, WhateverFailsWhatLandedIsThere) {
  for (uint64_t seed = 1; seed <= TestRounds(3U); ++seed) {
    SeededRandom random(3 * (TestSeed() - 1) + seed);
    disk_->Fail([&](DiskCall, const std::string& path, uint64_t) {  // one at a time
      const uint64_t draw = random.Below(300);
      if (draw == 0) return FullDisk(path);
      return draw < 4 ? BadSector(path) : rocksdb::IOStatus::OK();
    });
    int landings = 0;
    for (int landing = 0; landing < 250; ++landing) {
      landings += Land(10) ? 1 : 0;
      const auto listed = Listed();
      ASSERT_TRUE(!listed || *listed == static_cast<size_t>(landed_));
    }
    static_cast<void>(tier_->Compact());
    EXPECT_GT(landings, 0);
    disk_->Heal();
    ASSERT_TRUE(Land(10));
    ExpectAllThere(3);
    EXPECT_EQ(Listed(), static_cast<size_t>(landed_));
    fs::remove_all(path_ / "made");
    ASSERT_TRUE(tier_->Checkpoint(path_ / "made"));
    Open(path_ / "made");
    ExpectAllThere(3);
  }
}

}  // namespace
}  // namespace holdfast::snapshot
