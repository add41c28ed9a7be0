#include "snapshot/rocks/rocks_database.h"

#include <fmt/core.h>
#include <rocksdb/convenience.h>
#include <rocksdb/file_system.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/metadata.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <span>
#include <utility>

#include "engine/support/open_files.h"
#include "holdfast/check.h"
#include "snapshot/compaction/compaction_backlog.h"
#include "snapshot/compaction/free_space_check.h"
#include "snapshot/compaction/level_zero_merger.h"
#include "snapshot/compaction/table_sizing.h"
#include "snapshot/compression/row_table.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/own_threads.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/env/table_files.h"
#include "snapshot/env/tier_files.h"
#include "snapshot/format/opened_database.h"
#include "snapshot/names/name_lists.h"
#include "snapshot/pieces/chunk_tree.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/repair/table_repairs.h"
#include "snapshot/rocks/open_file_budget.h"
#include "snapshot/rocks/table_counters.h"
#include "snapshot/rows/row_store.h"
#include "snapshot/rows/spill_log.h"

namespace holdfast::snapshot {
namespace {

// A look for an absent key asks the filter of each sorted run it might be in: those that compaction
// leaves (kMostRuns), and while rows land faster than it goes up to 24 new files. Together they may
// let 1.5% through; with so many bits one lets 0.05% through. Ribbon filters are
// a third smaller, but take 60 MB more while three compactions build theirs.
constexpr double kFilterBits = 17;
// Most of what a read costs is to decompress a block: 14.5 us with blocks of 8 KiB, 11.8 with these
// (JSON rows of 200 bytes, which take 7% more disk so).
constexpr size_t kBlockBytes = size_t{4} << 10;
// An index stores one key in so many whole, and the others as differences. The keys of neighbouring
// pieces differ only in their last bytes, and the indexes count towards `maxmemory`.
constexpr int kIndexRestartInterval = 8;
constexpr size_t kReadingAheadBytes = size_t{2} << 20;
// Without it, a compaction makes a system call for each block.
constexpr size_t kCompactionAheadBytes = size_t{64} << 10;
// Each table that is being written has such a buffer, which fits into the processor's cache.
constexpr size_t kTableWriteBufferBytes = size_t{128} << 10;
constexpr uint64_t kReadingMemoryBytes = uint64_t{64} << 20;

rocksdb::Options MakeOptions(const LiveTierOptions& options,
                             const std::shared_ptr<rocksdb::Statistics>& statistics) {
  rocksdb::BlockBasedTableOptions table;
  // What is read again and again is in memory as a key: blocks are left to the page cache.
  table.no_block_cache = true;
  table.block_size = kBlockBytes;
  table.index_block_restart_interval = kIndexRestartInterval;
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;  // snapshot/sstable/ reads and writes only this format.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBits));
  // Filters and indexes stay in memory with their open files. IndexMemory limits their size.
  table.cache_index_and_filter_blocks = false;
  rocksdb::Options made;
  made.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  made.create_if_missing = true;
  made.create_missing_column_families = true;
  made.max_open_files = OpenFileShares::For(options.open_tables, 0, 0).rocks;
  made.table_cache_numshardbits = 4;  // each has room for one at least
  made.max_background_jobs = options.background_jobs;
  // Rows land in files that span all keys, so levels would write each row again and again: three
  // times as often as runs that are merged when there are as many of one size.
  made.compaction_style = rocksdb::kCompactionStyleUniversal;
  made.compaction_options_universal.max_size_amplification_percent = kStalePercent;
  // By default RocksDB would compact everything at once when a table is 30 days old.
  made.ttl = 0;
  made.periodic_compaction_seconds = 0;
  made.level0_file_num_compaction_trigger = kMostRuns;
  made.disable_auto_compactions = options.range_bytes != 0;
  made.target_file_size_base = options.table_bytes;
  made.compression = rocksdb::kLZ4Compression;
  made.bottommost_compression = options.zstd ? rocksdb::kZSTD : rocksdb::kLZ4Compression;
  made.bottommost_compression_opts.enabled = true;
  // No dictionary: Debian's RocksDB digests it for every block anew, which takes a read 5 us, and
  // it saves nothing (the same JSON rows: 56 MB with one of 16 KiB a file, 52 MB without).
  made.bottommost_compression_opts.level = 1;
  made.bytes_per_sync = uint64_t{1} << 20;  // begun early, what a checkpoint syncs is soon done
  made.compaction_readahead_size = kCompactionAheadBytes;
  made.writable_file_max_buffer_size = kTableWriteBufferBytes;
  made.write_buffer_size = size_t{1} << 20;  // nothing is ever written to one
  made.statistics = statistics;
  made.info_log = LogOfNothing();
  made.stats_dump_period_sec = 0;  // into that log
  made.stats_persist_period_sec = 0;
  // A repaired table may have lost its id, and has fewer entries than RocksDB remembers.
  made.verify_sst_unique_id_in_manifest = false;
#if ROCKSDB_MAJOR > 8 || (ROCKSDB_MAJOR == 8 && ROCKSDB_MINOR >= 5)
  made.compaction_verify_record_count = false;
#endif
  return made;
}

// Checkpoints of earlier releases lack it. If the list cannot be read, the opening says why.
bool LacksPieceFamily(const rocksdb::Options& options, const std::string& directory) {
  std::vector<std::string> names;
  return rocksdb::DB::ListColumnFamilies(options, directory, &names).ok() &&
         std::ranges::find(names, PieceFamily::kName) == names.end();
}

// An iterator has a buffer for each sorted run, so the runs share a fixed amount of memory.
size_t ReadAheadForEachRun(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  constexpr size_t kAllRunsBytes = size_t{8} << 20;
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  size_t runs = 0;
  for (const rocksdb::LevelMetaData& level : metadata.levels)
    runs += level.level == 0 ? level.files.size() : std::min<size_t>(level.files.size(), 1);
  return std::min(kReadingAheadBytes, kAllRunsBytes / std::max<size_t>(runs, 1));
}

// RocksDB's manifest also lists all past tables, until it reaches the size that this returns and is
// rewritten. With a limit below the size of the live tables' entries, each change rewrites it. But
// it is kept in memory, and each checkpoint has two copies, which must fit into the reserve of a
// full disk. RocksDB cannot change the limit while it is open.
uint64_t ManifestLimitFor(rocksdb::Env& env, const std::string& directory,
                          std::span<const std::string> names) {
  constexpr uint64_t kLeastBytes = uint64_t{64} << 10;
  // An entry takes about a quarter of this, unless its keys are long.
  constexpr uint64_t kMostBytesPerTable = 640;
  uint64_t present_bytes = 0;
  for (const std::string& name : names) {
    if (name.starts_with("MANIFEST-"))
      env.GetFileSize(fmt::format("{}/{}", directory, name), &present_bytes).PermitUncheckedError();
  }
  return std::max(kLeastBytes, std::min(3 * present_bytes, names.size() * kMostBytesPerTable));
}

}  // namespace

uint64_t TierDatabase::NewValueId() {
  const uint64_t value_id = next_value_id.fetch_add(1);
  HF_CHECK(value_id != 0);
  sweep_debt.NoteNewValue();
  return value_id;
}

uint64_t TierDatabase::NewStringId(uint64_t chunks) {
  const uint64_t next_number = pieces->NextNumber();
  uint64_t next_id = next_value_id.load();
  while (!next_value_id.compare_exchange_weak(next_id, std::max(next_id, next_number) + 1))
    continue;
  const uint64_t value_id = std::max(next_id, next_number);
  HF_CHECK(chunks > 0 && value_id < kFirstImpliedPiece - chunks);
  HF_CHECK(value_id > piece_family->tables().last_number());
  pieces->RaiseNextNumber(value_id + chunks);
  sweep_debt.NoteNewValue();
  return value_id;
}

std::unique_ptr<TableRepairs> TierDatabase::NewRepairs(
    const LiveTierOptions& tier_options, const std::shared_ptr<rocksdb::FileSystem>& disk) {
  TableRepairs::Tier tier{.rocks = *this,
                          .merge_mode = merge_mode,
                          .known_references = known_references,
                          .piece_family = piece_family,
                          .descriptors = [this] { return Descriptors(); },
                          .store_piece_counter =
                              [this] {
                                HF_CHECK(pieces != nullptr);
                                return StorePieceCounter(*this, *pieces, ingestion_lock);
                              }};
  return std::make_unique<TableRepairs>(std::move(tier), tier_options, disk);
}

std::vector<rocksdb::ColumnFamilyDescriptor> TierDatabase::Descriptors() const {
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (const char* name : kFamilyNames) descriptors.emplace_back(name, options);
  rocksdb::Options rows = OptionsForRows(*this, options);
  if (row_compression != nullptr) rows = row_compression->Configured(std::move(rows));
  descriptors[kRows].options = rocksdb::ColumnFamilyOptions(rows);
  for (size_t which = 0; which < kFamilies; ++which) {
    auto& factory = descriptors[which].options.table_factory;
    if (!HasFilters(static_cast<Family>(which))) factory = WithoutFilters(*factory);
    if (index_memory != nullptr) factory = index_memory->Configured(factory);
  }
  // Pieces are found through their own offsets, so RocksDB's index of them is seldom needed.
  auto& of_pieces = descriptors.emplace_back(piece_family->Descriptor()).options.table_factory;
  of_pieces = WithIndexOnDemand(*of_pieces);
  return descriptors;
}

// RocksDB names its manifest when it cannot open one of the tables that this lists.
Status TierDatabase::Opened(const rocksdb::Status& status, std::unique_ptr<rocksdb::DB> opened,
                            const std::vector<rocksdb::ColumnFamilyHandle*>& handles) {
  std::vector<std::string> names;
  if (status.IsCorruption())
    HF_TRY_STATUS(FromRocks(options.env->GetChildren(directory, &names), directory));
  for (const std::string& name : names) {
    if (name.ends_with(".sst")) HF_TRY_STATUS(VerifyTable(fmt::format("{}/{}", directory, name)));
  }
  HF_TRY_STATUS(FromRocks(status, fmt::format("opening the cold tier in {}", directory)));
  HF_CHECK(opened != nullptr && handles.size() >= kFamilies);
  for (size_t i = 0; i < kFamilies; ++i) HF_CHECK(handles[i]->GetName() == kFamilyNames[i]);
  owned_db = std::move(opened);
  db = owned_db.get();
  std::copy_n(handles.begin(), kFamilies, families.begin());
  catalog->Attach(*db, handles);
  return handles.size() == kFamilies ? Status() : piece_family->Attach(*db, handles.back());
}

Result<std::unique_ptr<TierDatabase>> TierDatabase::Open(const LiveTierOptions& options) {
  Result<std::unique_ptr<TierDatabase>> opened = TryOpen(options, /*has_failed=*/false);
  if (opened || !options.repairs_tables ||
      (opened.error().code != ErrorCode::kCorruption && opened.error().code != ErrorCode::kIoError))
    return opened;
  return TryOpen(options, /*has_failed=*/true);
}

Result<std::unique_ptr<TierDatabase>> TierDatabase::TryOpen(const LiveTierOptions& options,
                                                            bool has_failed) {
  auto database = std::make_unique<TierDatabase>();
  HF_TRY_STATUS(database->PrepareOpening(options));
  if (options.repairs_tables) HF_TRY_STATUS(database->repairs->RepairBeforeOpening(has_failed));
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase opened = nullptr;
  const rocksdb::Status status = database->timer.Open([&] {
    return rocksdb::DB::Open(database->options, options.directory, database->Descriptors(),
                             &handles, &opened);
  });
  // The next attempt finds the damaged tables without reading all data, as Opened would.
  if (options.repairs_tables && !has_failed) HF_TRY_STATUS(FromRocks(status, options.directory));
  HF_TRY_STATUS(database->Opened(status, TakeDatabase(opened), handles));
  HF_TRY_STATUS(database->FinishOpening(options));
  return database;
}

Status TierDatabase::PrepareOpening(const LiveTierOptions& tier_options) {
  const std::string& checkpoint = tier_options.checkpoint;
  const uint64_t memory_limit = tier_options.memory_limit;
  HF_CHECK(db == nullptr && env == nullptr);
  directory = tier_options.directory;
  notes = std::make_shared<MemoryFiles>(directory);
  const auto disk = tier_options.disk != nullptr ? tier_options.disk : DiskWithCachedReads();
  HF_TRY_STATUS(EmptyTierDirectory(*disk, directory));
  repairs = NewRepairs(tier_options, disk);
  const auto free_space = std::make_shared<FreeSpaceCheck>();
  env = WithOwnThreads(
      TierEnv(FreeSpaceCheck::Enforce(free_space, repairs->FileSystemForRocks()), notes), &cpu_ns);
  if (!checkpoint.empty()) HF_TRY_STATUS(FillTierDirectory(*env, directory, checkpoint));
  std::vector<std::string> names;
  HF_TRY_STATUS(FromRocks(env->GetChildren(directory, &names), "listing " + directory));
  PrefetchTableEnds(directory, names);
  codec->Configure(tier_options.zstd, memory_limit);
  if (!checkpoint.empty()) HF_TRY_STATUS(codec->ReadDictionaries(*env, checkpoint));
  row_compression = std::make_shared<RowCompression>(*codec, !checkpoint.empty());
  statistics = rocksdb::CreateDBStatistics();
  statistics->set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers);
  limiter = std::make_shared<CompactionLimiter>();
  errors = std::make_shared<BackgroundErrors>();
  writer = std::make_unique<LowPriorityThread>();
  index_memory = std::make_shared<IndexMemory>(*catalog, memory_limit, kFilterBits);
  options = MakeOptions(tier_options, statistics);
  options.env = env.get();
  options.max_manifest_file_size = ManifestLimitFor(*env, directory, names);
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1009
  options.max_manifest_space_amp_pct = 0;  // The default lets the manifest exceed that limit.
#endif
  options.rate_limiter = limiter;
  options.sst_partitioner_factory = splitter;
  options.listeners = {LowersCompactions(), free_space, errors, row_compression, catalog};
  name_lists = std::make_shared<NameLists>(*this, *codec, tier_options.least_listed_bytes);
  row_collectors = name_lists->Collectors();
  options.listeners.push_back(name_lists);
  options.listeners.push_back(repairs->Listener());
  options.listeners.push_back(repairs->SpareFilterListener());
  piece_family = std::make_unique<PieceFamily>(
      options, codec->pieces(), OpenFileShares::For(tier_options.open_tables, 0, 0).pieces);
  piece_family->tables().SetMemoryLimit(memory_limit);
  hint_buffer.SetMemoryLimit(memory_limit);
  // A file that lands is soon compacted: zstd would be most of its cost.
  landing = options;
  landing.bottommost_compression = rocksdb::kDisableCompressionOption;
  return {};
}

