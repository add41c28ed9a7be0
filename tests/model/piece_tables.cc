#include "tests/model/piece_tables.h"

#include <algorithm>

namespace holdfast::model {

void PieceTables::Ingest(Table table) {
  if (!table.empty()) tables_.push_back(std::move(table));
}

// A mark stays, because another table may have the same number.
void PieceTables::Rewrite(Table& table) {
  std::erase_if(table, [this](uint64_t number) {
    return fault_ == Fault::kMarkGoesWithFirstCopy ? dead_.erase(number) != 0 : IsMarked(number);
  });
}

std::string_view PieceTables::CleanOne(SeededRandom& random) {
  if (tables_.empty()) return "";
  const auto table = tables_.begin() + static_cast<ptrdiff_t>(random.Below(tables_.size()));
  const auto dead = std::ranges::count_if(*table, [this](uint64_t at) { return IsMarked(at); });
  if (2 * dead < std::ssize(*table)) return "";
  Rewrite(*table);
  if (!table->empty() && fault_ != Fault::kCleanerDropsLivePieces) return "piece table rewritten";
  tables_.erase(table);
  return "piece table dropped";
}

void PieceTables::CleanAll() {
  for (Table& table : tables_) Rewrite(table);
  std::erase_if(tables_, [](const Table& table) { return table.empty(); });
}

std::set<uint64_t> PieceTables::Numbers() const {
  std::set<uint64_t> numbers;
  for (const Table& table : tables_) numbers.insert(table.begin(), table.end());
  return numbers;
}

}  // namespace holdfast::model
