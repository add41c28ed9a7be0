// The piece tables on a real RocksDB, beside a map of the pieces that must be readable. The tests
// decide themselves which pieces die; piece_collector_test.cc covers the sweep.
#include "snapshot/pieces/piece_tables.h"

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/random.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/pieces/piece_landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "tests/sim/test_seed.h"
#include "tests/sim/test_size.h"
#include "tests/unit/snapshot/faulty_disk.h"
#include "tests/unit/snapshot/rocks/tier_database_fixture.h"

namespace holdfast::snapshot {
namespace {

class PieceTablesTest : public TierDatabaseFixture {
 protected:
  using Effort = PieceCleaner::Effort;
  using Numbers = std::vector<uint64_t>;
  static constexpr uint64_t kLargestTable = uint64_t{256} << 10;
  struct Piece {
    uint64_t value_id;
    std::string bytes;
  };

  PieceTablesTest() { options_.table_bytes = kLargestTable; }

  PieceTables& tables() { return database_->piece_family->tables(); }
  PieceCleaner& cleaner() { return *database_->piece_cleaner; }
  uint64_t DiskBytes() { return database_->catalog->DiskBytes(TableCatalog::kPieces); }

  // Zstd halves hexadecimal digits, and LZ4 cannot compress them.
  std::string Digits(size_t size) {
    std::string bytes;
    while (bytes.size() < size) bytes += fmt::format("{:016x}", random_.Next());
    return bytes.substr(0, size);
  }
  Status Land(const std::vector<Piece>& pieces) {
    PieceLanding landing(*database_->piece_family);
    std::map<uint64_t, Piece> added;
    for (const Piece& piece : pieces) {
      const uint64_t number = database_->pieces->TakeNumber();
      EXPECT_TRUE(landing.Add(piece.value_id, number, piece.bytes));
      added[number] = piece;
    }
    const std::string path = database_->NewLandingPath();
    HF_TRY_STATUS(landing.Write(path));
    const MutexLock lock(database_->ingestion_lock.mutex());
    HF_TRY_STATUS(database_->Ingest({FileToIngest(database_->piece_family->handle(), path)}));
    landing.NoteIngested();
    for (const auto& [number, piece] : added) EXPECT_TRUE(live_.emplace(number, piece).second);
    return {};
  }
  void LandTables(int count, size_t pieces_each, uint64_t value_id = 1) {
    for (int table = 0; table < count; ++table) {
      std::vector<Piece> pieces(pieces_each);
      for (Piece& piece : pieces) piece = {value_id, Digits(1000)};
      ASSERT_TRUE(Land(pieces));
    }
  }
  template <typename Dies>
  void Kill(const Dies& dies) {
    std::map<uint64_t, Numbers> dead;
    std::erase_if(live_, [&](const auto& entry) {
      if (!dies(entry.first)) return false;
      dead[entry.second.value_id].push_back(entry.first);
      return true;
    });
    for (const auto& [value_id, numbers] : dead) tables().Mark(value_id, numbers);
  }
  // Each step comes after all pauses have ended. Returns the number of jobs.
  int CleanAll(Effort effort) {
    int jobs = 0;
    while (cleaner().Step(effort, now_ += std::chrono::hours(2)).value()) ++jobs;
    return jobs;
  }

