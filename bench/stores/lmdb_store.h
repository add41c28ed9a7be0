// LMDB as a ComparedStore, with a writable memory map. Each call is one transaction, and a client
// reuses its read transaction.
#pragma once

#include <lmdb.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "bench/stores/compared_store.h"
#include "holdfast/check.h"

namespace holdfast::bench {

inline MDB_val ToLmdb(std::string_view bytes) {
  return {.mv_size = bytes.size(), .mv_data = const_cast<char*>(bytes.data())};
}

inline void PutInLmdb(MDB_txn* transaction, MDB_dbi table, const Record& record, unsigned flags) {
  MDB_val key = ToLmdb(record.key());
  MDB_val value = ToLmdb(record.value());
  HF_CHECK(mdb_put(transaction, table, &key, &value, flags) == 0);
}

class LmdbClient final : public StoreClient {
 public:
  LmdbClient(MDB_env* environment, MDB_dbi table) : environment_(environment), table_(table) {
    HF_CHECK(mdb_txn_begin(environment_, nullptr, MDB_RDONLY, &reader_) == 0);
    mdb_txn_reset(reader_);
  }
  ~LmdbClient() override { mdb_txn_abort(reader_); }

  void Get(std::span<const Record> records, std::span<std::string> values) override {
    HF_CHECK(mdb_txn_renew(reader_) == 0);
    for (size_t i = 0; i < records.size(); ++i) {
      MDB_val key = ToLmdb(records[i].key());
      MDB_val value{};
      HF_CHECK(mdb_get(reader_, table_, &key, &value) == 0);
      values[i].assign(static_cast<const char*>(value.mv_data), value.mv_size);
    }
    mdb_txn_reset(reader_);
  }

  void Set(std::span<const Record> records) override {
    MDB_txn* writer = nullptr;
    HF_CHECK(mdb_txn_begin(environment_, nullptr, 0, &writer) == 0);
    for (const Record& record : records) PutInLmdb(writer, table_, record, 0);
    HF_CHECK(mdb_txn_commit(writer) == 0);
  }

 private:
  MDB_env* const environment_;
  const MDB_dbi table_;
  MDB_txn* reader_ = nullptr;
};

class LmdbStore final : public ComparedStore {
 public:
  LmdbStore(const std::string& directory, uint64_t keys) {
    HF_CHECK(mdb_env_create(&environment_) == 0);
    HF_CHECK(mdb_env_set_mapsize(environment_, (64 + keys / 5000) << 20) == 0);
    constexpr unsigned kFlags = MDB_NOSYNC | MDB_WRITEMAP | MDB_NOTLS;
    HF_CHECK(mdb_env_open(environment_, directory.c_str(), kFlags, 0600) == 0);
    MDB_txn* writer = nullptr;
    HF_CHECK(mdb_txn_begin(environment_, nullptr, 0, &writer) == 0);
    HF_CHECK(mdb_dbi_open(writer, nullptr, 0, &table_) == 0);
    for (uint64_t i = 0; i < keys; ++i) PutInLmdb(writer, table_, Record(i), MDB_APPEND);
    HF_CHECK(mdb_txn_commit(writer) == 0);
  }
  ~LmdbStore() override { mdb_env_close(environment_); }

  std::unique_ptr<StoreClient> NewClient() override {
    return std::make_unique<LmdbClient>(environment_, table_);
  }
  std::string_view durability() const override {
    return "Commits go to the page cache and are not synced (MDB_NOSYNC, MDB_WRITEMAP). Writes "
           "survive a crash of the process. A power failure can corrupt the database.";
  }

 private:
  MDB_env* environment_ = nullptr;
  MDB_dbi table_ = 0;
};

}  // namespace holdfast::bench
