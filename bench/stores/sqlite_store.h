// SQLite as a ComparedStore: a table without row IDs, WAL mode, memory-mapped reads and prepared
// statements. A batch is one transaction. Each client reads through its own connection. SQLite
// allows one writer at a time, so all writes share one connection, which avoids busy waiting.
#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "bench/stores/compared_store.h"
#include "engine/support/mutex.h"
#include "holdfast/check.h"

namespace holdfast::bench {

class SqliteConnection {
 public:
  explicit SqliteConnection(const std::string& path) {
    // With "unix-excl" the file belongs to this process, and transactions need no file locks.
    constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    HF_CHECK(sqlite3_open_v2(path.c_str(), &db_, kFlags, "unix-excl") == SQLITE_OK);
    Execute(
        "PRAGMA synchronous = OFF; PRAGMA mmap_size = 2000000000; PRAGMA cache_size = -65536;"
        "PRAGMA wal_autocheckpoint = 10000;"
        "CREATE TABLE IF NOT EXISTS records (key BLOB PRIMARY KEY, value BLOB) WITHOUT ROWID");
    begin_ = Prepare("BEGIN");
    commit_ = Prepare("COMMIT");
    select_ = Prepare("SELECT value FROM records WHERE key = ?");
    upsert_ = Prepare("INSERT INTO records VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = ?2");
  }
  SqliteConnection(const SqliteConnection&) = delete;
  SqliteConnection& operator=(const SqliteConnection&) = delete;
  ~SqliteConnection() {
    for (sqlite3_stmt* statement : {begin_, commit_, select_, upsert_}) sqlite3_finalize(statement);
    sqlite3_close(db_);
  }

  void Execute(const char* sql) {
    HF_CHECK(sqlite3_exec(db_, sql, nullptr, nullptr, nullptr) == SQLITE_OK);
  }
  void Begin() { Run(begin_); }
  void Commit() { Run(commit_); }

  void Get(const Record& record, std::string& value) {
    Bind(select_, 1, record.key());
    HF_CHECK(sqlite3_step(select_) == SQLITE_ROW);
    const auto* bytes = static_cast<const char*>(sqlite3_column_blob(select_, 0));
    value.assign(bytes, static_cast<size_t>(sqlite3_column_bytes(select_, 0)));
    sqlite3_reset(select_);
  }

  void Set(const Record& record) {
    Bind(upsert_, 1, record.key());
    Bind(upsert_, 2, record.value());
    Run(upsert_);
  }

 private:
  sqlite3_stmt* Prepare(const char* sql) {
    sqlite3_stmt* statement = nullptr;
    HF_CHECK(sqlite3_prepare_v2(db_, sql, -1, &statement, nullptr) == SQLITE_OK);
    return statement;
  }
  static void Bind(sqlite3_stmt* statement, int index, std::string_view bytes) {
    HF_CHECK(sqlite3_bind_blob64(statement, index, bytes.data(), bytes.size(), SQLITE_STATIC) ==
             SQLITE_OK);
  }
  static void Run(sqlite3_stmt* statement) {
    HF_CHECK(sqlite3_step(statement) == SQLITE_DONE);
    sqlite3_reset(statement);
  }

  sqlite3* db_ = nullptr;
  sqlite3_stmt* begin_ = nullptr;
  sqlite3_stmt* commit_ = nullptr;
  sqlite3_stmt* select_ = nullptr;
  sqlite3_stmt* upsert_ = nullptr;
};

class SqliteStore final : public ComparedStore {
 public:
  SqliteStore(const std::string& directory, uint64_t keys)
      : path_(directory + "/records.db"), writer_(path_) {
    writer_.Execute("PRAGMA journal_mode = OFF");
    writer_.Begin();
    for (uint64_t i = 0; i < keys; ++i) writer_.Set(Record(i));
    writer_.Commit();
    writer_.Execute("PRAGMA journal_mode = WAL");
  }

  // Turns off the statistics of allocations, which take a global lock. Call it before any store.
  static void ConfigureLibrary() {
    HF_CHECK(sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0) == SQLITE_OK);
  }

  std::unique_ptr<StoreClient> NewClient() override { return std::make_unique<Client>(*this); }
  std::string_view durability() const override {
    return "The write-ahead log is written at each commit, but is not synced (synchronous=OFF). "
           "Writes survive a crash of the process. A power failure can corrupt the database.";
  }

 private:
  class Client final : public StoreClient {
   public:
    explicit Client(SqliteStore& store) : store_(store), reader_(store.path_) {}

    void Get(std::span<const Record> records, std::span<std::string> values) override {
      if (records.size() > 1) reader_.Begin();
      for (size_t i = 0; i < records.size(); ++i) reader_.Get(records[i], values[i]);
      if (records.size() > 1) reader_.Commit();
    }

    void Set(std::span<const Record> records) override {
      const MutexLock lock(store_.mutex_);
      if (records.size() > 1) store_.writer_.Begin();
      for (const Record& record : records) store_.writer_.Set(record);
      if (records.size() > 1) store_.writer_.Commit();
    }

   private:
    SqliteStore& store_;
    SqliteConnection reader_;
  };

  const std::string path_;
  Mutex mutex_;
  SqliteConnection writer_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::bench
