#include "snapshot/pieces/piece_tables.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// A segment that is not in memory costs one more read, so the offsets need not all fit.
constexpr uint64_t kOffsetsPartOfLimit = 32;
constexpr uint64_t kLeastOffsetBytes = uint64_t{16} << 10;
constexpr uint64_t kMostOffsetBytes = uint64_t{256} << 20;

// A table that is replaced meanwhile still lists the right pieces.
class PieceTablesCursor final : public PieceSweep::Cursor {
 public:
  PieceTablesCursor(std::shared_ptr<const PieceTables::List> tables, uint64_t value_id)
      : tables_(std::move(tables)), value_id_(value_id) {}

  Result<Piece> From(uint64_t number) override {
    while (true) {
      while (next_ < pieces_.size() && pieces_[next_].number < number) ++next_;
      if (next_ < pieces_.size()) break;
      if (next_table_ == tables_->size()) return Piece();
      const PieceTable& table = *(*tables_)[next_table_++];
      pieces_.clear();
      next_ = 0;
      if (table.last() >= number) table.marks().AppendLive(value_id_, pieces_);
      expansion_ = static_cast<double>(table.plain_bytes()) / static_cast<double>(table.bytes());
    }
    const double bytes = static_cast<double>(pieces_[next_].bytes) * expansion_;
    return Piece{.number = pieces_[next_].number, .bytes = static_cast<uint64_t>(bytes) + 1};
  }

 private:
  const std::shared_ptr<const PieceTables::List> tables_;
  const uint64_t value_id_;
  size_t next_table_ = 0;
  std::vector<ListedPiece> pieces_;
  size_t next_ = 0;
  double expansion_ = 1;
};

}  // namespace

PieceTables::PieceTables(std::shared_ptr<rocksdb::FileSystem> disk, size_t most_open_files)
    : disk_(std::move(disk)),
      most_open_files_(most_open_files),
      tables_(std::make_shared<const List>()) {
  HF_CHECK(disk_ != nullptr && most_open_files > 0);
  SetMemoryLimit(0);
}

Result<PieceTables::Table> PieceTables::Make(std::string path,
                                             std::shared_ptr<const std::string> summary) {
  return PieceTable::Parse(std::move(path), std::move(summary), budget_);
}

// The previous list is released after the lock, because that may close files.
void PieceTables::Publish(List tables) {
  std::vector<uint64_t> last_numbers;
  last_numbers.reserve(tables.size());
  for (const Table& table : tables) {
    HF_CHECK(last_numbers.empty() || last_numbers.back() < table->first());
    last_numbers.push_back(table->last());
  }
  if (!tables.empty()) last_number_.store(std::max(last_number_.load(), last_numbers.back()));
  auto list = std::make_shared<const List>(std::move(tables));
  const MutexLock lock(mutex_);
  tables_.swap(list);
  last_numbers_.swap(last_numbers);
  ++changes_;
}

// RocksDB numbers its files in the order in which they are written.
Status PieceTables::Restore(List tables) {
  std::ranges::sort(tables, {}, [](const Table& table) {
    return std::pair<size_t, std::string_view>(table->path().size(), table->path());
  });
  for (const Table& table : tables) MoveToEndOfQueue(*table);
  std::ranges::sort(tables, {}, &PieceTable::first);
  for (size_t i = 0; i < tables.size(); ++i) {
    if (i > 0 && tables[i - 1]->last() >= tables[i]->first()) {
      return MakeError(
          ErrorCode::kCorruption,
          fmt::format("the pieces of {} and {} overlap", tables[i - 1]->path(), tables[i]->path()));
    }
    tables[i]->SetLinked();
    if (tables[i]->recompressed()) tables[i]->Settle();
  }
  const MutexLock lock(changing_);
  HF_CHECK(last_number() == 0);
  Publish(std::move(tables));
  return {};
}

// The file is opened at once, because a read on an I/O thread cannot open it.
void PieceTables::Add(const Table& table) {
  MoveToEndOfQueue(*table);
  {
    const MutexLock lock(changing_);
    HF_CHECK(table->first() > last_number());
    List tables = *All();
    tables.push_back(table);
    Publish(std::move(tables));
  }
  Open(*table, /*only_cached=*/false);
}