  Numbers LiveNumbers(uint64_t value_id) const {
    Numbers numbers;
    for (const auto& [number, piece] : live_) {
      if (piece.value_id == value_id) numbers.push_back(number);
    }
    return numbers;
  }
  Numbers ListedNumbers(uint64_t value_id) {
    Numbers numbers;
    const auto cursor = tables().CursorOf(value_id);
    for (auto piece = cursor->From(1); piece.value().number != 0;
         piece = cursor->From(numbers.back() + 1))
      numbers.push_back(piece->number);
    return numbers;
  }
  // Whatever is returned must be right, even if the read then fails.
  Status Read(uint64_t value_id, const Numbers& numbers, bool only_cached = false) {
    std::vector<memtable::PieceRef> pieces;
    pieces.reserve(numbers.size());
    for (const uint64_t number : numbers) pieces.push_back({.number = number});
    size_t taken = 0;
    const auto take = [&](const memtable::PieceRef& piece, std::string_view bytes) {
      EXPECT_EQ(piece.number, numbers[taken++]);
      EXPECT_TRUE(bytes == live_.at(piece.number).bytes) << piece.number;
      return Status();
    };
    HF_TRY_STATUS(only_cached ? database_->pieces->GetCached(value_id, pieces, take)
                              : database_->pieces->Get(value_id, pieces, take));
    EXPECT_EQ(taken, numbers.size());
    return {};
  }
  void ExpectReadable(uint64_t value_id = 1) {
    const Status read = Read(value_id, LiveNumbers(value_id));
    EXPECT_TRUE(read) << read.error().message;
  }
  void ExpectOneSortedRun() {
    rocksdb::ColumnFamilyMetaData metadata;
    database_->db->GetColumnFamilyMetaData(database_->piece_family->handle(), &metadata);
    EXPECT_TRUE(metadata.levels[0].files.empty());
    std::vector<std::string> in_rocks;
    std::vector<std::string> listed;
    for (const auto& file : metadata.levels[1].files) in_rocks.push_back(file.db_path + file.name);
    for (const auto all = tables().All(); const auto& table : *all) listed.push_back(table->path());
    EXPECT_EQ(listed, in_rocks);
  }
  template <typename Work>
  int CountReads(const Work& work) {
    int reads = 0;
    disk_->Fail([&](DiskCall call, const std::string&, uint64_t) {
      reads += call == DiskCall::kRead ? 1 : 0;
      return rocksdb::IOStatus::OK();
    });
    work();
    disk_->Heal();
    return reads;
  }
  size_t OpenTables() const {
    size_t count = 0;
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code ignored;
      const std::string target = std::filesystem::read_symlink(entry, ignored);
      count += target.starts_with(folder_) && target.contains(".sst") ? 1 : 0;
    }
    return count;
  }
  static void FlipBit(const std::string& path, uint64_t at) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    const int byte = file.seekg(static_cast<std::streamoff>(at)).get();
    file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(byte ^ 4));
  }
  void RandomStep();

  SeededRandom random_{1};
  std::map<uint64_t, Piece> live_;
  PieceCleaner::Clock::time_point now_ = PieceCleaner::Clock::now();
};

constexpr uint64_t kRandomValues = 70;

