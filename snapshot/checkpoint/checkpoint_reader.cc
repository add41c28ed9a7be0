#include "snapshot/checkpoint/checkpoint_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/filling_command.h"
#include "memtable/rdb/stream_commands.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/paged_string.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/checkpoint/damage_file.h"
#include "snapshot/checkpoint/dictionary_copies.h"
#include "snapshot/checkpoint/library_file.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/checkpoint/table_twins.h"
#include "snapshot/pieces/placed_pieces.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_cursor.h"

namespace holdfast::snapshot {
namespace {

using memtable::ValueType;

constexpr uint64_t kRowsBetweenProgress = 4096;
constexpr std::string_view kTableEnd = ".sst";

class NoVisitor final : public aof::CheckpointVisitor {
 public:
  Status Row(const aof::CheckpointRow& row) override {
    static_cast<void>(row);
    return {};
  }
  Status Piece(std::string_view piece) override {
    static_cast<void>(piece);
    return {};
  }
};

// Passes commands on to a visitor until it fails.
class CommandSink {
 public:
  explicit CommandSink(aof::CheckpointVisitor& visitor) : visitor_(visitor) {}
  void operator()(std::span<const std::string_view> command) {
    if (status_) status_ = visitor_.Command(command);
  }
  const Status& status() const { return status_; }