void PieceTables::Replace(std::span<const Table> tables, const Table& replacement) {
  HF_CHECK(!tables.empty());
  if (replacement != nullptr) {
    // At the end of the queue, old values that were merely copied would outlast newer ones.
    replacement->SetQueuedAt(std::ranges::max(tables, {}, &PieceTable::queued_at)->queued_at());
    replacement->SetExpiry(std::ranges::max(tables, {}, &PieceTable::expiry_ms)->expiry_ms());
    Open(*replacement, /*only_cached=*/false);
  }
  const MutexLock lock(changing_);
  uint64_t live_pieces = 0;
  for (const Table& table : tables) {
    live_pieces += table->marks().live_pieces();
    if (table->linked()) released_bytes_.fetch_add(table->bytes());
  }
  HF_CHECK(replacement != nullptr || live_pieces == 0);
  HF_CHECK(replacement == nullptr || (replacement->first() >= tables.front()->first() &&
                                      replacement->last() == tables.back()->last()));
  if (replacement != nullptr && replacement->marks().pieces() != live_pieces) {
    std::vector<uint64_t> live;
    for (const Table& table : tables) table->marks().AppendLiveNumbers(live);
    std::ranges::sort(live);
    replacement->marks().MarkAllBut(live);
    HF_CHECK(replacement->marks().live_pieces() == live_pieces);
  }
  List list = *All();
  const auto found = std::ranges::search(list, tables);
  HF_CHECK(found.size() == tables.size());
  const auto behind = list.erase(found.begin(), found.end());
  if (replacement != nullptr) list.insert(behind, replacement);
  Publish(std::move(list));
}

std::shared_ptr<const PieceTables::List> PieceTables::All() const {
  const MutexLock lock(mutex_);
  return tables_;
}

PieceTables::Table PieceTables::FirstNotBelow(uint64_t number) const {
  const MutexLock lock(mutex_);
  const auto found = std::ranges::lower_bound(last_numbers_, number);
  HF_DCHECK(last_numbers_.size() == tables_->size());
  if (found == last_numbers_.end()) return nullptr;
  return (*tables_)[static_cast<size_t>(found - last_numbers_.begin())];
}

PieceTables::Table PieceTables::Find(uint64_t number) const {
  const Table table = FirstNotBelow(number);
  return table != nullptr && table->first() <= number ? table : nullptr;
}

PieceTable::File PieceTables::Open(PieceTable& table, bool only_cached) {
  PieceTable::File file = table.UseFile(files_opened_.load(std::memory_order_relaxed));
  if (file != nullptr || only_cached) return file;
  std::unique_ptr<rocksdb::FSRandomAccessFile> opened;
  if (!disk_->NewRandomAccessFile(table.path(), {}, &opened, nullptr).ok()) return nullptr;
  opened->Hint(rocksdb::FSRandomAccessFile::kRandom);
  file = std::move(opened);
  table.SetFile(file, files_opened_.fetch_add(1) + 1);
  if (++maybe_open_files_ > most_open_files()) CloseSurplusFiles();
  return file;
}

void PieceTables::SetMostOpenFiles(size_t files) {
  HF_CHECK(files > 0);
  if (most_open_files_.exchange(files) > files) CloseSurplusFiles();
}

// It closes an eighth more than it must, so that the sorting is rare.
void PieceTables::CloseSurplusFiles() {
  const size_t most = most_open_files();
  // The count may be too high. It allows for the file of a replacement that is not listed yet.
  maybe_open_files_.store(1);
  const auto tables = All();
  std::vector<std::pair<uint64_t, PieceTable*>> open;
  for (const Table& table : *tables) {
    if (const auto used_at = table->FileUsedAt()) open.emplace_back(*used_at, table.get());
  }
  const size_t kept = open.size() <= most ? open.size() : most - most / 8;
  maybe_open_files_ += kept;
  if (kept == open.size()) return;
  std::ranges::sort(open, {}, &std::pair<uint64_t, PieceTable*>::first);
  open.resize(open.size() - kept);
  for (const auto& [used_at, table] : open) table->SetFile(nullptr, used_at);
}

uint64_t PieceTables::HighestValueId() const {
  uint64_t highest = 0;
  const auto tables = All();
  for (const Table& table : *tables) highest = std::max(highest, table->marks().highest_value_id());
  return highest;
}

// A repair may have removed the first chunk, so the table's range can begin above the id.
PieceTables::Table PieceTables::TableOfString(uint64_t value_id) const {
  const Table table = FirstNotBelow(value_id);
  return table != nullptr && table->marks().Lists(ChunkOwnerOf(value_id)) ? table : nullptr;
}

uint64_t PieceTables::NextString(uint64_t from) const {
  const auto tables = All();
  for (auto table = std::ranges::lower_bound(*tables, from, {}, &PieceTable::last);
       table != tables->end(); ++table) {
    const uint64_t owner = (*table)->marks().NextLiveValue(ChunkOwnerOf(from), UINT64_MAX);
    if (owner == UINT64_MAX) continue;
    HF_CHECK(IsChunkOwner(owner) && ValueIdOf(owner) >= from);
    return ValueIdOf(owner);
  }
  return 0;
}

