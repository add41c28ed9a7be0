// RocksDB as a ComparedStore. It uses RocksDB's preset for point lookups, no compression, and a
// block cache that holds all the data. Batches use MultiGet and WriteBatch.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/write_batch.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "bench/stores/compared_store.h"
#include "holdfast/check.h"
#include "snapshot/format/opened_database.h"

namespace holdfast::bench {

class RocksDbClient final : public StoreClient {
 public:
  explicit RocksDbClient(rocksdb::DB& db) : db_(db) {}

  void Get(std::span<const Record> records, std::span<std::string> values) override {
    if (records.size() == 1) {
      HF_CHECK(db_.Get(read_options_, records[0].key(), values.data()).ok());
      return;
    }
    for (size_t i = 0; i < records.size(); ++i) keys_[i] = records[i].key();
    db_.MultiGet(read_options_, db_.DefaultColumnFamily(), records.size(), keys_.data(),
                 found_.data(), statuses_.data());
    for (size_t i = 0; i < records.size(); ++i) {
      HF_CHECK(statuses_[i].ok());
      values[i].assign(found_[i].data(), found_[i].size());
      found_[i].Reset();
    }
  }

  // Put is the same as a WriteBatch with one record, except that it allocates a new batch.
  void Set(std::span<const Record> records) override {
    batch_.Clear();
    for (const Record& record : records) HF_CHECK(batch_.Put(record.key(), record.value()).ok());
    HF_CHECK(db_.Write(write_options_, &batch_).ok());
  }

 private:
  rocksdb::DB& db_;
  const rocksdb::ReadOptions read_options_;
  const rocksdb::WriteOptions write_options_;
  std::array<rocksdb::Slice, kBatchSize> keys_;
  std::array<rocksdb::PinnableSlice, kBatchSize> found_;
  std::array<rocksdb::Status, kBatchSize> statuses_;
  rocksdb::WriteBatch batch_;
};

class RocksDbStore final : public ComparedStore {
 public:
  RocksDbStore(const std::string& directory, uint64_t keys) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.OptimizeForPointLookup(/*block_cache_size_mb=*/64 + keys / 5000);
    options.compression = rocksdb::kNoCompression;
    // Holdfast's automatic rewrites are off as well.
    options.disable_auto_compactions = true;
    snapshot::OpenedDatabase opened = nullptr;
    HF_CHECK(rocksdb::DB::Open(options, directory, &opened).ok());
    db_ = snapshot::TakeDatabase(opened);

    // One sorted file is the fastest way to load the data, and the best layout for reading it.
    const std::string path = directory + "/load";
    rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), options, nullptr,
                                  /*invalidate_page_cache=*/false);
    HF_CHECK(writer.Open(path).ok());
    for (uint64_t i = 0; i < keys; ++i) {
      const Record record(i);
      HF_CHECK(writer.Put(record.key(), record.value()).ok());
    }
    HF_CHECK(writer.Finish().ok());
    rocksdb::IngestExternalFileOptions ingestion;
    ingestion.move_files = true;
    HF_CHECK(db_->IngestExternalFile({path}, ingestion).ok());
  }

  std::unique_ptr<StoreClient> NewClient() override {
    return std::make_unique<RocksDbClient>(*db_);
  }
  std::string_view durability() const override {
    return "The write-ahead log is written before each call returns, but is not synced. Writes "
           "survive a crash of the process. A power failure loses the recent ones.";
  }
  void Settle() override {
    uint64_t unflushed = 0;
    while (db_->GetIntProperty("rocksdb.num-immutable-mem-table", &unflushed) && unflushed > 0)
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }

 private:
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace holdfast::bench