void PieceTablesTest::RandomStep() {
  const uint64_t choice = random_.Below(20);
  if (choice < 9) {
    std::vector<Piece> pieces(1 + random_.Below(random_.Below(3) == 0 ? 150 : 10));
    uint64_t value_id = 1;
    for (Piece& piece : pieces) {
      if (random_.Below(2) == 0) value_id = 1 + random_.Below(kRandomValues);
      const size_t size = 1 + random_.Below(random_.Below(200) == 0 ? 200'000 : 1500);
      piece = {value_id, random_.Below(2) == 0 ? Digits(size) : std::string(size, 'x')};
    }
    if (random_.Below(4) == 0) database_->pieces->TakeNumber();
    ASSERT_TRUE(Land(pieces));
  } else if (choice < 13) {
    const uint64_t from = random_.Below(database_->pieces->NextNumber());
    const uint64_t percent = 20 * (1 + random_.Below(5));
    Kill([&](uint64_t number) { return number - from < 300 && random_.Below(100) < percent; });
  } else if (choice < 14) {
    const uint64_t first = 1 + random_.Below(kRandomValues);
    tables().MarkValues(first, first + 3);
    std::erase_if(live_, [&](const auto& entry) { return entry.second.value_id - first < 3; });
  } else if (choice < 18) {
    ASSERT_TRUE(cleaner().Step(static_cast<Effort>(random_.Below(5)), now_));
  } else if (choice < 19) {
    ASSERT_TRUE(cleaner().Run(Effort::kRoom));
  } else {
    // The marks are lost, and are made again as a sweep would make them.
    Restart();
    for (uint64_t id = tables().NextValue(1); id != 0; id = tables().NextValue(id + 1)) {
      ASSERT_LT(id, database_->next_value_id.load());
      Numbers dead = ListedNumbers(id);
      std::erase_if(dead, [&](uint64_t number) { return live_.contains(number); });
      tables().Mark(id, dead);
    }
  }
}

TEST_F(PieceTablesTest, RandomWorkWithRestartsAgreesWithAMap) {
  for (uint64_t seed = TestSeed(); seed < TestSeed() + TestRounds(4U); ++seed) {
    SCOPED_TRACE(seed);
    random_ = SeededRandom(seed);
    live_.clear();
    options_.checkpoint.clear();
    options_.zstd = seed % 4 != 0;
    options_.open_tables = seed % 2 == 0 ? 20 : -1;
    Open();
    for (int step = 1; step <= 200; ++step) {
      ASSERT_NO_FATAL_FAILURE(RandomStep());
      if (step % 10 != 0) continue;
      ExpectOneSortedRun();
      for (uint64_t id = 1; id <= kRandomValues; ++id) {
        ASSERT_EQ(ListedNumbers(id), LiveNumbers(id));
        ASSERT_EQ(tables().NextValue(id) == id, !LiveNumbers(id).empty());
        ExpectReadable(id);
      }
    }
  }
}

TEST_F(PieceTablesTest, APieceTakesOneReadAndSoDoNeighbours) {
  LandTables(1, 100);
  for (int pass = 0; pass < 2; ++pass) {
    ExpectReadable();
    const Numbers numbers = LiveNumbers(1);
    for (const uint64_t number : numbers)
      ASSERT_EQ(CountReads([&] { EXPECT_TRUE(Read(1, {number}, /*only_cached=*/true)); }), 1);
    EXPECT_EQ(CountReads([&] { ExpectReadable(); }), 1);
    EXPECT_EQ(CountReads([&] { EXPECT_TRUE(Read(1, {numbers.rbegin(), numbers.rend()})); }), 1);
    EXPECT_EQ(CountReads([&] { EXPECT_TRUE(Read(1, {numbers.front(), numbers.back()})); }), 2);
    Kill([](uint64_t number) { return number % 3 == 0; });
    ASSERT_TRUE(cleaner().Run(Effort::kAll));
  }
  EXPECT_EQ(Read(2, {1}).error().code, ErrorCode::kCorruption) << "It belongs to another value.";
}

TEST_F(PieceTablesTest, ACachedReadDoesNotOpenAFileOrAskRocksDb) {
  LandTables(1, 10);
  Restart();
  EXPECT_EQ(Read(1, {1}, /*only_cached=*/true).error().code, ErrorCode::kUnavailable);
  ExpectReadable();
  EXPECT_TRUE(Read(1, {1}, /*only_cached=*/true));
  int reads = 0;
  disk_->Fail([&](DiskCall, const std::string&, uint64_t) {
    return ++reads == 1 ? rocksdb::IOStatus::TimedOut() : rocksdb::IOStatus::OK();
  });
  EXPECT_EQ(Read(1, {1}, /*only_cached=*/true).error().code, ErrorCode::kUnavailable);
  EXPECT_EQ(reads, 1);
  reads = 0;
  EXPECT_TRUE(Read(1, {1})) << "RocksDB is the fallback.";
  disk_->Heal();
}

TEST_F(PieceTablesTest, AStartReadsNoPiecesAndContinuesTheNumbersAndIds) {
  LandTables(2, 1000, /*value_id=*/41);
  const uint64_t piece_bytes = tables().All()->front()->bytes() * 9 / 10;
  std::atomic<int> reads_of_pieces{0};
  options_.checkpoint = Checkpoint();
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t at) {
    if (call == DiskCall::kRead && path.ends_with(".sst") && at < piece_bytes) ++reads_of_pieces;
    return rocksdb::IOStatus::OK();
  });
  Open();
  disk_->Heal();
  EXPECT_EQ(reads_of_pieces.load(), 0);
  EXPECT_EQ(database_->pieces->NextNumber(), 2001U);
  EXPECT_EQ(database_->NewValueId(), 42U);
  database_ = TierDatabase::OpenForReading(options_.checkpoint).value();
  ExpectReadable(41);
}

