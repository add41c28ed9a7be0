// The states in which RocksDB is left after a failed ingestion and after a full disk.
#include <fmt/core.h>

#include <atomic>
#include <cctype>

#include "snapshot/env/rocks_checkpoint.h"
#include "snapshot/rocks/table_counters.h"
#include "tests/unit/snapshot/rocks/table_damage.h"

namespace holdfast::snapshot {
namespace {

class DiskWithGivenSpace final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "DiskWithGivenSpace"; }
  rocksdb::IOStatus GetFreeSpace(const std::string&, const rocksdb::IOOptions&, uint64_t* bytes,
                                 rocksdb::IODebugContext*) override {
    *bytes = free_bytes.load();
    return rocksdb::IOStatus::OK();
  }

  std::atomic<uint64_t> free_bytes{uint64_t{1} << 40};
};

class RocksErrorsTest : public TableDamageTest {
 protected:
  // The files that wait for their ingestion have other names.
  static bool IsNumberedTable(const std::string& path) {
    return path.ends_with(".sst") && std::isdigit(path[path.rfind('/') + 1]) != 0;
  }
  void ExpectRows(const Entries& rows) {
    for (const auto& [key, expected] : rows) {
      std::string value;
      ASSERT_TRUE(database_->db->Get({}, database_->family(kRows), key, &value).ok());
      ASSERT_EQ(value, expected);
    }
  }

  std::atomic<int> created_{0};
};

TEST_F(RocksErrorsTest, ACheckpointAfterAFailedIngestionIsComplete) {
  const Entries rows = MakeEntries(kRows, 50);
  Ingest(kRows, rows);
  disk_->Fail([](DiskCall call, const std::string& path, uint64_t) {
    if (call != DiskCall::kOpen || !IsNumberedTable(path)) return rocksdb::IOStatus::OK();
    return rocksdb::IOStatus::IOError(path, "Too many open files");
  });
  // At the second failure RocksDB is about to begin a new manifest.
  for (const int failures : {1, 2}) {
    for (int i = 0; i < failures; ++i)
      ASSERT_FALSE(StorePieceCounter(*database_, *database_->pieces, database_->ingestion_lock));
    options_.checkpoint = fmt::format("{}/after-{}", folder_, failures);
    ASSERT_TRUE(CheckpointWithoutWal(*database_->db, options_.checkpoint));
  }
  disk_->Heal();
  for (const int failures : {1, 2}) {
    options_.checkpoint = fmt::format("{}/after-{}", folder_, failures);
    Open();
    ExpectRows(rows);
  }
}

TEST_F(RocksErrorsTest, AfterAFullDiskACompactionWaitsForSpaceWithoutARecovery) {
  const auto space = std::make_shared<DiskWithGivenSpace>(disk_);
  options_.disk = space;
  Open();
  Entries rows;
  uint64_t input_bytes = 0;
  for (int version = 0; version < 3; ++version) {
    rows = MakeEntries(kRows, 500);
    input_bytes += Ingest(kRows, rows).bytes;
  }
  space->free_bytes = input_bytes / 3;
  disk_->Fail([this](DiskCall call, const std::string& path, uint64_t) {
    if (call != DiskCall::kCreate || !IsNumberedTable(path)) return rocksdb::IOStatus::OK();
    ++created_;
    return FullDisk(path);
  });
  // During its own recovery, RocksDB would refuse the second one with another status.
  for (int attempt = 0; attempt < 2; ++attempt) EXPECT_TRUE(Compact(kRows).IsNoSpace());
  EXPECT_EQ(created_, 1);
  Ingest(kChunks, MakeEntries(kChunks, 10));
  disk_->Heal();
  space->free_bytes = input_bytes;
  EXPECT_TRUE(Compact(kRows).ok());
  EXPECT_FALSE(database_->errors->Damage());
  ExpectRows(rows);
}

}  // namespace
}  // namespace holdfast::snapshot