Status TierDatabase::FinishOpening(const LiveTierOptions& tier_options) {
  HF_CHECK(db != nullptr && piece_family->handle() != nullptr);
  catalog->ReadProperties();
  name_lists->Open();
  repairs->LoadSpareFilters();
  row_compression->Attach(*db, family(kRows));
  full_compaction = std::make_unique<FullCompaction>(*db, families);
  FindNextValueId();
  garbage = std::make_unique<GarbageLedger>(next_value_id.load());
  HF_TRY_STATUS(OpenPieces());
  piece_cleaner =
      std::make_unique<PieceCleaner>(*this, *piece_family, piece_and_string_bytes_landed,
                                     tier_options.table_bytes, tier_options.zstd);
  replaced_tables.NoteCheckpoint(LiveTables());
  spill = std::make_unique<SpillLog>(*this, tier_options);
  index_memory->Attach(*db, families);
  table_sizing = std::make_unique<TableSizing>(
      TableSizing::Tier{*this, *splitter, *piece_cleaner, spill->sizes()}, tier_options.table_bytes,
      tier_options.memory_limit);
  table_sizing->Update();
  StartLevelZeroMerger(tier_options.range_bytes);
  open_files = std::make_unique<OpenFileBudget>(*this, tier_options.open_tables);
  open_files->Rebalance();
  open_files->OpenInBackground();
  return {};
}