TEST_F(PieceTablesTest, OffsetsAndOpenFilesStayWithinTheirLimits) {
  constexpr uint64_t kOffsetBytes = 16 << 10;
  options_.open_tables = 40;
  options_.memory_limit = 32 * kOffsetBytes;
  Open();
  for (int table = 0; table < 60; ++table) ASSERT_TRUE(Land(std::vector(256, Piece{1, "piece"})));
  const uint64_t before = tables().MemoryBytes();
  ExpectReadable();
  EXPECT_LE(OpenTables(), 42U) << "RocksDB rounds its part up.";
  EXPECT_GT(tables().MemoryBytes(), before + kOffsetBytes / 2);
  EXPECT_LE(tables().MemoryBytes(), before + kOffsetBytes);
  const auto read_last = [&] { EXPECT_TRUE(Read(1, {live_.rbegin()->first})); };
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(CountReads(read_last), 2);
    tables().EvictOffsets();
  }
  read_last();
  EXPECT_EQ(CountReads(read_last), 1) << "Unused offsets have made room.";
  tables().SetMemoryLimit(0);
  ExpectReadable();
  EXPECT_GT(tables().MemoryBytes(), before + kOffsetBytes);
  tables().SetMemoryLimit(options_.memory_limit);
  EXPECT_LE(tables().MemoryBytes(), before + kOffsetBytes);
}

TEST_F(PieceTablesTest, UnderLoadOnlyMostlyDeadTablesAreRewritten) {
  LandTables(10, 50);
  const auto before = tables().All();
  Kill([](uint64_t number) { return number <= 50 || (number > 450 && number % 10 != 0); });
  Kill([](uint64_t number) { return number > 200 && number <= 210; });
  EXPECT_EQ(CleanAll(Effort::kBusy), 2);
  const auto after = tables().All();
  ASSERT_EQ(after->size(), 9U);
  EXPECT_TRUE(std::equal(after->begin(), after->end() - 1, before->begin() + 1));
  EXPECT_EQ(after->back()->marks().pieces(), 5U);
  Kill([](uint64_t number) { return number % 2 == 1; });
  CleanAll(Effort::kBusy);
  EXPECT_GE(4 * tables().Sum().live_bytes, 3 * tables().Sum().bytes);
  ExpectReadable();
}

TEST_F(PieceTablesTest, DeadNodesDoNotMakeATableOfLivePagesLookEmpty) {
  std::vector<Piece> pieces(400);
  for (size_t i = 0; i < pieces.size(); ++i) pieces[i] = {1, Digits(i % 4 == 0 ? 2000 : 50)};
  ASSERT_TRUE(Land(pieces));
  Kill([](uint64_t number) { return number % 4 != 1; });
  EXPECT_GT(tables().All()->front()->marks().LiveShare(), 0.85);
}

TEST_F(PieceTablesTest, ATableThatZstdCannotShrinkIsNotRewritten) {
  std::vector<Piece> pieces(600, {1, std::string(500, '\0')});
  for (Piece& piece : pieces) {
    for (char& byte : piece.bytes) byte = static_cast<char>(random_.Next());
  }
  ASSERT_TRUE(Land(pieces));
  EXPECT_FALSE(cleaner().Step(Effort::kIdle, PieceCleaner::Clock::now()).value());
  LandTables(1, pieces.size());
  EXPECT_TRUE(cleaner().Step(Effort::kIdle, PieceCleaner::Clock::now()).value());
}

TEST_F(PieceTablesTest, TheIdlePassMergesAndRecompressesOnce) {
  for (const bool zstd : {true, false}) {
    options_.checkpoint.clear();
    options_.zstd = zstd;
    live_.clear();
    Open();
    LandTables(40, 10);
    const uint64_t landed = DiskBytes();
    EXPECT_EQ(CleanAll(Effort::kBusy), 0);
    EXPECT_EQ(tables().Sum().unsettled_bytes, tables().Sum().bytes);
    EXPECT_GT(CleanAll(Effort::kIdle), 0);
    EXPECT_EQ(tables().Sum().tables, 2U);
    EXPECT_EQ(tables().Sum().unsettled_bytes, 0U);
    EXPECT_EQ(DiskBytes() < landed * 2 / 3, zstd);
    Restart();
    EXPECT_EQ(CountReads([&] { EXPECT_EQ(CleanAll(Effort::kIdle), 0); }), 0);
    ExpectReadable();
  }
}

TEST_F(PieceTablesTest, TooManyTablesCongestTheTierUntilTheyAreMerged) {
  options_.open_tables = 64;
  Open();
  LandTables(500, 1);
  EXPECT_FALSE(cleaner().Congested());
  LandTables(20, 1);
  EXPECT_TRUE(cleaner().Congested());
  CleanAll(Effort::kBusy);
  EXPECT_FALSE(cleaner().Congested());
  EXPECT_LT(tables().Sum().tables, 40U);
  ExpectReadable();
}

