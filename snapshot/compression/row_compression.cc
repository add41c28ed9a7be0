#include "snapshot/compression/row_compression.h"

#include <rocksdb/compaction_filter.h>

#include <memory>
#include <set>

#include "engine/support/file_name.h"
#include "holdfast/check.h"
#include "snapshot/compression/row_packer.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

// Compressed blocks make every read slower, so they must save this share of the space. The lower
// figure applies while they are in use, so that the choice does not flip back and forth.
constexpr uint64_t kBlockSavingOnPercent = 28;
constexpr uint64_t kBlockSavingOffPercent = 24;
// The values outside the rows count with this part of their size, so the blocks must also save
// about 3% of those.
constexpr uint64_t kCountedPartOutsideRows = 8;
// A compaction of all rows must save this share of their space.
constexpr uint64_t kIdleSavingPercent = 10;
// Neither is worth the trouble for less.
constexpr uint64_t kLeastRowSavingBytes = uint64_t{256} << 10;

class PackingFilter final : public rocksdb::CompactionFilter {
 public:
  PackingFilter(RowCodec& codec, bool hurried) : packer_(codec), hurried_(hurried) {}
  const char* Name() const override { return "holdfast::PackingFilter"; }

  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice& value, std::string* new_value,
              bool* value_changed) const override {
    if (const auto packed = packer_.Pack(ToView(key), ToView(value), hurried_)) {
      *new_value = *packed;
      *value_changed = true;
    }
    return false;
  }

 private:
  mutable RowPacker packer_;  // RocksDB gives each thread a filter of its own.
  const bool hurried_;
};

}  // namespace

class RowCompression::Filters final : public rocksdb::CompactionFilterFactory {
 public:
  explicit Filters(RowCompression& owner) : owner_(owner) {}
  const char* Name() const override { return "holdfast::PackingFilterFactory"; }

  // A compaction that begins before Attach must not use a dictionary that Attach removes.
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override {
    if (!owner_.is_attached_.load()) return nullptr;
    const bool hurried = !context.is_manual_compaction &&
                         owner_.WasHurriedRecently(std::chrono::steady_clock::now());
    return std::make_unique<PackingFilter>(owner_.codec_, hurried);
  }

 private:
  RowCompression& owner_;
};

rocksdb::Options RowCompression::Configured(rocksdb::Options options) {
  options.compaction_filter_factory = std::make_shared<Filters>(*this);
  options.table_properties_collector_factories.push_back(
      RowSummaryCollectors(codec_.uses_zstd() ? &codec_.blocks() : nullptr));
  options.bottommost_compression = rocksdb::kDisableCompressionOption;
  options.bottommost_compression_opts = {};
  options.compression = rocksdb::kLZ4Compression;
  if (codec_.uses_zstd()) {
    options.compression = compresses_blocks_.load() ? rocksdb::kZSTD : rocksdb::kNoCompression;
    options.compression_opts.level = kZstdLevel;
  }
  return options;
}

// Compactions may be running already. Their outputs use no other dictionaries than their inputs.
void RowCompression::Attach(rocksdb::DB& database, rocksdb::ColumnFamilyHandle* rows) {
  HF_CHECK(!is_attached_.load());
  {
    const MutexLock lock(options_mutex_);
    HF_CHECK(database_ == nullptr && rows->GetName() == kFamilyNames[kRows]);
    database_ = &database;
    rows_ = rows;
  }
  std::set<uint32_t> used;
  bool knows_all = false;
  {
    // With the lock, the deletion of a table cannot be reported before the table is added.
    const MutexLock lock(mutex_);
    rocksdb::TablePropertiesCollection tables;
    knows_all = database.GetPropertiesOfAllTables(rows, &tables).ok();
    for (const auto& [path, properties] : tables) {
      RowSummary summary = SummaryOfRows(*properties);
      AddTable(path, summary);
      knows_all = knows_all && summary.dictionaries.has_value();
      if (knows_all) used.merge(*summary.dictionaries);
    }
  }
  if (knows_all) codec_.dictionaries().KeepOnly(used);
  Review();
  is_attached_.store(true);
}

