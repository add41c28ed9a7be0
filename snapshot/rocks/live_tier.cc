#include "snapshot/rocks/live_tier.h"

#include <fmt/core.h>
#include <rocksdb/metadata.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/utilities/checkpoint.h>

#include "holdfast/check.h"
#include "snapshot/rocks/cached_reads.h"
#include "snapshot/rocks/placed_pieces.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/table_cuts.h"

namespace holdfast::snapshot {
namespace {

// Each file is one more filter for every look to ask; compaction starts far below.
constexpr uint64_t kMostNewestFiles = 24;
// Where damage keeps them from being merged waiting does not help, until they are too many to open.
constexpr uint64_t kMostUnmergedFiles = 512;
// No value is so long; what says so is not believed.
constexpr uint64_t kMostPayloadBytes = uint64_t{8} << 30;

Error At(Error error, const ColdKey& key) {
  error.message = fmt::format("{} (key of {} bytes, slot {}, database ID {})", error.message,
                              key.name.size(), key.order >> memtable::kStoredHashBits, key.space);
  return error;
}

Result<ColdKey> KeyOf(std::string_view bytes) {
  if (const auto key = DecodeColdKey(bytes)) return *key;
  return MakeError(ErrorCode::kCorruption, "a cold row has an invalid key");
}

}  // namespace

LiveTier::LiveTier(std::unique_ptr<Database> database) : database_(std::move(database)) {}
LiveTier::~LiveTier() = default;

Result<std::unique_ptr<LiveTier>> LiveTier::Open(const LiveTierOptions& options) {
  std::unique_ptr<Database> database = HF_TRY(Database::Open(options));
  return std::unique_ptr<LiveTier>(new LiveTier(std::move(database)));
}

Result<std::vector<std::optional<ColdValue>>> LiveTier::Read(std::span<const ColdKey> keys,
                                                             ReadDepth depth) {
  auto values = HF_TRY(ReadRows(keys, depth != ReadDepth::kHeader));
  if (depth == ReadDepth::kHeader) return values;
  for (size_t i = 0; i < keys.size(); ++i) HF_TRY_STATUS(ReadBehindRow(keys[i], depth, values[i]));
  return values;
}

Result<std::optional<ColdValue>> LiveTier::ReadCached(const ColdKey& key) {
  const auto must_wait = [] { return MakeError(ErrorCode::kUnavailable, "not cached"); };
  if (IsCut(key.name)) return must_wait();
  rocksdb::PinnableSlice bytes;
  const rocksdb::Status found = database_->db->Get(OnlyCached(), database_->family(kRows),
                                                   ToSlice(EncodeColdKey(key)), &bytes);
  if (found.IsNotFound()) return std::nullopt;
  if (found.IsTimedOut()) return must_wait();
  HF_TRY_STATUS(FromRocks(found, "reading a cold key"));
  const ColdRow row = HF_TRY(DecodeColdRow(ToView(bytes)));
  if (row.header.value_id != 0) return must_wait();
  return ColdValue{.header = row.header, .payload = std::string(row.payload)};
}

// The sweep may remove the pieces of a row that is replaced before they are held. So the row is
// read again after that, until it is still the same.
Status LiveTier::ReadBehindRow(const ColdKey& key, ReadDepth depth, std::optional<ColdValue>& row) {
  while (row && row->header.paged) {
    const RootHolds holds = HF_TRY(database_->pieces->Hold(row->header, row->payload));
    const ColdValue held = *std::exchange(row, HF_TRY(ReadRows({&key, 1}, true))[0]);
    if (!row || row->header.value_id != held.header.value_id || row->payload != held.payload)
      continue;
    row->payload.clear();
    row->collection = HF_TRY(PieceStore::Open(row->header, holds));
    return {};
  }
  if (row && depth == ReadDepth::kValue && row->header.value_id != 0)
    row = HF_TRY(ReadLong(key, row->header));
  return {};
}

Result<std::vector<std::optional<ColdValue>>> LiveTier::ReadRows(std::span<const ColdKey> keys,
                                                                 bool with_payloads) {
  std::vector<std::string> names;
  std::vector<rocksdb::Slice> slices;
  for (const ColdKey& key : keys) names.push_back(HF_TRY(database_->PlaceOf(kRows, key)));
  for (const std::string& name : names) slices.push_back(ToSlice(name));
  std::vector<rocksdb::PinnableSlice> rows(keys.size());
  std::vector<rocksdb::Status> statuses(keys.size());
  if (keys.size() == 1) {
    // Cheaper by half than a list of one.
    statuses[0] = database_->db->Get({}, database_->family(kRows), slices[0], rows.data());
  } else {
    database_->db->MultiGet({}, database_->family(kRows), keys.size(), slices.data(), rows.data(),
                            statuses.data());
  }
  std::vector<std::optional<ColdValue>> values(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    HF_CHECK(!statuses[i].IsIncomplete() && !values[i]);
    if (statuses[i].IsNotFound()) continue;
    HF_TRY_STATUS(FromRocks(statuses[i], "reading a cold key"));
    const auto row = DecodeColdRow(ToView(rows[i]));
    if (!row) return std::unexpected(At(row.error(), keys[i]));
    ColdValue& value = values[i].emplace();
    value.header = row->header;
    if (with_payloads) value.payload = row->payload;
  }
  return values;
}

// A row may go, and then its chunks, while they are read: only a row that still names them makes
// that an error.
Result<std::optional<ColdValue>> LiveTier::ReadLong(const ColdKey& key, const ColdHeader& header) {
  if (header.paged) return HF_TRY(Read({&key, 1}, ReadDepth::kValue))[0];
  if (header.type != memtable::ValueType::kString) return ReadCollection(key);
  for (ColdHeader named = header;;) {
    auto block = ReadValue(named);
    if (block) return ColdValue{.header = named, .payload = {}, .block = *std::move(block)};
    if (block.error().code != ErrorCode::kCorruption)
      return std::unexpected(At(std::move(block).error(), key));
    std::optional<ColdValue> now = HF_TRY(Read({&key, 1}, ReadDepth::kRow))[0];
    if (!now || now->header.value_id == 0 || now->header.paged) return now;
    if (now->header.type != memtable::ValueType::kString) return ReadLong(key, now->header);
    if (now->header.value_id == named.value_id)
      return std::unexpected(At(std::move(block).error(), key));
    named = now->header;
  }
}

// The row and its pieces of version 2 are read as of one moment, because both may be removed.
Result<std::optional<ColdValue>> LiveTier::ReadCollection(const ColdKey& key) {
  rocksdb::ManagedSnapshot moment(database_->db.get());
  rocksdb::ReadOptions then = database_->read;
  then.snapshot = moment.snapshot();
  rocksdb::PinnableSlice row;
  const std::string name = HF_TRY(database_->PlaceOf(kRows, key));
  const rocksdb::Status found =
      database_->db->Get(then, database_->family(kRows), ToSlice(name), &row);
  if (found.IsNotFound()) return std::nullopt;
  HF_TRY_STATUS(FromRocks(found, "reading a cold key"));
  const auto decoded = DecodeColdRow(ToView(row));
  if (!decoded) return std::unexpected(At(decoded.error(), key));
  ColdValue value{.header = decoded->header, .payload = std::string(decoded->payload)};
  if (value.header.value_id == 0) return value;
  if (value.header.paged || value.header.type == memtable::ValueType::kString)
    return ReadLong(key, value.header);
  auto pages = ReadPages(value.header, moment.snapshot());
  if (!pages) return std::unexpected(At(std::move(pages).error(), key));
  value.pages = *std::move(pages);
  return value;
}

// Straight into the block that memory will hold: a long value is never there twice.
Result<BlockRef> LiveTier::ReadValue(const ColdHeader& header) {
  if (header.payload_bytes > kMostPayloadBytes)
    return MakeError(
        ErrorCode::kCorruption,
        fmt::format("a cold value has an invalid length of {} bytes", header.payload_bytes));
  BlockRef block = BlockRef::Adopt(CountedBlock::TryCreate(header.payload_bytes));
  if (!block)
    return MakeError(ErrorCode::kNoSpace, "the system has no memory for a value of this size");
  uint64_t& size = block->size;
  HF_TRY_STATUS(database_->ReadPieces(header, [&](std::string_view piece) -> Status {
    HF_CHECK(size + piece.size() <= block->capacity);
    piece.copy(block->data() + size, piece.size());
    size += piece.size();
    return {};
  }));
  return block;
}

Result<memtable::PageTree> LiveTier::ReadPages(const ColdHeader& header,
                                               const rocksdb::Snapshot* moment) {
  memtable::PageTree pages;
  const auto take = [&](uint64_t place, std::string_view page) -> Status {
    AppendPiece(pages, header.type, place, page);
    return {};
  };
  HF_TRY_STATUS(database_->ReadPages(header, take, moment));
  return pages;
}

bool LiveTier::Congested() const {
  return database_->NewestFiles() >
         (database_->merges_little.load() ? kMostUnmergedFiles : kMostNewestFiles);
}

Result<memtable::KeyOrder> LiveTier::List(SpaceId space, memtable::KeyOrder from,
                                          memtable::KeyOrder end, size_t enough,
                                          const TakeRow& take) {
  HF_CHECK(from <= end && end <= memtable::kOrderEnd);
  const std::string behind = ColdKeyBound(space, end);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto row = database_->Iterate(kRows, &bound);
  memtable::KeyOrder last = from;
  size_t taken = 0;
  for (row->Seek(ToSlice(ColdKeyBound(space, from))); row->Valid(); row->Next()) {
    const ColdKey key = HF_TRY(KeyOf(ToView(row->key())));
    HF_CHECK(key.space == space && key.order >= last && key.order < end);
    if (taken >= enough && key.order != last) return key.order;
    const auto decoded = DecodeColdRow(ToView(row->value()));
    if (!decoded) return std::unexpected(At(decoded.error(), key));
    take(WholeKey(key, *decoded), decoded->header);
    last = key.order;
    ++taken;
  }
  HF_TRY_STATUS(FromRocks(row->status(), "listing cold keys"));
  return end;
}

Result<std::optional<SpaceId>> LiveTier::NextSpace(SpaceId from) {
  const auto row = database_->Iterate(kRows, nullptr);
  row->Seek(ToSlice(ColdKeyBound(from, 0)));
  HF_TRY_STATUS(FromRocks(row->status(), "looking for cold keys"));
  if (!row->Valid()) return std::nullopt;
  const ColdKey key = HF_TRY(KeyOf(ToView(row->key())));
  HF_CHECK(key.space >= from);
  return key.space;
}

Result<std::vector<LiveTier::ExpiryHint>> LiveTier::DueHints(UnixMs now_ms, size_t at_most) {
  HF_CHECK(now_ms >= 0);
  const std::string behind = BigEndianKey(static_cast<uint64_t>(now_ms) + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto row = database_->Iterate(kExpiries, &bound);
  std::vector<ExpiryHint> hints;
  for (row->SeekToFirst(); row->Valid() && hints.size() < at_most; row->Next()) {
    const std::string_view key = ToView(row->key());
    if (key.size() < sizeof(uint64_t))
      return MakeError(ErrorCode::kCorruption, "an entry in the expiry index is too short");
    HF_CHECK(FromBigEndian(key) <= static_cast<uint64_t>(now_ms));
    hints.push_back({static_cast<UnixMs>(FromBigEndian(key)),
                     HF_TRY(WithWholeName(key.substr(sizeof(uint64_t))))});
  }
  HF_TRY_STATUS(FromRocks(row->status(), "looking for cold keys that expire"));
  return hints;
}

// A hint has as much of a long name as the row's key. If there is no row it is of no use to
// anybody.
Result<std::string> LiveTier::WithWholeName(std::string_view cold_key) {
  std::string whole(cold_key);
  if (cold_key.size() != kColdKeyNameOffset + kMostNameBytes) return whole;
  rocksdb::PinnableSlice found;
  const rocksdb::Status status =
      database_->db->Get(database_->read, database_->family(kRows), ToSlice(whole), &found);
  if (status.IsNotFound()) return whole;
  HF_TRY_STATUS(FromRocks(status, "reading a cold key"));
  const ColdRow row = HF_TRY(DecodeColdRow(ToView(found)));
  return EncodeWholeKey(WholeKey(HF_TRY(KeyOf(cold_key)), row));
}

// The hints of one value, oldest name first; whether one of them is right.
Result<bool> LiveTier::Named(uint64_t value_id, std::vector<std::string>& references) {
  HF_CHECK(value_id != 0 && references.empty());
  const std::string behind = BigEndianKey(value_id + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto row = database_->Iterate(kReferences, &bound);
  for (row->Seek(ToSlice(BigEndianKey(value_id))); row->Valid(); row->Next()) {
    references.emplace_back(ToView(row->key()));
    const ColdKey key = HF_TRY(KeyOf(ToView(row->key()).substr(sizeof(uint64_t))));
    const auto named = HF_TRY(Read({&key, 1}, ReadDepth::kHeader));
    if (named[0] && named[0]->header.value_id == value_id) return true;
  }
  HF_TRY_STATUS(FromRocks(row->status(), "looking for the keys of a long value"));
  return false;
}

Result<LiveTier::Namers> LiveTier::NamersOf(uint64_t value_id) {
  HF_CHECK(value_id != 0);
  Namers namers;
  const std::string behind = BigEndianKey(value_id + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto hint = database_->Iterate(kReferences, &bound);
  for (hint->Seek(ToSlice(BigEndianKey(value_id))); hint->Valid(); hint->Next()) {
    const ColdKey key = HF_TRY(KeyOf(ToView(hint->key()).substr(sizeof(uint64_t))));
    std::optional<ColdValue> row = std::move(HF_TRY(ReadRows({&key, 1}, true))[0]);
    if (row && row->header.value_id == value_id) {
      namers.rows.push_back(*std::move(row));
    } else {
      namers.stale_hints.emplace_back(ToView(hint->key()));
    }
  }
  HF_TRY_STATUS(FromRocks(hint->status(), "looking for the keys of a long value"));
  return namers;
}

Status LiveTier::Checkpoint(const std::string& path) {
  // Then the call is links.
  uint64_t in_memory = 0;
  for (rocksdb::ColumnFamilyHandle* family : database_->families) {
    HF_CHECK(
        database_->db->GetIntProperty(family, "rocksdb.num-entries-active-mem-table", &in_memory) &&
        in_memory == 0);
  }
  rocksdb::Checkpoint* made = nullptr;
  HF_TRY_STATUS(
      FromRocks(rocksdb::Checkpoint::Create(database_->db.get(), &made), "creating a checkpoint"));
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  // No flush: it would begin by waiting until compactions have merged most new files.
  return FromRocks(checkpoint->CreateCheckpoint(path, UINT64_MAX),
                   fmt::format("creating a checkpoint in {}", path));
}

std::optional<Error> LiveTier::Damage() {
  std::optional<Error> damage = database_->errors->Damage();
  if (damage) database_->MergeLittle();
  return damage;
}

Status LiveTier::Compact() {
  if (auto damage = Damage()) return std::unexpected(*std::move(damage));
  return database_->full_compaction->Run();
}

uint64_t LiveTier::ValuesGiven() const { return database_->next_value_id.load() - 1; }
uint64_t LiveTier::ValuesFreed() const { return database_->values_freed.load(); }

void LiveTier::CompactDead(bool needs_room) {
  constexpr uint64_t kLeastDeadBytes = uint64_t{1} << 20;
  if (database_->compacts_piecewise.load()) return;
  uint64_t room = 0;
  if (Damage() || !database_->env->GetFreeSpace(database_->directory, &room).ok()) return;
  std::vector<size_t> worth;
  for (const Family which : {kRows, kChunks}) {
    const uint64_t dead = database_->full_compaction->dead_bytes(which);
    const uint64_t all = database_->DiskBytes(which);
    const uint64_t alive = all - std::min(all, dead);
    const bool enough = needs_room || dead > alive / 100 * kStalePercent;
    if (dead >= kLeastDeadBytes && enough && alive < room) worth.push_back(which);
  }
  if (!worth.empty()) database_->full_compaction->Begin(std::move(worth));
}

void LiveTier::Cancel() {
  database_->full_compaction->Cancel();
  database_->limiter->LetGo();
}

void LiveTier::SetTableBytes(uint64_t bytes) { database_->cuts->SetTableBytes(bytes); }

LiveTierLayout LiveTier::Layout() const {
  LiveTierLayout layout;
  for (size_t family = 0; family < kFamilies; ++family) {
    rocksdb::ColumnFamilyMetaData metadata;
    database_->db->GetColumnFamilyMetaData(database_->families[family], &metadata);
    HF_CHECK(metadata.levels.size() == kBottomLevel + 1);
    layout.bytes += metadata.size;
    layout.unmerged_bytes += metadata.size - metadata.levels.back().size;
    if (family == kExpiries) layout.hint_bytes = metadata.size;
  }
  return layout;
}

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
  for (rocksdb::ColumnFamilyHandle* family : database_->families) {
    const auto property = [&](const char* name) {
      uint64_t value = 0;
      database_->db->GetIntProperty(family, name, &value);
      return value;
    };
    figures.memory_bytes += property("rocksdb.estimate-table-readers-mem");
    figures.memory_bytes += property("rocksdb.cur-size-all-mem-tables");
  }
  for (size_t family = 0; family < kFamilies; ++family)
    figures.disk_bytes += database_->DiskBytes(static_cast<Family>(family));
  figures.memory_bytes += database_->notes->MemoryBytes() + database_->garbage->MemoryBytes();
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