std::vector<ListedPiece> PieceTables::ChunksOfString(uint64_t value_id) const {
  std::vector<ListedPiece> chunks;
  if (const Table table = FirstNotBelow(value_id))
    table->marks().AppendLive(ChunkOwnerOf(value_id), chunks);
  return chunks;
}

void PieceTables::MarkString(uint64_t value_id) {
  HF_CHECK(value_id != 0 && !IsChunkOwner(value_id));
  const MutexLock lock(changing_);
  if (const Table table = FirstNotBelow(value_id))
    table->marks().MarkValues(ChunkOwnerOf(value_id), ChunkOwnerOf(value_id) + 1);
  ++changes_;
}

bool PieceTables::HasStrings() const { return Sum().string_bytes > 0; }

bool PieceTables::HasLargeStrings() const {
  const auto tables = All();
  return std::ranges::any_of(*tables,
                             [](const Table& table) { return table->marks().ListsLargeString(); });
}

uint64_t PieceTables::NextValue(uint64_t from) const {
  uint64_t lowest = kChunkOwnerBit;
  const auto tables = All();
  for (const Table& table : *tables) {
    lowest = table->marks().NextLiveValue(from, lowest);
    if (lowest == from) break;
  }
  return lowest == kChunkOwnerBit ? 0 : lowest;
}

std::unique_ptr<PieceSweep::Cursor> PieceTables::CursorOf(uint64_t value_id) const {
  HF_CHECK(value_id != 0);
  return std::make_unique<PieceTablesCursor>(All(), value_id);
}

void PieceTables::Mark(uint64_t value_id, std::span<const uint64_t> numbers) {
  HF_CHECK(value_id != 0 && std::ranges::is_sorted(numbers));
  const MutexLock lock(changing_);
  while (!numbers.empty()) {
    const Table table = Find(numbers.front());
    const auto end = std::ranges::upper_bound(numbers, table ? table->last() : numbers.front());
    if (table != nullptr) table->marks().Mark(value_id, {numbers.begin(), end});
    numbers = {end, numbers.end()};
  }
  ++changes_;
}

void PieceTables::MarkValues(uint64_t first_id, uint64_t end_id) {
  HF_CHECK(first_id < end_id && !IsChunkOwner(end_id - 1));
  const MutexLock lock(changing_);
  const auto tables = All();
  for (const Table& table : *tables) table->marks().MarkValues(first_id, end_id);
  ++changes_;
}

void PieceTables::Settle(PieceTable& table) {
  table.Settle();
  ++changes_;
}

void PieceTables::SetMemoryLimit(uint64_t bytes) {
  budget_.most_bytes.store(
      bytes == 0 ? kMostOffsetBytes
                 : std::clamp(bytes / kOffsetsPartOfLimit, kLeastOffsetBytes, kMostOffsetBytes));
  if (budget_.bytes.load() <= budget_.most_bytes.load()) return;
  const auto tables = All();
  for (const Table& table : *tables) {
    if (budget_.bytes.load() > budget_.most_bytes.load()) table->EvictOffsets(/*all=*/true);
  }
}

void PieceTables::EvictOffsets() {
  if (!budget_.refused.exchange(false)) return;
  const auto tables = All();
  for (const Table& table : *tables) table->EvictOffsets(/*all=*/false);
}

void PieceTables::NoteCheckpoint() {
  const MutexLock lock(changing_);
  const auto tables = All();
  for (const Table& table : *tables) table->SetLinked();
  released_bytes_.store(0);
}

// The memory of a table also changes when RocksDB closes it, which nobody reports.
PieceTables::Totals PieceTables::Sum() const {
  constexpr std::chrono::seconds kLifetimeOfTotals{10};
  const MutexLock lock(totals_mutex_);
  const auto now = std::chrono::steady_clock::now();
  const uint64_t changes = changes_.load();
  if (changes == changes_in_totals_ && now < totals_expire_) return totals_;
  const auto tables = All();
  Totals totals{.tables = tables->size()};
  for (const Table& table : *tables) {
    totals.bytes += table->bytes();
    totals.live_bytes += table->LiveBytes();
    totals.unsettled_bytes += table->UnsettledBytes();
    if (table->marks().ListsChunks()) totals.string_bytes += table->bytes();
    if (!table->marks().ListsOnlyOneString())
      totals.largest_bytes = std::max(totals.largest_bytes, table->bytes());
    totals.memory_bytes += table->MemoryBytes();
  }
  HF_CHECK(totals.live_bytes <= totals.bytes);
  changes_in_totals_ = changes;
  totals_expire_ = now + kLifetimeOfTotals;
  totals_ = totals;
  return totals;
}

uint64_t PieceTables::MemoryBytes() const { return budget_.bytes.load() + Sum().memory_bytes; }

}  // namespace holdfast::snapshot