TEST_F(PieceTablesTest, ASlowSweepCongestsTheTier) {
  cleaner().NoteSweepBegun();
  EXPECT_FALSE(cleaner().Congested());
  database_->piece_and_string_bytes_landed += uint64_t{1} << 30;
  EXPECT_TRUE(cleaner().Congested());
  cleaner().NoteSweepEnded();
  EXPECT_FALSE(cleaner().Congested());
}

TEST_F(PieceTablesTest, MarksThatAreMadeDuringARewriteAreKept) {
  LandTables(2, 20);
  Kill([](uint64_t number) { return number % 2 == 0; });
  disk_->Fail([&](DiskCall call, const std::string&, uint64_t) {
    if (call == DiskCall::kCreate) Kill([](uint64_t number) { return number % 3 == 0; });
    return rocksdb::IOStatus::OK();
  });
  ASSERT_TRUE(cleaner().Step(Effort::kBusy, now_).value());
  disk_->Heal();
  EXPECT_EQ(tables().All()->front()->marks().pieces(), 20U);
  EXPECT_EQ(ListedNumbers(1), LiveNumbers(1));
}

TEST_F(PieceTablesTest, ReadsGoOnWhileTheirTablesAreReplaced) {
  options_.open_tables = 20;
  Open();
  LandTables(12, 40, /*value_id=*/1);
  Numbers dying;
  for (uint64_t number = 1; number <= 480; ++number) {
    if (number % 2 == 0) dying.push_back(number);
  }
  for (const uint64_t number : dying) live_.erase(number);
  std::atomic<bool> done{false};
  std::thread reader([&] {
    while (!done.load()) ExpectReadable();
  });
  for (size_t i = 0; i < dying.size(); i += 10) {
    tables().Mark(1, std::span(dying).subspan(i, 10));
    EXPECT_TRUE(cleaner().Run(Effort::kAll));
  }
  done.store(true);
  reader.join();
}

TEST_F(PieceTablesTest, NoFlippedBitIsEverServed) {
  LandTables(1, 6);
  const std::string path = tables().All()->front()->path();
  const uint64_t bytes = tables().All()->front()->bytes();
  int failures = 0;
  // Every byte of the first entry's header and of the offsets is flipped, and some in between.
  for (uint64_t at = 0; at < bytes; at += at < 32 || at + 200 > bytes ? kTestStride : 97) {
    FlipBit(path, at);
    tables().All()->front()->EvictOffsets(/*all=*/true);
    for (const uint64_t number : LiveNumbers(1)) {
      const Status read = Read(1, {number});
      if (read) continue;
      EXPECT_EQ(read.error().code, ErrorCode::kCorruption);
      EXPECT_TRUE(read.error().message.contains(path)) << read.error().message;
      ++failures;
    }
    FlipBit(path, at);
  }
  EXPECT_GT(failures, 50);
}

TEST_F(PieceTablesTest, ADamagedTableIsKeptAndNotTriedAgain) {
  LandTables(3, 100);
  const PieceTables::Table damaged = (*tables().All())[1];
  FlipBit(damaged->path(), 500);
  Kill([](uint64_t number) { return number % 10 != 1; });
  EXPECT_EQ(cleaner().Step(Effort::kBusy, now_).error().code, ErrorCode::kCorruption);
  EXPECT_TRUE(database_->errors->Damage());
  EXPECT_EQ(CleanAll(Effort::kBusy), 2);
  CleanAll(Effort::kIdle);
  EXPECT_EQ(CountReads([&] { EXPECT_EQ(CleanAll(Effort::kIdle), 0); }), 0);
  EXPECT_EQ((*tables().All())[1], damaged);
  for (const uint64_t number : LiveNumbers(1))
    EXPECT_EQ(Read(1, {number}).has_value(), number != 101);
  Kill([](uint64_t number) { return number > 100 && number <= 200; });
  EXPECT_EQ(CleanAll(Effort::kBusy), 1);
  EXPECT_FALSE(std::filesystem::exists(damaged->path()));
  ExpectOneSortedRun();
}