// A tier of a few ranges has room for any compaction. It may be about to receive a large import,
// during which nobody would run the RangeCleaner.
void TierDatabase::StartLevelZeroMerger(uint64_t range_bytes) {
  constexpr uint64_t kLeastRanges = 3;
  level_zero_merger = std::make_unique<LevelZeroMerger>(*this, *full_compaction, range_bytes != 0);
  uint64_t bytes = 0;
  for (size_t which = 0; which < kFamilies; ++which) bytes += catalog->DiskBytes(which);
  level_zero_merger->SetRangeBytes(LevelZeroMerger::kDiskLimit,
                                   bytes / kLeastRanges > range_bytes ? range_bytes : 0);
}

void TierDatabase::FindNextValueId() {
  uint64_t next = piece_family->tables().HighestValueId() + 1;
  for (const Family which : {kChunks, kReferences}) {
    const auto newest = IterateAll(which, nullptr);
    newest->SeekToLast();
    const Status sought = FromRocks(newest->status(), "looking for the newest long value");
    if (!sought) errors->Note(sought.error());
    if (!sought || repairs->LostBeforeOpening(which)) {
      next = std::max(next, ValueIdAboveTables(*this));
    } else if (newest->Valid()) {
      next = std::max(next, FromBigEndian(ToView(newest->key())) + 1);
    }
  }
  next_value_id = next;
}

