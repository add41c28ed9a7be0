#include "snapshot/checkpoint/checkpoint_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <system_error>
#include <utility>
#include <vector>

#include "engine/support/at_scope_exit.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/filling_command.h"
#include "memtable/rdb/stream_commands.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/paged_string.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/checkpoint/checkpoint_tables.h"
#include "snapshot/checkpoint/checkpoint_values.h"
#include "snapshot/checkpoint/damage_file.h"
#include "snapshot/checkpoint/dictionary_copies.h"
#include "snapshot/checkpoint/library_file.h"
#include "snapshot/checkpoint/row_window.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/checkpoint/string_audit.h"
#include "snapshot/checkpoint/table_read_ahead.h"
#include "snapshot/checkpoint/table_twins.h"
#include "snapshot/pieces/placed_pieces.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_cursor.h"

namespace holdfast::snapshot {
namespace {

using memtable::ValueType;

constexpr uint64_t kRowsBetweenProgress = 4096;
constexpr uint64_t kValueBytesBetweenProgress = uint64_t{1} << 20;
constexpr size_t kNamesPerLookup = 64;
constexpr std::string_view kTableEnd = ".sst";

class NoVisitor final : public aof::CheckpointVisitor {
 public:
  bool NeedsValues() const override { return false; }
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
  Rows(std::unique_ptr<TierDatabase> opened, const CheckpointMetadata& metadata)
      : database(std::move(opened)),
        tables(*database, metadata),
        values(std::make_shared<CheckpointValues>(*database, tables)) {}

  const std::unique_ptr<TierDatabase> database;
  CheckpointTables tables;
  const std::shared_ptr<CheckpointValues> values;
};

// Turns the rows, values and tables that have been read into a share of the estimated work.
class CheckpointReader::Meter {
 public:
  struct Work {
    uint64_t rows = 0;
    uint64_t row_bytes = 0;
    uint64_t value_bytes = 0;  // These values are read in the order of their keys.
    uint64_t table_bytes = 0;  // These tables are verified afterwards.
  };

  Meter(const Progress& progress, const Work& work, std::shared_ptr<CheckpointValues> values)
      : progress_(progress), work_(work), values_(std::move(values)) {
    values_->SetOnRead([this](uint64_t bytes) {
      const uint64_t before = std::exchange(done_.value_bytes, done_.value_bytes + bytes);
      const bool is_due =
          before / kValueBytesBetweenProgress != done_.value_bytes / kValueBytesBetweenProgress;
      return is_due ? Report() : Status();
    });
  }
  ~Meter() { values_->SetOnRead(nullptr); }
  Meter(const Meter&) = delete;
  Meter& operator=(const Meter&) = delete;

  Status AddRow() { return ++done_.rows % kRowsBetweenProgress == 0 ? Report() : Status(); }
  Status EndRows() {
    done_.rows = std::max<uint64_t>(work_.rows, 1);
    done_.value_bytes = work_.value_bytes;
    return Report();
  }
  Status AddTable(uint64_t bytes) {
    done_.table_bytes += bytes;
    HF_CHECK(done_.table_bytes <= work_.table_bytes);
    return Report();
  }

 private:
  Status Report() const {
    const double share = std::min(1.0, static_cast<double>(done_.rows) /
                                           static_cast<double>(std::max<uint64_t>(work_.rows, 1)));
    const auto row_bytes = static_cast<uint64_t>(share * static_cast<double>(work_.row_bytes));
    return progress_(row_bytes + std::min(done_.value_bytes, work_.value_bytes) + done_.table_bytes,
                     work_.row_bytes + work_.value_bytes + work_.table_bytes);
  }

  const Progress& progress_;
  const Work work_;
  const std::shared_ptr<CheckpointValues> values_;
  Work done_;
};

// It says what to do with the rows that are read.
struct CheckpointReader::Walk {
  using Take = std::function<Status(const CheckpointDatabase& database, const ColdKey& key,
                                    const ColdRow& row, bool reads_value)>;

  bool Selects(std::string_view name, const ColdHeader& header) const {
    return selection == nullptr ||
           ((header.expiry_ms == memtable::kNoExpiry || header.expiry_ms > selection->now_ms) &&
            selection->HasName(name));
  }
  bool ReadsValue(const ColdRow& row, const CheckpointValues& values) const {
    return row.header.value_id == 0 || audit == nullptr ||
           !(audit->Expect(row.header) || values.IsUnchanged(row));
  }

