#include "snapshot/rocks/open_file_budget.h"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {
namespace {

constexpr int kLeastFilesOfRocks = 20;  // RocksDB raises a lower limit to this, and uses about 16.
constexpr int kLeastFilesOfPieces = 4;
constexpr uint64_t kTablesOpenedByRocks = 16;

// Compactions open their outputs before they close their inputs, and the parts of RocksDB's cache
// of tables fill unevenly.
bool ShareSuffices(int files, uint64_t tables) {
  return tables + tables / 4 <= static_cast<uint64_t>(files);
}

}  // namespace

// RocksDB never closes the tables that it has opened while it used less than a quarter of its
// share, so that share must not fall too far. It changes in steps, so that it seldom does.
OpenFileShares OpenFileShares::For(int budget, uint64_t other_tables, uint64_t piece_tables) {
  constexpr uint64_t kSteps = 16;
  constexpr uint64_t kMostStepsOfPieces = 11;
  if (budget == -1) return {};
  HF_CHECK(budget > 0);
  const auto with_steps_of_pieces = [budget](uint64_t steps) {
    const auto divided = static_cast<uint64_t>(std::max(budget - kLeastFilesOfRocks, 0));
    const int pieces = std::max(kLeastFilesOfPieces, static_cast<int>(divided * steps / kSteps));
    return OpenFileShares{.rocks = std::max(kLeastFilesOfRocks, budget - pieces), .pieces = pieces};
  };
  const OpenFileShares even = with_steps_of_pieces(kSteps / 2);
  if (ShareSuffices(even.rocks, other_tables) && ShareSuffices(even.pieces, piece_tables))
    return even;
  const uint64_t all = other_tables + piece_tables;
  HF_CHECK(all > 0);
  return with_steps_of_pieces(
      std::clamp<uint64_t>((piece_tables * kSteps + all / 2) / all, 1, kMostStepsOfPieces));
}

uint64_t OpenFileBudget::CountOtherTables() const {
  uint64_t tables = 0;
  for (size_t family = 0; family < kFamilies; ++family)
    tables += database_.catalog->Of(static_cast<Family>(family))->all.tables;
  return tables;
}

void OpenFileBudget::Rebalance() {
  if (budget_ == -1) return;
  PieceTables& pieces = database_.piece_family->tables();
  const MutexLock lock(mutex_);
  const OpenFileShares wanted =
      OpenFileShares::For(budget_, CountOtherTables(), pieces.All()->size());
  if (wanted == shares_) return;
  HF_CHECK(wanted.rocks >= kLeastFilesOfRocks && wanted.pieces >= kLeastFilesOfPieces);
  // The side that shrinks goes first.
  pieces.SetMostOpenFiles(static_cast<size_t>(std::min(wanted.pieces, shares_.pieces)));
  if (!database_.db->SetDBOptions({{"max_open_files", std::to_string(wanted.rocks)}}).ok()) return;
  pieces.SetMostOpenFiles(static_cast<size_t>(wanted.pieces));
  shares_ = wanted;
}

OpenFileShares OpenFileBudget::shares() {
  const MutexLock lock(mutex_);
  return shares_;
}

void OpenFileBudget::OpenInBackground() {
  HF_CHECK(!thread_.started());
  const bool rocks_has_closed_tables = budget_ != -1 && CountOtherTables() > kTablesOpenedByRocks;
  if (!rocks_has_closed_tables &&
      database_.piece_family->tables().All()->size() <= kTablesOpenedByRocks)
    return;
  const auto step = [this] {
    OpenPieceTables();
    if (budget_ != -1) OpenOtherTables();
    thread_.RequestStop();
    return PeriodicThread::kUntilWoken;
  };
  // Without the thread, each table is opened by its first read.
  static_cast<void>(thread_.TryStart({.name = "cold-open", .step = step}));
}

void OpenFileBudget::OpenPieceTables() {
  PieceTables& pieces = database_.piece_family->tables();
  const auto all = pieces.All();
  for (const PieceTables::Table& table :
       std::span(*all).last(std::min(all->size(), pieces.most_open_files()))) {
    if (thread_.stopping()) return;
    pieces.Open(*table, /*only_cached=*/false);
  }
}

// RocksDB opens a table to estimate how much of it lies before a key. The upper levels go first,
// because every lookup passes through them.
void OpenFileBudget::OpenOtherTables() {
  std::vector<TableFacts> tables = ListTables(*database_.db);
  std::erase_if(tables, [](const TableFacts& table) {
    return !table.family || table.smallest_key >= table.largest_key;
  });
  std::ranges::stable_sort(tables, {}, &TableFacts::level);
  const auto most = static_cast<size_t>(shares().rocks - kLeastFilesOfRocks);
  for (const TableFacts& table : std::span(tables).first(std::min(tables.size(), most))) {
    if (thread_.stopping() || database_.index_memory->ExceedsShare()) return;
    database_.BytesBetween(*table.family, table.smallest_key, table.largest_key);
  }
}

}  // namespace holdfast::snapshot