Status TierDatabase::OpenPieces() {
  std::string counter;
  const rocksdb::Status found = db->Get(read, family(kReferences), PieceCounterKey(), &counter);
  uint64_t next_number = 1;
  const Status is_read =
      found.IsNotFound() ? Status() : FromRocks(found, "reading the number of the next piece");
  if (repairs != nullptr && (!is_read || repairs->LostBeforeOpening(kReferences))) {
    if (!is_read) errors->Note(is_read.error());
    next_number = PieceNumberAboveChunks(*this);
  } else if (!found.IsNotFound()) {
    HF_TRY_STATUS(is_read);
    next_number = counter.size() == sizeof(uint64_t) ? FromBigEndian(counter) : 0;
  }
  // N7: a number that neither of these covers belongs to no stored piece, so it can be used again.
  if (next_number != 0)
    next_number = std::max(next_number, piece_family->tables().last_number() + 1);
  if (next_number == 0 || next_number >= kFirstImpliedPiece)
    return MakeError(ErrorCode::kCorruption, "the number of the next piece is invalid");
  RocksPieces::OnDamage on_damage;
  if (errors != nullptr) {
    on_damage = [noted = errors](const Error& error, uint64_t value_id) {
      if (value_id != 0) noted->SuspectValue(value_id);
      noted->Note(error);
    };
  }
  pieces = std::make_shared<RocksPieces>(*db, *piece_family, family(kChunks), next_number,
                                         std::move(on_damage));
  return {};
}