void RowCompression::Review() {
  if (!codec_.uses_zstd()) return;
  const MutexLock lock(options_mutex_);
  HF_CHECK(database_ != nullptr);
  const Totals all = totals();
  const bool compresses = compresses_blocks_.load();
  const uint64_t percent = compresses ? kBlockSavingOffPercent : kBlockSavingOnPercent;
  const uint64_t final_bytes = all.finished_bytes + all.unfinished_bytes / 2 +
                               bytes_outside_rows_.load() / kCountedPartOutsideRows;
  const bool wanted = all.block_saving_bytes >= kLeastRowSavingBytes &&
                      all.block_saving_bytes >= final_bytes / 100 * percent;
  if (wanted != compresses &&
      database_->SetOptions(rows_, {{"compression", wanted ? "kZSTD" : "kNoCompression"}}).ok())
    compresses_blocks_.store(wanted);
}

// zstd leaves about half of what LZ4 does. A compaction that was asked for leaves no unfinished
// rows, and no uncompressed blocks while those count, so the requests come to an end.
bool RowCompression::Maintain(Time now) {
  codec_.dictionaries().FreeDropped(now);
  HF_CHECK(is_attached_.load());
  if (!codec_.uses_zstd()) return false;
  Review();
  const MutexLock lock(mutex_);
  const uint64_t unused = compresses_blocks_.load() ? totals_.unused_saving_bytes : 0;
  const uint64_t saving = totals_.unfinished_bytes / 2 + unused;
  const uint64_t disk_bytes = totals_.finished_bytes + totals_.unfinished_bytes -
                              (totals_.block_saving_bytes - totals_.unused_saving_bytes);
  if (now < idle_from_ || now < next_request_ || saving < kLeastRowSavingBytes ||
      saving < disk_bytes / 100 * kIdleSavingPercent)
    return false;
  next_request_ = now + kPauseBetweenRequests;
  return true;
}

void RowCompression::NoteWriting(Time now, bool hurried) {
  const MutexLock lock(mutex_);
  idle_from_ = now + kIdleAfter;
  if (hurried) unhurried_from_ = idle_from_;
}

bool RowCompression::WasHurriedRecently(Time now) const {
  const MutexLock lock(mutex_);
  return now < unhurried_from_;
}

RowCompression::Totals RowCompression::totals() const {
  const MutexLock lock(mutex_);
  return totals_;
}

void RowCompression::AddTable(const std::string& path, const RowSummary& summary) {
  const Totals table{
      .finished_bytes = summary.finished_bytes,
      .block_saving_bytes = summary.block_saving_bytes,
      .unused_saving_bytes = summary.has_compressed_blocks ? 0 : summary.block_saving_bytes,
      .unfinished_bytes = summary.unfinished_bytes};
  if (!tables_.emplace(FileNameOf(path), table).second) return;
  totals_.finished_bytes += table.finished_bytes;
  totals_.block_saving_bytes += table.block_saving_bytes;
  totals_.unused_saving_bytes += table.unused_saving_bytes;
  totals_.unfinished_bytes += table.unfinished_bytes;
}

void RowCompression::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (!info.status.ok() || info.file_size == 0 || info.cf_name != kFamilyNames[kRows]) return;
  const RowSummary summary = SummaryOfRows(info.table_properties);
  const MutexLock lock(mutex_);
  AddTable(info.file_path, summary);
}

// A compaction may have removed the table before this is reported.
void RowCompression::OnExternalFileIngested(rocksdb::DB* database,
                                            const rocksdb::ExternalFileIngestionInfo& info) {
  if (info.cf_name != kFamilyNames[kRows]) return;
  const RowSummary summary = SummaryOfRows(info.table_properties);
  const MutexLock lock(mutex_);
  if (!database->GetEnv()->FileExists(info.internal_file_path).IsNotFound())
    AddTable(info.internal_file_path, summary);
}

void RowCompression::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  const MutexLock lock(mutex_);
  const auto found = tables_.find(FileNameOf(info.file_path));
  if (found == tables_.end()) return;
  const Totals& table = found->second;
  HF_CHECK(table.unused_saving_bytes <= table.block_saving_bytes);
  totals_.finished_bytes -= table.finished_bytes;
  totals_.block_saving_bytes -= table.block_saving_bytes;
  totals_.unused_saving_bytes -= table.unused_saving_bytes;
  totals_.unfinished_bytes -= table.unfinished_bytes;
  tables_.erase(found);
}

}  // namespace holdfast::snapshot
