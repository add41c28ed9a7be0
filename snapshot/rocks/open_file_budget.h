// Divides the tier's budget of open files, and opens the tables after a start.
//
// RocksDB and the direct reads of pieces each keep files open. Each side has half of the budget
// until one of them has more tables than that. With any such limit, RocksDB opens only 16 tables at
// the start. A read from the page cache cannot open a table, so a thread opens the others, one at a
// time and as far as the budget and the memory allow.
//
// The tier's database owns it, and destroys it before RocksDB is closed. Any thread may call it.
// Errors are left to whoever reads the table later. It is private to snapshot/.
#pragma once

#include <cstdint>

#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"

namespace holdfast::snapshot {

struct TierDatabase;

// -1 means that there is no limit.
struct OpenFileShares {
  int rocks = -1;
  int pieces = -1;

  // `budget` is LiveTierOptions::open_tables.
  static OpenFileShares For(int budget, uint64_t other_tables, uint64_t piece_tables);
  friend bool operator==(const OpenFileShares&, const OpenFileShares&) = default;
};

class OpenFileBudget {
 public:
  // The database was opened with the shares for a tier without tables.
  OpenFileBudget(TierDatabase& database, int budget)
      : database_(database), budget_(budget), shares_(OpenFileShares::For(budget, 0, 0)) {}

  // Adapts the shares to the numbers of tables. Call it about once a second.
  void Rebalance() HF_EXCLUDES(mutex_);
  // Starts the thread, if tables are closed. Call it once.
  void OpenInBackground() HF_EXCLUDES(mutex_);

 private:
  uint64_t CountOtherTables() const;
  OpenFileShares shares() HF_EXCLUDES(mutex_);
  void OpenPieceTables();
  void OpenOtherTables();

  TierDatabase& database_;
  const int budget_;
  Mutex mutex_;
  OpenFileShares shares_ HF_GUARDED_BY(mutex_);
  PeriodicThread thread_;
};

}  // namespace holdfast::snapshot