Result<std::unique_ptr<TierDatabase>> TierDatabase::OpenForReading(const std::string& directory) {
  auto database = std::make_unique<TierDatabase>();
  database->directory = directory;
  database->options = MakeOptions(LiveTierOptions(), nullptr);
  database->env = rocksdb::NewCompositeEnv(DiskWithCachedReads());
  database->options.env = database->env.get();
  auto* table = database->options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  HF_CHECK(table != nullptr);
  table->filter_policy.reset();
  database->options.create_if_missing = false;
  database->options.create_missing_column_families = false;
  const OpenFileShares shares =
      OpenFileShares::For(static_cast<int>(TablesOfCheckpointReader(OpenFileLimit())), 0, 0);
  database->options.max_open_files = shares.rocks;
  HF_TRY_STATUS(database->codec->ReadDictionaries(*database->options.env, directory));
  database->read.fill_cache = false;
  database->piece_family =
      std::make_unique<PieceFamily>(database->options, database->codec->pieces(), shares.pieces);
  database->piece_family->tables().SetMemoryLimit(kReadingMemoryBytes);
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors = database->Descriptors();
  if (LacksPieceFamily(database->options, directory)) descriptors.pop_back();
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase opened = nullptr;
  const rocksdb::Status status = database->timer.Open([&] {
    return rocksdb::DB::OpenForReadOnly(database->options, directory, descriptors, &handles,
                                        &opened);
  });
  HF_TRY_STATUS(database->Opened(status, TakeDatabase(opened), handles));
  database->read.readahead_size = ReadAheadForEachRun(*database->db, database->family(kRows));
  HF_TRY_STATUS(database->OpenPieces());
  return database;
}

