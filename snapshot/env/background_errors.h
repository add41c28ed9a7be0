// Handles the errors for which no caller waits. RocksDB would close the database permanently after
// most errors of a compaction, even after a single failed read. But a failed compaction has changed
// nothing, and is tried again after a second. So the database stays open, and callers can ask this
// class whether there is damage. A full disk is not left to RocksDB either, because the thread of
// its recovery races with Close. FreeSpaceCheck delays the compactions instead.
//
// It also collects the suspects, which are the tables that TableRepairs has to examine, and the
// values in which a read of a page has met damage.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it, and all calls are
// short. It is private to snapshot/.
#pragma once

#include <rocksdb/listener.h>

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class BackgroundErrors final : public rocksdb::EventListener {
 public:
  // Among the suspects, this name stands for all tables.
  static constexpr char kAllTables[] = "*";

  const char* Name() const override { return "holdfast::BackgroundErrors"; }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                            bool* recovers) override {
    *recovers = false;
  }

  // Only damage is kept, because what failed is tried again. A table that the error names becomes a
  // suspect after a read error too.
  void Note(const Error& error);
  // The first.
  std::optional<Error> Damage() const;
  // Clears the damage and returns true, unless there are suspects.
  bool ForgetDamage();

  // See TableRepairs::Suspect.
  void Suspect(const Error& error);
  // With `checks_disk`, the table is damaged on the disk even if the page cache has it intact.
  void SuspectTable(const std::string& name, bool checks_disk);
  bool HasSuspects() const;
  // Returns the names, each with its `checks_disk`.
  std::map<std::string, bool> TakeSuspects();

  void SuspectValue(uint64_t value_id);
  std::set<uint64_t> TakeSuspectValues();

 private:
  mutable std::mutex mutex_;
  std::optional<Error> damage_;           // under mutex_
  std::map<std::string, bool> suspects_;  // under mutex_
  std::set<uint64_t> suspect_values_;     // under mutex_
};

}  // namespace holdfast::snapshot
