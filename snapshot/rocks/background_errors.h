// What becomes of errors that nobody waits for. RocksDB would close the database for good after
// most errors of a compaction, even after a single read that failed. But a compaction that failed
// has changed nothing, and is tried again after a second: so nothing is closed, and who needs to
// know of damage can ask. Only a full disk is RocksDB's own matter: it goes on taking files in, and
// waits with compactions until there is room.
//
// Shared by the tier's Database and its rocksdb::DB. Any thread; short. Private to snapshot/.
#pragma once

#include <rocksdb/listener.h>

#include <mutex>
#include <optional>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class BackgroundErrors final : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "holdfast::BackgroundErrors"; }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

  // Others than damage are forgotten: what failed is tried again.
  void Note(const Error& error);
  // The first.
  std::optional<Error> Damage() const;

 private:
  mutable std::mutex mutex_;
  std::optional<Error> damage_;  // under mutex_
};

}  // namespace holdfast::snapshot