TierDatabase::TierDatabase() { catalog = std::make_shared<TableCatalog>(); }

TierDatabase::~TierDatabase() {
  if (db == nullptr) return;
  open_files.reset();
  if (name_lists != nullptr) name_lists->Stop();
  spill.reset();
  if (pieces != nullptr) pieces->Close();
  if (limiter != nullptr) limiter->LetGo();
  rocksdb::CancelAllBackgroundWork(db, false);
  level_zero_merger.reset();
  full_compaction.reset();
  if (index_memory != nullptr) index_memory->Stop();
  // No job of RocksDB's still has what goes now.
  rocksdb::CancelAllBackgroundWork(db, true);
  // A database that is only read has no threads of its own.
  if (writer != nullptr) env->WaitForJoin();
  for (rocksdb::ColumnFamilyHandle* handle : families) db->DestroyColumnFamilyHandle(handle);
  if (piece_family->handle() != nullptr) db->DestroyColumnFamilyHandle(piece_family->handle());
  static_cast<void>(db->Close());
}

Status TierDatabase::ReadPieces(const ColdHeader& header, const TakePiece& take,
                                bool only_cached) const {
  HF_CHECK(header.value_id != 0 && !header.paged && header.payload_bytes > 0);
  uint64_t left = header.payload_bytes;
  const auto take_chunk = [&](std::string_view chunk) -> Status {
    if (chunk.size() != std::min<uint64_t>(kChunkBytes, left)) {
      return only_cached ? NotCached()
                         : NotTheValue(header, fmt::format("the {} bytes", header.payload_bytes));
    }
    left -= chunk.size();
    return take(chunk);
  };
  const bool is_separate = HF_TRY(pieces->ReadSeparate(
      header.value_id, 0, ChunksOf(header.payload_bytes), only_cached, take_chunk));
  if (is_separate) return CheckLastChunk(header);
  return only_cached ? NotCached() : ReadFromChunks(header, take);
}

// A last chunk that is full does not show that the separate string ends there.
Status TierDatabase::CheckLastChunk(const ColdHeader& header) const {
  if (header.payload_bytes % kChunkBytes != 0 ||
      piece_family->tables().ChunksOfString(header.value_id).size() <=
          ChunksOf(header.payload_bytes))
    return {};
  return MakeError(ErrorCode::kCorruption, fmt::format("the cold string {} has more than {} bytes",
                                                       header.value_id, header.payload_bytes));
}