 private:
  aof::CheckpointVisitor& visitor_;
  Status status_;
};

Status VisitCommands(ValueType type, std::string_view key, const memtable::CollectionView& items,
                     const memtable::PageOrder& order, aof::CheckpointVisitor& visitor) {
  if (const memtable::TypeCodec* codec = memtable::CodecOf(type))
    return codec->rewrite(key, items, [&visitor](auto args) { return visitor.Command(args); });
  CommandSink sink(visitor);
  memtable::ForEachFillingCommand(type, key, items, order, std::ref(sink));
  return sink.status();
}

// It keeps only a few pages in memory. The second tree yields no commands, and is only checked.
Status ReadPaged(std::string_view key, const memtable::Collection& collection,
                 const memtable::PageOrder& order, aof::CheckpointVisitor& visitor) {
  const ValueType type = collection.pages.hold()->kind().type;
  HF_TRY_STATUS(
      memtable::ForEachPage(collection.second, [](std::string_view) { return Status(); }));
  if (IsModuleType(type))
    return VisitCommands(type, key, memtable::CollectionView(collection), order, visitor);
  if (type == ValueType::kStream) {
    CommandSink sink(visitor);
    HF_TRY_STATUS(memtable::ForEachStreamCommand(key, collection.pages, std::ref(sink),
                                                 [&sink] { return sink.status(); }));
    return sink.status();
  }
  return memtable::ForEachPage(collection.pages, [&](std::string_view page) {
    return VisitCommands(type, key, memtable::CollectionView(page), order, visitor);
  });
}

uint64_t KeysIn(const CheckpointDatabase& database) {
  uint64_t keys = 0;
  for (const CheckpointCounts& counts : database.shards) keys += counts.keys;
  return keys;
}

constexpr std::string_view kRestorableRemark =
    "; no data is lost, because the file has a sound copy";

// `error` comes from reading the checkpoint's metadata and its small files.
bool HasSoundCopies(FileSystem& files, const std::string& path, const Error& error) {
  if (error.code != ErrorCode::kCorruption) return false;
  const Restoration plan = PlanRestoration(files, path);
  return plan.complete && std::ranges::any_of(plan.files, &RestorableFile::damaged);
}

}  // namespace

struct CheckpointReader::Rows {
  std::unique_ptr<TierDatabase> database;
};

CheckpointReader::CheckpointReader(FileSystem& files, std::string path, CheckpointMetadata metadata)
    : files_(files), path_(std::move(path)), metadata_(std::move(metadata)) {
  for (const CheckpointFileEntry& entry : metadata_.files) {
    if (entry.name.ends_with(kTableEnd)) table_bytes_ += entry.bytes;
  }
}

CheckpointReader::~CheckpointReader() = default;

std::unexpected<Error> CheckpointReader::Wrong(Error error) const {
  // RocksDB's messages name the file already.
  if (!error.message.contains(path_))
    error.message = fmt::format("checkpoint {}: {}", path_, error.message);
  return std::unexpected(std::move(error));
}

Result<std::unique_ptr<CheckpointReader>> CheckpointReader::Open(FileSystem& files,
                                                                 const std::string& path) {
  Result<CheckpointMetadata> metadata = ReadCheckpoint(files, path, TableChecks::kNone);
  if (!metadata) {
    Error error = std::move(metadata).error();
    if (HasSoundCopies(files, path, error)) error.message += kRestorableRemark;
    return std::unexpected(std::move(error));
  }
  return std::unique_ptr<CheckpointReader>(new CheckpointReader(files, path, *std::move(metadata)));
}

Result<std::optional<uint64_t>> CheckpointReader::HotKeys() const {
  if (!HasHotList(metadata_)) return std::nullopt;
  return HF_TRY(VerifyHotList(files_, path_, metadata_));
}

Status CheckpointReader::CheckCopies() const {
  HF_TRY_STATUS(HF_TRY(CheckDictionaryCopies(files_, path_, metadata_)).other);
  for (const RestorableFile& file : PlanRestoration(files_, path_).files) {
    if (file.damaged)
      return Wrong({ErrorCode::kCorruption, fmt::format("its file {} is damaged", file.name)});
  }
  return {};
}

uint64_t CheckpointReader::keys() const {
  uint64_t keys = 0;
  for (const CheckpointDatabase& database : metadata_.databases) keys += KeysIn(database);
  return keys;
}

uint32_t CheckpointReader::highest_database() const {
  uint32_t highest = 0;
  for (const CheckpointDatabase& database : metadata_.databases) {
    if (KeysIn(database) > 0) highest = database.database;
  }
  return highest;
}

// A table that cannot be restored is reported before one that can.
Status CheckpointReader::CheckTableEnds() {
  std::optional<std::vector<RestorableTable>> restorable;
  Status outcome;
  for (const CheckpointFileEntry& entry : metadata_.files) {
    Status checked =
        entry.name.ends_with(kTableEnd) ? CheckListedFile(files_, path_, entry) : Status();
    if (checked) continue;
    if (!restorable) restorable = FindRestorableTables(files_, path_);
    if (checked.error().code != ErrorCode::kCorruption ||
        std::ranges::find(*restorable, entry.name, &RestorableTable::name) == restorable->end())
      return checked;
    checked.error().message += kRestorableRemark;
    outcome = std::move(checked);
  }
  damage_is_restorable_ = !outcome;
  return outcome;
}

Status CheckpointReader::OpenRows() {
  if (!skips_damaged_keys_) HF_TRY_STATUS(RefuseDamagedKeys(metadata_));
  if (rows_ != nullptr) return {};
  HF_TRY_STATUS(CheckTableEnds());
  auto opened = TierDatabase::OpenForReading(path_);
  if (!opened) return Wrong(std::move(opened).error());
  rows_ = std::make_unique<Rows>(*std::move(opened));
  return {};
}

// Tables and rows are half of it each: RocksDB's tables are read twice.
Status CheckpointReader::Read(aof::CheckpointVisitor& visitor, const Progress& progress) {
  HF_TRY_STATUS(OpenRows());
  rows_read_ = 0;
  HF_TRY_STATUS(VerifyTables(progress));
  for (const std::string& code : HF_TRY(ReadLibraries(files_, path_, metadata_))) {
    const std::string_view command[] = {"FUNCTION", "LOAD", code};
    HF_TRY_STATUS(visitor.Command(command));
  }
  for (const CheckpointDatabase& database : metadata_.databases) {
    const auto visit = [&](const ColdKey& key, const ColdRow& row) {
      return ReadRow(database, key, row, visitor);
    };
    HF_TRY_STATUS(ReadDatabase(database, {0, metadata_.shards}, visit, progress));
  }
  return progress(2 * table_bytes_, 2 * table_bytes_);
}

Status CheckpointReader::ReadStored(const CheckpointDatabase& database, const TakeStored& take) {
  HF_TRY_STATUS(OpenRows());
  const auto give = [&](const ColdKey& key, const ColdRow& row) -> Status {
    HF_TRY_STATUS(CheckRow(key, row));
    const ColdHeader& header = row.header;
    if (header.paged && IsModuleType(header.type)) {
      const RootHolds holds = HF_TRY(rows_->database->pieces->Hold(header, row.payload));
      const auto value = HF_TRY(PieceStore::Open(header, holds));
      return take({.name = key.name, .header = header, .paged = value.get()});
    }
    if (header.paged || header.value_id != 0) {
      const auto parts = [&](const auto& take_part) { return ReadParts(row, take_part); };
      return take({.name = key.name, .header = header, .parts = parts});
    }
    if (!IsPlainBytes(header.type)) HF_TRY_STATUS(CheckInlineRun(header, row.payload));
    return take({.name = key.name, .header = header, .value = row.payload});
  };
  return ReadDatabase(database, {0, metadata_.shards}, give,
                      [](uint64_t, uint64_t) { return Status(); });
}

Status CheckpointReader::ReadShards(const CheckpointDatabase& database, ShardRange shards,
                                    aof::CheckpointVisitor& visitor) {
  HF_TRY_STATUS(OpenRows());
  const auto visit = [&](const ColdKey& key, const ColdRow& row) {
    return ReadRow(database, key, row, visitor);
  };
  return ReadDatabase(database, shards, visit, [](uint64_t, uint64_t) { return Status(); });
}

Status CheckpointReader::CheckRow(const ColdKey& key, const ColdRow& row) const {
  if (memtable::MakeKeyRef(SeedOf(metadata_.hash_key), key.name).order() != key.order)
    return MakeError(ErrorCode::kCorruption, "a cold row is stored under the wrong key hash");
  if (row.header.type != ValueType::kModule) return {};
  return MakeError(ErrorCode::kUnsupported,
                   fmt::format("values of type {} are not supported", RowOf(row.header.type).name));
}

// The value lies outside its row.
Status CheckpointReader::ReadParts(const ColdRow& row,
                                   const std::function<Status(std::string_view)>& take) {
  const ColdHeader& header = row.header;
  const bool is_string = IsPlainBytes(header.type);
  if (header.paged) {
    const RootHolds holds = HF_TRY(rows_->database->pieces->Hold(header, row.payload));
    const auto value = HF_TRY(PieceStore::Open(header, holds));
    return memtable::ForEachPage(value->pages, [&](std::string_view page) {
      return take(is_string ? memtable::BytesOfStringPage(page) : page);
    });
  }
  HF_CHECK(header.value_id != 0);
  if (is_string) return rows_->database->ReadPieces(header, take);
  return ReadPlacedPieces(*rows_->database, header,
                          [&](uint64_t, std::string_view page) { return take(page); });
}

Status CheckpointReader::VerifyTables(const Progress& progress) {
  uint64_t done = 0;
  for (const CheckpointFileEntry& entry : metadata_.files) {
    if (!entry.name.ends_with(kTableEnd)) continue;
    HF_CHECK(done + entry.bytes <= table_bytes_);
    Status verified = rows_->database->VerifyTable(aof::JoinPath(path_, entry.name));
    if (!verified) return Wrong(std::move(verified).error());
    done += entry.bytes;
    HF_TRY_STATUS(progress(done, 2 * table_bytes_));
  }
  return {};
}

Status CheckpointReader::ReadDatabase(const CheckpointDatabase& database, ShardRange shards,
                                      const TakeRow& take, const Progress& progress) {
  HF_CHECK(shards.first < shards.end && shards.end <= metadata_.shards);
  const memtable::KeyOrder orders_per_shard = memtable::kOrderEnd / metadata_.shards;
  const uint64_t all = std::max<uint64_t>(keys(), 1);
  const int slots_per_shard_bits = std::countr_zero(memtable::kSlotCount / metadata_.shards);
  std::vector<CheckpointCounts> found(metadata_.shards);
  const RowStore rows(*rows_->database);
  RowCursor row(rows, database.space, shards.end * orders_per_shard);
  std::string last;
  std::string short_value;
  for (row.Seek(database.space, shards.first * orders_per_shard); row.Valid(); row.Next()) {
    const std::string_view bytes = row.place();
    const auto key = DecodeColdKey(bytes);
    if (!key) return Wrong({ErrorCode::kCorruption, "a cold row has an invalid key"});
    HF_CHECK(key->space == database.space);
    if (!last.empty() && bytes <= last)
      return Wrong({ErrorCode::kCorruption, "its rows are out of order"});
    last = bytes;
    auto decoded = row.Row();
    if (decoded && IsMarker(decoded->header) && HasDamagedKeys(metadata_)) continue;
    if (decoded) decoded = rows_->database->WithShortValue(*decoded, short_value);
    Status status = decoded ? take(WholeKey(*key, *decoded), *decoded)
                            : Status(std::unexpected(decoded.error()));
    if (!status && status.error().code != ErrorCode::kCorruption) return status;
    if (!status) {
      status.error().message =
          fmt::format("{} (key of {} bytes, slot {}, database {})", status.error().message,
                      key->name.size(), key->order >> memtable::kStoredHashBits, database.database);
      return Wrong(std::move(status).error());
    }
    CheckpointCounts& counts =
        found[key->order >> memtable::kStoredHashBits >> slots_per_shard_bits];
    ++counts.keys;
    counts.expiring += decoded->header.expiry_ms == memtable::kNoExpiry ? 0 : 1;
    if (++rows_read_ % kRowsBetweenProgress == 0) {
      const double part = static_cast<double>(std::min(rows_read_, all)) / static_cast<double>(all);
      HF_TRY_STATUS(
          progress(table_bytes_ + static_cast<uint64_t>(part * static_cast<double>(table_bytes_)),
                   2 * table_bytes_));
    }
  }
  if (Status read = row.Finish("reading rows"); !read) return Wrong(std::move(read).error());
  return HasDamagedKeys(metadata_) ? Status() : CheckCounts(database, shards, found);
}

Status CheckpointReader::ReadRow(const CheckpointDatabase& database, const ColdKey& key,
                                 const ColdRow& row, aof::CheckpointVisitor& visitor) {
  HF_TRY_STATUS(CheckRow(key, row));
  const ColdHeader& header = row.header;
  aof::CheckpointRow out{.database = database.database,
                         .key = key.name,
                         .type = RowOf(header.type).name,
                         .expiry_ms = std::nullopt,
                         .size = header.size,
                         .payload_bytes = header.payload_bytes};
  if (header.expiry_ms != memtable::kNoExpiry) out.expiry_ms = header.expiry_ms;
  if (IsPlainBytes(header.type)) out.payload_bytes = header.size;
  HF_TRY_STATUS(visitor.Row(out));
  if (!IsPlainBytes(header.type)) return ReadCollection(key, row, visitor);
  if (header.paged || header.value_id != 0)
    return ReadParts(row, [&](std::string_view piece) { return visitor.Piece(piece); });
  return row.payload.empty() ? Status() : visitor.Piece(row.payload);
}

Status CheckpointReader::ReadCollection(const ColdKey& key, const ColdRow& row,
                                        aof::CheckpointVisitor& visitor) {
  const ColdHeader& header = row.header;
  const auto order = memtable::PageOrder::Of(header.type, SeedOf(metadata_.hash_key));
  const auto take = [&](const memtable::CollectionView& items) {
    return VisitCommands(header.type, key.name, items, order, visitor);
  };
  if (header.paged) {
    const RootHolds holds = HF_TRY(rows_->database->pieces->Hold(header, row.payload));
    HF_TRY_STATUS(ReadPaged(key.name, *HF_TRY(PieceStore::Open(header, holds)), order, visitor));
  } else if (header.value_id != 0 && header.type == ValueType::kStream) {
    // Its commands do not come in the order of its pages.
    memtable::PageTree pages;
    HF_TRY_STATUS(ReadPlacedPieces(*rows_->database, header,
                                   [&](uint64_t place, std::string_view page) -> Status {
                                     AppendPiece(pages, header.type, place, page);
                                     return {};
                                   }));
    const memtable::Collection stream(header.shape, pages);
    HF_TRY_STATUS(take(memtable::CollectionView(stream)));
  } else if (header.value_id != 0) {
    HF_TRY_STATUS(ReadPlacedPieces(*rows_->database, header, [&](uint64_t, std::string_view page) {
      return take(memtable::CollectionView(page));
    }));
  } else {
    HF_TRY_STATUS(CheckInlineRun(header, row.payload));
    HF_TRY_STATUS(take(memtable::CollectionView(row.payload)));
  }
  if (header.expiry_ms == memtable::kNoExpiry) return {};
  const IntegerText when(header.expiry_ms);
  const std::string_view expire[] = {"PEXPIREAT", key.name, when.view()};
  return visitor.Command(expire);
}

Status CheckpointReader::CheckCounts(const CheckpointDatabase& database, ShardRange shards,
                                     const std::vector<CheckpointCounts>& found) const {
  HF_CHECK(found.size() == database.shards.size());
  for (size_t shard = shards.first; shard < shards.end; ++shard) {
    const CheckpointCounts& wanted = database.shards[shard];
    if (found[shard] == wanted) continue;
    return Wrong({ErrorCode::kCorruption,
                  fmt::format("shard {} of {} of database {} has {} keys, {} of them with a time "
                              "to live, but should have {} and {}",
                              shard, metadata_.shards, database.database, found[shard].keys,
                              found[shard].expiring, wanted.keys, wanted.expiring)});
  }
  return {};
}

Status VerifyDataSet(FileSystem& files, const std::string& path,
                     const aof::CheckpointSource::Progress& progress) {
  const auto reader = HF_TRY(CheckpointReader::Open(files, path));
  NoVisitor nobody;
  return reader->Read(nobody, progress);
}

Status VerifyCheckpoint(FileSystem& files, const std::string& path,
                        const aof::CheckpointSource::Progress& progress) {
  const auto reader = HF_TRY(CheckpointReader::Open(files, path));
  reader->SkipDamagedKeys();
  NoVisitor nobody;
  HF_TRY_STATUS(reader->Read(nobody, progress));
  HF_TRY(reader->HotKeys());
  return reader->CheckCopies();
}

aof::CheckpointOpener Checkpoints() {
  return [](FileSystem& files, const std::string& path) -> aof::OpenedCheckpoint {
    auto reader = CheckpointReader::Open(files, path);
    if (!reader) {
      aof::CheckpointOpenError error(reader.error());
      error.restorable = HasSoundCopies(files, path, error);
      return std::unexpected(std::move(error));
    }
    (*reader)->SkipDamagedKeys();
    return *std::move(reader);
  };
}

}  // namespace holdfast::snapshot