TEST_F(PieceTablesTest, ADamagedSummaryIsRefusedOrStaysInBounds) {
  PieceIndexBuilder builder(/*plain_bytes=*/1000, /*recompressed=*/false);
  for (uint64_t i = 1; i <= 100; ++i) builder.Add(PieceEntryKey(i + i / 7, 1 + i / 3), 10 * i, 0);
  builder.Add(PieceEntryKey(200, PieceEntryKey::kOffsetsId), builder.EncodeOffsets().size(), 0);
  const std::string& summary = builder.summary();
  const auto parse = [&](std::string bytes) {
    return tables().Make("table", std::make_shared<const std::string>(std::move(bytes)));
  };
  ASSERT_EQ(parse(summary).value()->marks().pieces(), 100U);
  EXPECT_FALSE(parse(""));
  EXPECT_FALSE(parse(summary.substr(0, summary.size() - 1)));
  for (size_t bit = 0; bit < 8 * summary.size(); ++bit) {
    std::string flipped = summary;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    const auto table = parse(flipped);
    if (!table) continue;
    (*table)->marks().MarkValues(1, UINT64_MAX);
    ASSERT_EQ((*table)->marks().live_pieces(), 0U);
  }
}

// In each round the disk fails from a later call on, until the work needs fewer calls than that.
TEST_F(PieceTablesTest, AFailureAtAnyCallLosesNothingAndIsMadeUpFor) {
  for (const bool full : {false, true}) {
    bool failed = true;
    for (int first_failure = 0; failed; first_failure += kTestStride) {
      SCOPED_TRACE(fmt::format("call {}, full {}", first_failure, full));
      options_.checkpoint.clear();
      live_.clear();
      Open();
      LandTables(3, 20);
      Kill([](uint64_t number) { return number <= 20 || number % 4 != 0; });
      std::atomic<int> calls{0};
      disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
        const bool adds = call == DiskCall::kCreate || call == DiskCall::kWrite ||
                          call == DiskCall::kClose || call == DiskCall::kLink;
        if ((full && !adds) || calls++ < first_failure) return rocksdb::IOStatus::OK();
        return full ? FullDisk(path) : BadSector(path);
      });
      static_cast<void>(Land({{1, Digits(1000)}}));
      static_cast<void>(cleaner().Run(Effort::kAll));
      static_cast<void>(Read(1, LiveNumbers(1)));
      disk_->Heal();
      failed = calls.load() > first_failure;
      ExpectReadable();
      LandTables(1, 1);
      CleanAll(Effort::kIdle);
      EXPECT_EQ(tables().Sum().live_bytes, tables().Sum().bytes);
      ExpectOneSortedRun();
      EXPECT_FALSE(database_->errors->Damage());
      Restart();
      ExpectReadable();
    }
  }
}

TEST_F(PieceTablesTest, AFailedRewritePausesRewritesButNotDrops) {
  LandTables(3, 20);
  Kill([](uint64_t number) { return number > 41; });
  disk_->Fail([](DiskCall call, const std::string& path, uint64_t) {
    return call == DiskCall::kCreate ? FullDisk(path) : rocksdb::IOStatus::OK();
  });
  EXPECT_EQ(cleaner().Step(Effort::kBusy, now_).error().code, ErrorCode::kNoSpace);
  Kill([](uint64_t number) { return number <= 20; });
  EXPECT_TRUE(cleaner().Step(Effort::kBusy, now_).value());
  EXPECT_FALSE(cleaner().Step(Effort::kBusy, now_).value());
  disk_->Heal();
  EXPECT_EQ(CleanAll(Effort::kBusy), 1);
}

TEST_F(PieceTablesTest, RewritesCountAsCompactionsAndEndWithCancel) {
  LandTables(8, 100);
  cleaner().SetTableBytes(110'000);
  for (int jobs = 0; jobs < 3; ++jobs) ASSERT_TRUE(cleaner().Step(Effort::kIdle, now_).value());
  database_->piece_family->Cancel();
  EXPECT_EQ(cleaner().Run(Effort::kRoom).error().code, ErrorCode::kUnavailable);
  EXPECT_EQ(std::ranges::count_if(*tables().All(), &PieceTable::recompressed), 3);
  EXPECT_GT(database_->limiter->GetTotalBytesThrough(rocksdb::Env::IO_TOTAL), 150'000);
  EXPECT_EQ(CleanAll(Effort::kIdle), 0);
  ExpectReadable();
}

}  // namespace
}  // namespace holdfast::snapshot