Result<std::string> TierDatabase::ReadIntoRow(ColdHeader& header, bool only_cached) const {
  HF_CHECK(IsShortAndSeparate(header));
  std::string value;
  const auto take = [&value](std::string_view chunk) {
    value = chunk;
    return Status();
  };
  HF_TRY(pieces->ReadSeparate(header.value_id, 0, 1, only_cached, take));
  HF_TRY_STATUS(CheckLastChunk(header));
  if (value.size() != header.payload_bytes) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("the cold value {} is missing or does not have {} bytes",
                                 header.value_id, header.payload_bytes));
  }
  header.value_id = 0;
  header.shape = 0;
  header.separate_run = false;
  return value;
}

Result<ColdRow> TierDatabase::WithShortValue(ColdRow row, std::string& buffer) const {
  if (!IsShortAndSeparate(row.header)) return row;
  buffer = HF_TRY(ReadIntoRow(row.header));
  row.payload = buffer;
  return row;
}

// The pieces of a collection lie among those of others, so only their size before compression is
// known.
uint64_t TierDatabase::BytesOutsideRow(const ColdHeader& header) const {
  if (header.value_id == 0 || IsMarker(header)) return 0;
  if (header.paged) return header.payload_bytes;
  uint64_t bytes = 0;
  for (const ListedPiece& chunk : piece_family->tables().ChunksOfString(header.value_id))
    bytes += chunk.bytes;
  if (bytes > 0) return bytes;
  return BytesBetween(kChunks, BigEndianKey(header.value_id), BigEndianKey(header.value_id + 1));
}

// An iterator would read a chunk of another value from each sorted run. Lookups by key skip those
// runs, and a batch of them reads neighbouring chunks with one system call.
Status TierDatabase::ReadFromChunks(const ColdHeader& header, const TakePiece& take) const {
  constexpr size_t kChunksPerBatch = 8;
  // If the last chunk is full, this includes the key after it, which must be absent.
  const uint64_t count = header.payload_bytes / kChunkBytes + 1;
  for (uint64_t first = 0; first < count; first += kChunksPerBatch) {
    std::vector<std::string> keys(std::min<uint64_t>(kChunksPerBatch, count - first));
    for (size_t i = 0; i < keys.size(); ++i)
      keys[i] = BigEndianKey(header.value_id, BigEndianKey(first + i));
    const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
    std::vector<rocksdb::PinnableSlice> chunks(keys.size());
    std::vector<rocksdb::Status> found(keys.size());
    db->MultiGet({}, family(kChunks), keys.size(), slices.data(), chunks.data(), found.data());
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!found[i].IsNotFound()) HF_TRY_STATUS(FromRocks(found[i], "reading a long cold value"));
      const std::string_view bytes = found[i].ok() ? ToView(chunks[i]) : std::string_view();
      const uint64_t left = header.payload_bytes - (first + i) * kChunkBytes;
      if (bytes.size() != std::min<uint64_t>(kChunkBytes, left))
        return NotTheValue(header, fmt::format("the {} bytes", header.payload_bytes));
      if (!bytes.empty()) HF_TRY_STATUS(take(bytes));
    }
  }
  return {};
}

Status TierDatabase::FlushHints() {
  const MutexLock lock(ingestion_lock.mutex());
  return hint_buffer.Flush(*this);
}

ReplacedTables::Tables TierDatabase::LiveTables() const {
  ReplacedTables::Tables tables;
  for (size_t which = 0; which < kFamilies; ++which) {
    const auto list = catalog->Of(static_cast<Family>(which));
    for (const TableCatalog::Table& table : list->tables)
      tables.emplace_back(table.number, table.bytes);
  }
  std::ranges::sort(tables);
  return tables;
}

}  // namespace holdfast::snapshot
