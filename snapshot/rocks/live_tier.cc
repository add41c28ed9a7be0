#include "snapshot/rocks/live_tier.h"

#include <fmt/core.h>
#include <rocksdb/convenience.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/compaction/compaction_backlog.h"
#include "snapshot/compaction/level_zero_merger.h"
#include "snapshot/compaction/table_sizing.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/rocks_checkpoint.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/names/name_lists.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/repair/table_repairs.h"
#include "snapshot/repair/table_scrub.h"
#include "snapshot/rocks/expiry_index.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/open_file_budget.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/row_landing.h"
#include "snapshot/rocks/value_reader.h"
#include "snapshot/rocks/value_sweep.h"
#include "snapshot/rows/row_scan.h"
#include "snapshot/rows/row_store.h"
#include "snapshot/rows/spill_log.h"

namespace holdfast::snapshot {
namespace {

// Where damage keeps them from being merged waiting does not help, until they are too many to open.
constexpr uint64_t kMostUnmergedFiles = 512;

constexpr uint64_t kLeastDeadBytes = uint64_t{1} << 20;
constexpr uint64_t kIdleStalePercent = 15;

CompactionBacklog BacklogOfRows(const TierDatabase& database) {
  const auto rows = database.catalog->Of(kRows);
  return {.newest_files = rows->newest.tables,
          .newest_bytes = rows->newest.bytes,
          .older_bytes = rows->all.bytes - rows->newest.bytes};
}

// Returns nullopt if they are those of the last call.
std::optional<ReplacedTables::Tables> LiveTablesIfChanged(TierDatabase& database) {
  const uint64_t version = database.catalog->Version();
  if (database.version_at_last_look.exchange(version) == version) return std::nullopt;
  return database.LiveTables();
}

// RocksDB looks for stale rows only when it has many sorted runs, and the spill log makes few. The
// rows are counted only once after a flush, so an idle store cannot compact again and again.
bool HasManyStaleRows(TierDatabase& database, const std::function<uint64_t()>& count_keys) {
  const uint64_t flushes = database.spill->Figures().flushes;
  if (database.flushes_at_row_count.exchange(flushes) == flushes) return false;
  const uint64_t rows = database.catalog->Of(kRows)->all.contents.entries;
  const uint64_t keys = count_keys();
  if (rows <= keys + keys * kIdleStalePercent / 100) return false;
  return database.DiskBytes(kRows) / rows * (rows - keys) >= kLeastDeadBytes;
}

}  // namespace

LiveTier::LiveTier(std::unique_ptr<TierDatabase> database) : database_(std::move(database)) {}
LiveTier::~LiveTier() = default;

Result<std::unique_ptr<LiveTier>> LiveTier::Open(const LiveTierOptions& options) {
  std::unique_ptr<TierDatabase> database = HF_TRY(TierDatabase::Open(options));
  return std::unique_ptr<LiveTier>(new LiveTier(std::move(database)));
}

Result<std::vector<std::optional<ColdValue>>> LiveTier::Read(std::span<const ColdKey> keys,
                                                             ReadDepth depth) {
  return ValueReader(*database_).Read(keys, depth);
}

std::vector<Result<std::optional<ColdValue>>> LiveTier::ReadCached(std::span<const ColdKey> keys,
                                                                   uint64_t long_bytes) {
  return ValueReader(*database_).ReadCached(keys, long_bytes);
}

Result<std::optional<ColdValue>> LiveTier::ReadCached(const ColdKey& key) {
  return std::move(ReadCached({&key, 1})[0]);
}

bool LiveTier::IsOpeningTable() const {
  return snapshot::IsOpeningTable(*database_->db->GetFileSystem());
}

bool LiveTier::StartReading(std::span<const ColdHeader> headers) {
  return ValueReader(*database_).StartReading(headers);
}

Result<std::optional<ColdValue>> LiveTier::ReadLong(const ColdKey& key, const ColdHeader& header) {
  return ValueReader(*database_).ReadLong(key, header);
}

Result<BlockRef> LiveTier::ReadValue(const ColdHeader& header) {
  return ValueReader(*database_).ReadValue(header);
}

Result<memtable::PageTree> LiveTier::ReadPages(const ColdHeader& header,
                                               const rocksdb::Snapshot* moment) {
  return ValueReader(*database_).ReadPages(header, moment);
}

uint64_t LiveTier::NewValueId() { return database_->NewValueId(); }

std::shared_ptr<memtable::StoredValue> LiveTier::NewValue() {
  return database_->pieces->Value(NewValueId());
}

std::shared_ptr<memtable::Collection> LiveTier::OpenChunks(uint64_t value_id, uint64_t length) {
  return database_->pieces->OpenChunks(value_id, length);
}

Status LiveTier::Land(std::span<const ColdWrite> writes) {
  const bool separates = HasStringsToSeparate(writes);
  const bool has_pieces = separates || std::ranges::any_of(writes, [](const ColdWrite& write) {
                            return write.collection != nullptr && write.collection->InPieces();
                          });
  // Deletions must not depend on the room for a table of hints.
  const auto expires = [](const ColdWrite& write) {
    return write.header.expiry_ms != memtable::kNoExpiry ||
           write.first_field_expiry_ms != memtable::kNoExpiry;
  };
  if (database_->hint_buffer.full() && std::ranges::any_of(writes, expires))
    HF_TRY_STATUS(database_->FlushHints());
  if (has_pieces) HF_TRY_STATUS(database_->spill->AwaitRoom());
  return Landing::Run(
      *database_, [&](Landing& landing) { AddWrites(*database_, landing, writes, separates); },
      std::ranges::any_of(writes, &ColdWrite::frees_memory), has_pieces);
}

// In files of their own, which take some tens of milliseconds each.
Result<bool> LiveTier::LandPieces(const memtable::CollectionImage& image, bool urgent) {
  constexpr uint64_t kMostBytes = uint64_t{16} << 20;
  bool complete = false;
  HF_TRY_STATUS(Landing::Run(
      *database_, [&](Landing& landing) { complete = landing.PutPieces(image, kMostBytes); },
      urgent, /*has_pieces=*/true));
  return complete;
}

bool LiveTier::CheckpointIsStale() const {
  return database_->piece_cleaner->CheckpointIsStale() ||
         database_->replaced_tables.CheckpointIsStale();
}

uint64_t LiveTier::ReplacedBytes() const {
  return database_->piece_family->tables().released_bytes() +
         database_->replaced_tables.BytesMissingFrom(database_->LiveTables());
}

// A table that RocksDB has just ingested is listed only when the lock is released.
bool LiveTier::HasSeparateStrings() const {
  const MutexLock lock(database_->ingestion_lock.mutex());
  return database_->piece_family->tables().HasStrings();
}

bool LiveTier::HasLargeStrings() const {
  const MutexLock lock(database_->ingestion_lock.mutex());
  return database_->piece_family->tables().HasLargeStrings();
}

bool LiveTier::Congested() const {
  if (database_->piece_cleaner->Congested()) return true;
  const uint64_t files = database_->NewestFiles();
  if (database_->merge_mode.merges_little()) return files > kMostUnmergedFiles;
  if (files <= CompactionBacklog::kMostLargeFiles) return false;
  return files > CompactionBacklog::kMostFiles || BacklogOfRows(*database_).IsTooLong();
}

void LiveTier::Pace() { database_->spill->Pace(); }
Status LiveTier::AnswerProbes() { return database_->spill->AnswerProbes(); }

Status LiveTier::Flush() {
  HF_TRY_STATUS(database_->spill->Flush());
  return database_->FlushHints();
}

Result<memtable::KeyOrder> LiveTier::List(SpaceId space, memtable::KeyOrder from,
                                          memtable::KeyOrder end, size_t enough,
                                          const TakeRow& take) {
  return database_->list_read_ahead.List(RowStore(*database_), space, from, end, enough, take);
}

std::optional<memtable::KeyOrder> LiveTier::ListKnown(SpaceId space, memtable::KeyOrder from,
                                                      memtable::KeyOrder end, size_t enough,
                                                      const TakeRow& take) {
  return database_->list_read_ahead.ListKnown(RowStore(*database_), space, from, end, enough, take);
}

Result<memtable::KeyOrder> LiveTier::ListSizes(SpaceId space, memtable::KeyOrder from,
                                               memtable::KeyOrder end, size_t enough,
                                               const TakeSizedRow& take) {
  return ListRowSizes(RowStore(*database_), space, from, end, enough,
                      [&](const ColdKey& key, const ColdHeader& header, uint64_t row_bytes) {
                        take(key, header, row_bytes + database_->BytesOutsideRow(header));
                      });
}

Result<std::optional<SpaceId>> LiveTier::NextSpace(SpaceId from) {
  return FirstSpaceWithRows(RowStore(*database_), from);
}

Status LiveTier::ReadOrders(SpaceId space, std::span<const memtable::KeyOrder> orders,
                            memtable::KeyOrder near, const TakeOrdered& take) {
  return ReadRowsAt(RowStore(*database_), space, orders, near, take);
}

Status LiveTier::ReadRange(SpaceId space, memtable::KeyOrder from, memtable::KeyOrder end,
                           const TakeOrdered& take) {
  return ReadRowsBetween(RowStore(*database_), space, from, end, take);
}

Result<std::vector<LiveTier::ExpiryHint>> LiveTier::DueHints(UnixMs now_ms, size_t at_most) {
  return ExpiryIndex(*database_).DueHints(now_ms, at_most);
}

Status LiveTier::ForgetHints(std::span<const ExpiryHint> hints) {
  return ExpiryIndex(*database_).ForgetHints(hints);
}

Result<std::string> LiveTier::SweepHints(const std::string& from, size_t at_most) {
  return ExpiryIndex(*database_).SweepHints(from, at_most);
}

// Whole files first: afterwards that would take the file of the tombstone along, and what older
// files hold of the space would be back.
Status LiveTier::DropSpace(SpaceId space) {
  database_->codec->dictionaries().DropSpace(space, std::chrono::steady_clock::now());
  database_->spill->DropSpace(space);
  const std::string from = ColdKeyBound(space, 0);
  const std::string end = ColdKeyBound(space, memtable::kOrderEnd);
  const rocksdb::Slice first = ToSlice(from);
  const rocksdb::Slice behind = ToSlice(end);
  HF_TRY_STATUS(FromRocks(
      rocksdb::DeleteFilesInRange(database_->db, database_->family(kRows), &first, &behind, false),
      "removing the files of a flushed database"));
  database_->list_read_ahead.Invalidate();
  // RocksDB 7.8 gives a file that overlaps nothing the sequence number 0, and an assertion of its
  // compaction fails at a range tombstone with that number: no tombstone where there is no row.
  const auto row = database_->Iterate(kRows, &behind);
  row->Seek(first);
  // What cannot be read is there.
  if (row->Valid() || !row->status().ok()) {
    database_->full_compaction->NoteDead(kRows, database_->BytesBetween(kRows, from, end));
    HF_TRY_STATUS(
        Landing::Run(*database_, [&](Landing& landing) { landing.EraseRange(kRows, from, end); }));
  }
  database_->sweep_debt.NoteDroppedSpace();
  return {};
}

Result<uint64_t> LiveTier::SweepValues(uint64_t from, size_t at_most, const IsHeld& is_referenced) {
  return ValueSweep(*database_).SweepValues(from, at_most, is_referenced);
}

void LiveTier::SetSpilling(bool spilling) { database_->spilling.store(spilling); }

void LiveTier::SetMemoryLimit(uint64_t bytes) {
  database_->spill->sizes().SetMemoryLimit(bytes);
  database_->codec->dictionaries().SetMemoryLimit(bytes);
  database_->piece_family->tables().SetMemoryLimit(bytes);
  database_->index_memory->SetMemoryLimit(bytes);
  database_->hint_buffer.SetMemoryLimit(bytes);
  database_->table_sizing->SetMemoryLimit(bytes);
}

void LiveTier::Freeze() {
  const MutexLock lock(database_->ingestion_lock.mutex());
  database_->ingestion_lock.SetFrozen(true);
  database_->spill->Freeze();
}

void LiveTier::Thaw() {
  const MutexLock lock(database_->ingestion_lock.mutex());
  database_->ingestion_lock.SetFrozen(false);
  database_->spill->Thaw();
}

Status LiveTier::Checkpoint(const std::string& path) {
  HF_TRY_STATUS(database_->spill->FlushUnfrozen());
  HF_TRY_STATUS(database_->FlushHints());
  // Then the call is links.
  uint64_t in_memory = 0;
  for (rocksdb::ColumnFamilyHandle* family : database_->families) {
    HF_CHECK(
        database_->db->GetIntProperty(family, "rocksdb.num-entries-active-mem-table", &in_memory) &&
        in_memory == 0);
  }
  database_->piece_family->tables().NoteCheckpoint();
  database_->replaced_tables.NoteCheckpoint(database_->LiveTables());
  HF_TRY_STATUS(CheckpointWithoutWal(*database_->db, path));
  database_->repairs->SaveSpareFilters(path);
  return database_->codec->WriteDictionaries(*database_->env, path);
}

std::optional<Error> LiveTier::Damage() {
  std::optional<Error> damage = database_->errors->Damage();
  if (damage) database_->merge_mode.MergeLittle();
  return damage;
}

void LiveTier::NoteFailedRead(const Error& error) { database_->errors->Note(error); }
bool LiveTier::NeedsRepair() { return Damage() || database_->repairs->HasSuspects(); }
std::unique_ptr<TableScrub> LiveTier::NewScrub() {
  return std::make_unique<TableScrub>(*database_);
}
DamageLedger& LiveTier::ledger() { return database_->damage; }
Status LiveTier::VerifyTable(const std::string& path) const { return database_->VerifyTable(path); }

Status LiveTier::Compact() {
  if (auto damage = Damage()) return std::unexpected(*std::move(damage));
  HF_TRY_STATUS(Flush());
  HF_TRY_STATUS(database_->piece_cleaner->Run(PieceCleaner::Effort::kAll));
  return database_->full_compaction->Run();
}

uint64_t LiveTier::ValuesFreed() const { return database_->values_freed.load(); }
uint64_t LiveTier::ValuesReleased() const { return database_->pieces->Releases(); }

void LiveTier::CompactDead(bool needs_room, const std::function<uint64_t()>& count_keys) {
  database_->table_sizing->Update();
  database_->open_files->Rebalance();
  database_->name_lists->Review(database_->damage.version() != 0);
  database_->row_compression->SetBytesOutsideRows(
      database_->catalog->DiskBytes(TableCatalog::kPieces) + database_->DiskBytes(kChunks));
  bool rewrites_rows = database_->row_compression->Maintain(std::chrono::steady_clock::now());
  uint64_t compactions = 0;
  database_->db->GetIntProperty("rocksdb.num-running-compactions", &compactions);
  const bool busy = rewrites_rows || compactions > 0 || database_->spill->View() != nullptr;
  if (database_->replaced_tables.Look(LiveTablesIfChanged(*database_), busy) && count_keys)
    rewrites_rows = HasManyStaleRows(*database_, count_keys);
  if (database_->compacts_piecewise.load()) return;
  if (needs_room) database_->piece_cleaner->RequestRoom();
  uint64_t room = 0;
  if (Damage() || !database_->env->GetFreeSpace(database_->directory, &room).ok()) return;
  std::vector<size_t> worth;
  for (const Family which : {kRows, kChunks}) {
    const uint64_t dead = database_->full_compaction->dead_bytes(which);
    const uint64_t all = database_->DiskBytes(which);
    const uint64_t alive = all - std::min(all, dead);
    const bool enough = needs_room || dead > alive / 100 * kStalePercent;
    const bool saves = (dead >= kLeastDeadBytes && enough) || (which == kRows && rewrites_rows);
    if (saves && alive < room) worth.push_back(which);
  }
  if (!worth.empty()) database_->full_compaction->Begin(std::move(worth));
}

void LiveTier::Cancel() {
  database_->full_compaction->Cancel();
  database_->piece_family->Cancel();
  database_->limiter->LetGo();
}

void LiveTier::SetNameListBudget(uint64_t bytes) { database_->name_lists->SetBudget(bytes); }

void LiveTier::SetTableBytes(uint64_t bytes) { database_->table_sizing->SetLimitedBytes(bytes); }

// The RangeCleaner does nothing while a table is damaged, but RocksDB still merges the newer ones.
void LiveTier::SetRangeBytes(uint64_t bytes) {
  if (database_->merge_mode.merges_little()) bytes = 0;
  database_->level_zero_merger->SetRangeBytes(LevelZeroMerger::kDiskLimit, bytes);
}

bool LiveTier::IsFinishedTable(std::string_view name) const {
  return database_->catalog->IsFinished(name);
}

LiveTierLayout LiveTier::Layout() const {
  LiveTierLayout layout;
  const uint64_t file_bytes = database_->catalog->BytesOfFiles();
  layout.merge_speed = database_->merge_speed.bytes_per_second();
  layout.spill_bytes = database_->spill->Figures().disk_bytes;
  layout.bytes = layout.unmerged_bytes = layout.spill_bytes;
  for (size_t family = 0; family < kFamilies; ++family) {
    const auto tables = database_->catalog->Of(static_cast<Family>(family));
    layout.bytes += tables->all.bytes;
    layout.unmerged_bytes += tables->all.bytes - tables->bottom.bytes;
    layout.newest_bytes = std::max(layout.newest_bytes, tables->newest.bytes);
    layout.largest_table_bytes = std::max(layout.largest_table_bytes, tables->largest_bytes);
    layout.compacting_bytes += tables->compacting_bytes;
    if (family == kExpiries) layout.hint_bytes = tables->all.bytes;
    if (family == kChunks) layout.long_value_bytes = tables->all.bytes;
    if (family != kRows) continue;
    layout.row_bytes = tables->all.bytes;
    layout.raw_row_bytes = tables->all.contents.raw_bytes;
    layout.bottom_rows = tables->bottom.contents.entries;
  }
  layout.erased_long_value_bytes =
      std::min(layout.long_value_bytes, database_->full_compaction->dead_bytes(kChunks));
  const uint64_t piece_bytes = database_->catalog->DiskBytes(TableCatalog::kPieces);
  const PieceTables::Totals pieces = database_->piece_family->tables().Sum();
  layout.bytes += piece_bytes;
  layout.piece_bytes = piece_bytes;
  layout.largest_table_bytes = std::max(layout.largest_table_bytes, pieces.largest_bytes);
  layout.compacting_bytes += database_->piece_family->rewriting_bytes();
  layout.unmerged_bytes += std::min(piece_bytes, pieces.unsettled_bytes);
  layout.dead_piece_bytes = std::min(piece_bytes, pieces.bytes - pieces.live_bytes);
  // The files include the tables that the running compactions have finished.
  const uint64_t needed_bytes = layout.bytes - layout.spill_bytes + layout.compacting_bytes;
  layout.obsolete_bytes = file_bytes - std::min(file_bytes, needed_bytes);
  layout.name_list_bytes = database_->name_lists->disk_bytes();
  layout.bytes += layout.name_list_bytes;
  layout.row_bytes += layout.name_list_bytes;
  HF_CHECK(layout.unmerged_bytes <= layout.bytes);
  return layout;
}

void LiveTier::RemoveObsoleteTables() { database_->RemoveObsoleteTables(); }

void LiveTier::SetCompactionRate(uint64_t bytes_per_s) {
  database_->limiter->SetLimit(bytes_per_s);
}

Status LiveTier::VerifyChecksums() {
  return FromRocks(database_->db->VerifyChecksum(), "verifying the cold tier");
}

int64_t LiveTier::CpuNs() const { return database_->cpu_ns.load(); }
uint64_t LiveTier::PieceBytesLanded() const { return database_->piece_bytes_landed.load(); }
uint64_t LiveTier::PieceBytesRead() const { return database_->pieces->bytes_read(); }

LiveTierFigures LiveTier::Figures() const {
  LiveTierFigures figures;
  figures.spill_log = database_->spill->Figures();
  figures.memory_bytes = figures.spill_log.memory_bytes;
  figures.name_list_bytes = database_->name_lists->disk_bytes();
  figures.disk_bytes = figures.spill_log.disk_bytes + figures.name_list_bytes;
  figures.memory_bytes += database_->catalog->ReaderBytes() + database_->name_lists->memory_bytes();
  for (size_t family = 0; family <= TableCatalog::kPieces; ++family)
    figures.disk_bytes += database_->catalog->DiskBytes(family);
  figures.memory_bytes += database_->notes->MemoryBytes() + database_->garbage->MemoryBytes();
  figures.memory_bytes +=
      database_->codec->MemoryBytes() + database_->index_memory->ReservedBytes();
  figures.memory_bytes += database_->hint_buffer.MemoryBytes();
  figures.memory_bytes +=
      database_->piece_family->tables().MemoryBytes() + database_->known_references.MemoryBytes();
  figures.pieces_read = database_->pieces->pieces_read();
  figures.piece_bytes_read = database_->pieces->bytes_read();
  figures.piece_bytes_landed = database_->piece_bytes_landed.load();
  figures.faults = database_->pieces->faults();
  figures.newest_files = database_->NewestFiles();
  figures.compacted_bytes =
      static_cast<uint64_t>(database_->limiter->GetTotalBytesThrough(rocksdb::Env::IO_TOTAL));
  const rocksdb::Statistics& statistics = *database_->statistics;
  figures.filter_stops = statistics.getTickerCount(rocksdb::BLOOM_FILTER_USEFUL);
  figures.filter_passes = statistics.getTickerCount(rocksdb::BLOOM_FILTER_FULL_POSITIVE);
  figures.filter_true_passes = statistics.getTickerCount(rocksdb::BLOOM_FILTER_FULL_TRUE_POSITIVE);
  return figures;
}

}  // namespace holdfast::snapshot