  Take take;
  const aof::KeySelection* selection = nullptr;
  StringAudit* audit = nullptr;  // It is set if the values only have to be verified.
  Meter* meter = nullptr;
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
  std::vector<TableReadAhead::Table> ends;
  for (const CheckpointFileEntry& entry : metadata_.files) {
    if (entry.name.ends_with(kTableEnd))
      ends.push_back({aof::JoinPath(path_, entry.name), entry.bytes, 0, kTableEndBytes});
  }
  TableReadAhead ahead(std::move(ends));
  size_t index = 0;
  Status outcome;
  for (const CheckpointFileEntry& entry : metadata_.files) {
    if (!entry.name.ends_with(kTableEnd)) continue;
    ahead.MoveTo(index++);
    Status checked = CheckListedFile(files_, path_, entry);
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
  rows_ = std::make_unique<Rows>(*std::move(opened), metadata_);
  return {};
}

// The walk through the rows verifies their blocks, and the other tables follow.
Status CheckpointReader::Read(aof::CheckpointVisitor& visitor, const Progress& progress) {
  HF_TRY_STATUS(OpenRows());
  // The audit leaves marks in the database, so later calls open it anew.
  const AtScopeExit close([this] { rows_.reset(); });
  for (const std::string& code : HF_TRY(ReadLibraries(files_, path_, metadata_))) {
    const std::string_view command[] = {"FUNCTION", "LOAD", code};
    HF_TRY_STATUS(visitor.Command(command));
  }
  const bool needs_values = visitor.NeedsValues();
  CheckpointTables& tables = rows_->tables;
  HF_CHECK(tables.row_bytes() <= table_bytes_);
  if (earlier_ && !needs_values) tables.CompareWith(*earlier_);
  Meter meter(progress,
              {.rows = keys(),
               .row_bytes = tables.row_bytes(),
               .value_bytes = tables.is_compared() ? 0 : tables.ValueBytes(needs_values),
               .table_bytes = table_bytes_ - tables.row_bytes()},
              rows_->values);
  StringAudit audit(*rows_->database);
  HF_TRY_STATUS(ReadAllRows(
      visitor, {.take = {}, .audit = needs_values ? nullptr : &audit, .meter = &meter}));
  Status reported = meter.EndRows();
  HF_TRY_STATUS(reported);
  Status verified =
      tables.VerifyRest(audit, [&](uint64_t bytes) { return reported = meter.AddTable(bytes); });
  HF_TRY_STATUS(reported);
  if (!verified) return Wrong(std::move(verified).error());
  if (audit.found_all()) return {};
  HF_CHECK(!needs_values);
  // Only a walk that reads each string can name the key.
  rows_.reset();
  HF_TRY_STATUS(OpenRows());
  Meter second_meter(progress, {.rows = keys(), .row_bytes = table_bytes_}, rows_->values);
  NoVisitor nobody;
  return ReadAllRows(nobody, {.take = {}, .meter = &second_meter});
}

Status CheckpointReader::VerifyOwnTables(const std::string& verified_path,
                                         const Progress& progress) {
  uint64_t done_bytes = 0;
  for (const CheckpointFileEntry& entry : metadata_.files) {
    if (!entry.name.ends_with(kTableEnd)) continue;
    done_bytes += entry.bytes;
    const std::string table = aof::JoinPath(path_, entry.name);
    std::error_code ignored;
    if (!verified_path.empty() &&
        std::filesystem::equivalent(table, aof::JoinPath(verified_path, entry.name), ignored))
      continue;
    HF_TRY_STATUS(OpenRows());
    if (Status read = rows_->database->VerifyTable(table); !read)
      return Wrong(std::move(read).error());
    HF_TRY_STATUS(progress(done_bytes, table_bytes_));
  }
  return {};
}

Status CheckpointReader::ReadAllRows(aof::CheckpointVisitor& visitor, Walk walk) {
  walk.take = [&](const auto& database, const ColdKey& key, const ColdRow& row, bool reads_value) {
    return ReadRow(database, key, row, reads_value, visitor);
  };
  for (const CheckpointDatabase& database : metadata_.databases)
    HF_TRY_STATUS(ReadRange(database, {0, memtable::kOrderEnd}, walk));
  return {};
}

Status CheckpointReader::ReadStored(const CheckpointDatabase& database, const TakeStored& take) {
  HF_TRY_STATUS(OpenRows());
  const auto give = [&](const auto&, const ColdKey& key, const ColdRow& row, bool) -> Status {
    const ColdHeader& header = row.header;
    if (header.paged && IsModuleType(header.type)) {
      const auto value = HF_TRY(rows_->values->OpenTrees(row));
      return take({.name = key.name, .header = header, .paged = value.get()});
    }
    if (header.paged || header.value_id != 0) {
      const auto parts = [&](const auto& take_part) { return ReadParts(row, take_part); };
      return take({.name = key.name, .header = header, .parts = parts});
    }
    if (!IsPlainBytes(header.type)) HF_TRY_STATUS(CheckInlineRun(header, row.payload));
    return take({.name = key.name, .header = header, .value = row.payload});
  };
  return ReadRange(database, {0, memtable::kOrderEnd}, {.take = give});
}

Status CheckpointReader::ReadShards(const CheckpointDatabase& database, ShardRange shards,
                                    aof::CheckpointVisitor& visitor) {
  HF_CHECK(shards.first < shards.end && shards.end <= metadata_.shards);
  HF_TRY_STATUS(OpenRows());
  const auto visit = [&](const auto&, const ColdKey& key, const ColdRow& row, bool reads_value) {
    return ReadRow(database, key, row, reads_value, visitor);
  };
  const memtable::KeyOrder shard_orders = memtable::kOrderEnd / metadata_.shards;
  return ReadRange(database, {shards.first * shard_orders, shards.end * shard_orders},
                   {.take = visit});
}

Status CheckpointReader::ReadSelected(const aof::KeySelection& selection,
                                      const std::function<bool(size_t)>& includes_slot,
                                      aof::CheckpointVisitor& visitor, const Progress& progress) {
  HF_CHECK(!skips_damaged_keys_);
  HF_TRY_STATUS(OpenRows());
  const SelectionPlan plan = PlanSelection(selection, includes_slot);
  const memtable::KeyOrder shard_orders = memtable::kOrderEnd / metadata_.shards;
  std::vector<const CheckpointDatabase*> databases;
  uint64_t scanned_rows = 0;
  for (const CheckpointDatabase& database : metadata_.databases) {
    if (KeysIn(database) == 0 || !selection.HasDatabase(database.database)) continue;
    databases.push_back(&database);
    for (const OrderSpan& span : plan.spans) {
      for (size_t shard = span.from / shard_orders; shard * shard_orders < span.end; ++shard)
        scanned_rows += database.shards[shard].keys;
    }
  }
  const uint64_t bytes_per_row = rows_->tables.row_bytes() / std::max<uint64_t>(keys(), 1);
  Meter meter(progress, {.rows = scanned_rows, .row_bytes = scanned_rows * bytes_per_row},
              rows_->values);
  const auto visit = [&](const auto& database, const ColdKey& key, const ColdRow& row, bool reads) {
    return ReadRow(database, key, row, reads, visitor);
  };
  const Walk walk{.take = visit, .selection = &selection, .meter = &meter};
  for (const CheckpointDatabase* database : databases) {
    HF_TRY_STATUS(LookUp(*database, plan.names, walk));
    for (const OrderSpan& span : plan.spans) HF_TRY_STATUS(ReadRange(*database, span, walk));
  }
  return meter.EndRows();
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
    const auto value = HF_TRY(rows_->values->OpenTrees(row));
    return memtable::ForEachPage(value->pages, [&](std::string_view page) {
      return take(is_string ? memtable::BytesOfStringPage(page) : page);
    });
  }
  HF_CHECK(header.value_id != 0);
  if (is_string) return rows_->values->ReadString(header, take);
  return ReadPlacedPieces(*rows_->database, header,
                          [&](uint64_t, std::string_view page) { return take(page); });
}

Status CheckpointReader::ReadRange(const CheckpointDatabase& database, OrderSpan range,
                                   const Walk& walk) {
  HF_CHECK(range.from < range.end && range.end <= memtable::kOrderEnd);
  const memtable::KeyOrder shard_orders = memtable::kOrderEnd / metadata_.shards;
  std::vector<CheckpointCounts> found(metadata_.shards);
  RowTablesAhead tables = rows_->tables.AheadOfRows(ColdKeyBound(database.space, range.from),
                                                    ColdKeyBound(database.space, range.end));
  RowWindow window(*rows_->values, [&](const ColdKey& key, const ColdRow& row, bool reads_value) {
    return TakeRow(database, key, row, reads_value, walk);
  });
  const RowStore rows(*rows_->database);
  RowCursor cursor(rows, database.space, range.end);
  std::string last;
  for (cursor.Seek(database.space, range.from); cursor.Valid(); cursor.Next()) {
    const std::string_view place = cursor.place();
    tables.MoveTo(place);
    const auto stored_key = DecodeColdKey(place);
    if (!stored_key) return Wrong({ErrorCode::kCorruption, "a cold row has an invalid key"});
    HF_CHECK(stored_key->space == database.space);
    if (!last.empty() && place <= last)
      return Wrong({ErrorCode::kCorruption, "its rows are out of order"});
    last = place;
    // Most rows of a selection are not needed, so their values are not decompressed.
    Result<ColdRow> row = walk.selection != nullptr ? cursor.Header() : cursor.Row();
    if (!row) return WrongKey(database, *stored_key, std::move(row).error());
    if (IsMarker(row->header) && HasDamagedKeys(metadata_)) continue;
    CheckpointCounts& counts = found[stored_key->order / shard_orders];
    ++counts.keys;
    counts.expiring += row->header.expiry_ms == memtable::kNoExpiry ? 0 : 1;
    if (walk.meter != nullptr) HF_TRY_STATUS(walk.meter->AddRow());
    if (!walk.Selects(WholeKey(*stored_key, *row).name, row->header)) continue;
    if (walk.selection != nullptr) row = cursor.Row();
    if (!row) return WrongKey(database, *stored_key, std::move(row).error());
    HF_TRY_STATUS(
        window.Add(WholeKey(*stored_key, *row), *row, walk.ReadsValue(*row, *rows_->values)));
  }
  if (Status read = cursor.Finish("reading rows"); !read) return Wrong(std::move(read).error());
  HF_TRY_STATUS(window.Flush());
  return HasDamagedKeys(metadata_) ? Status() : CheckCounts(database, range, found);
}

Status CheckpointReader::LookUp(const CheckpointDatabase& database,
                                std::span<const std::string> names, const Walk& walk) {
  RowWindow window(*rows_->values, [&](const ColdKey& key, const ColdRow& row, bool reads_value) {
    return TakeRow(database, key, row, reads_value, walk);
  });
  const memtable::HashSeed seed = SeedOf(metadata_.hash_key);
  for (size_t first = 0; first < names.size(); first += kNamesPerLookup) {
    std::vector<ColdKey> keys;
    for (const auto& name : names.subspan(first, std::min(kNamesPerLookup, names.size() - first)))
      keys.push_back({database.space, memtable::MakeKeyRef(seed, name).order(), name});
    auto rows = RowStore(*rows_->database).Read(keys, /*with_payloads=*/true);
    if (!rows) return Wrong(std::move(rows).error());
    HF_CHECK(rows->size() == keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      const std::optional<ColdValue>& row = (*rows)[i];
      if (row && walk.Selects(keys[i].name, row->header))
        HF_TRY_STATUS(window.Add(keys[i], {row->header, row->payload}, /*reads_value=*/true));
    }
  }
  return window.Flush();
}

Status CheckpointReader::TakeRow(const CheckpointDatabase& database, const ColdKey& key,
                                 const ColdRow& row, bool reads_value, const Walk& walk) {
  const auto take = [&]() -> Status {
    HF_TRY_STATUS(CheckRow(key, row));
    if (!reads_value) return walk.take(database, key, row, false);
    std::string short_value;
    return walk.take(database, key, HF_TRY(rows_->values->WithShortValue(row, short_value)), true);
  };
  Status taken = take();
  return taken ? Status() : WrongKey(database, key, std::move(taken).error());
}

std::unexpected<Error> CheckpointReader::WrongKey(const CheckpointDatabase& database,
                                                  const ColdKey& key, Error error) const {
  if (error.code != ErrorCode::kCorruption) return std::unexpected(std::move(error));
  error.message =
      fmt::format("{} (key of {} bytes, slot {}, database {})", error.message, key.name.size(),
                  key.order >> memtable::kStoredHashBits, database.database);
  return Wrong(std::move(error));
}

Status CheckpointReader::ReadRow(const CheckpointDatabase& database, const ColdKey& key,
                                 const ColdRow& row, bool reads_value,
                                 aof::CheckpointVisitor& visitor) {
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
  HF_CHECK(reads_value || (header.value_id != 0 && !visitor.NeedsValues()));
  if (!reads_value) return {};
  if (header.paged && rows_->tables.is_compared()) return rows_->values->VerifyChangedPieces(row);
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
    HF_TRY_STATUS(ReadPaged(key.name, *HF_TRY(rows_->values->OpenTrees(row)), order, visitor));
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

// The metadata has only the counts of whole shards.
Status CheckpointReader::CheckCounts(const CheckpointDatabase& database, OrderSpan range,
                                     const std::vector<CheckpointCounts>& found) const {
  HF_CHECK(found.size() == database.shards.size());
  const memtable::KeyOrder shard_orders = memtable::kOrderEnd / metadata_.shards;
  for (size_t shard = (range.from + shard_orders - 1) / shard_orders;
       shard < range.end / shard_orders; ++shard) {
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
                        const aof::CheckpointSource::Progress& progress,
                        const CheckpointMetadata* earlier) {
  const auto reader = HF_TRY(CheckpointReader::Open(files, path));
  reader->SkipDamagedKeys();
  if (earlier != nullptr) reader->CompareWith(*earlier);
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
