#include "snapshot/compression/row_summary.h"

#include <algorithm>
#include <string>

#include "holdfast/check.h"
#include "snapshot/compression/row_table.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/format/row_form.h"

namespace holdfast::snapshot {
namespace {

constexpr char kRowSummaryProperty[] = "holdfast.rows";  // Stored on disk: never rename.
// A block has three lengths before each key, and RocksDB appends a sequence number to the key.
constexpr size_t kEntryLengthBytes = 3;
constexpr size_t kEntrySequenceBytes = 8;
// One block in so many is compressed for the estimate.
constexpr uint64_t kSampledBlockInterval = 48;
// Compressed blocks save about this much of each key and header.
constexpr uint64_t kUsualSavingPerRow = 22;

bool IsRowOfBits(std::string_view stored) {
  if (IsPackedRow(stored)) return false;
  const Result<ColdRow> row = DecodeColdRow(stored);
  return row && memtable::KindOf(row->header.type).bytes;
}

class RowSummaryCollector final : public rocksdb::TablePropertiesCollector {
 public:
  explicit RowSummaryCollector(BlockCompressor* blocks) : blocks_(blocks) {}
  const char* Name() const override { return "holdfast::RowSummaryCollector"; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (type != rocksdb::kEntryPut) return {};
    if (IsPackedRow(ToView(value))) {
      const Result<PackedRow> packed = ParsePackedRow(ToView(value));
      if (packed && packed->method != RowMethod::kZstd) {
        unfinished_bytes_ += value.size();
        return {};
      }
      if (packed && packed->dictionary != 0) dictionaries_.insert(packed->dictionary);
    }
    AddFinished(ToView(key), ToView(value));
    return {};
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (!sample_.empty()) EndSample();
    const double share = static_cast<double>(saved_bytes_) /
                         static_cast<double>(std::max<uint64_t>(sampled_bytes_, 1));
    std::string& out = (*properties)[kRowSummaryProperty];
    out.clear();
    AppendVarint(out, finished_bytes_);
    AppendVarint(out, static_cast<uint64_t>(share * static_cast<double>(finished_bytes_)));
    AppendVarint(out, unfinished_bytes_);
    for (const uint32_t id : dictionaries_) AppendVarint(out, id);
    return {};
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  // The samples lie in the middle of their intervals, so a tiny table has none. Its rows may be
  // waiting for a dictionary, and would then suggest a saving that does not last.
  void AddFinished(std::string_view key, std::string_view value) {
    // Neighbouring keys share their space and about two bytes of their order.
    key.remove_prefix(std::min(key.size(), sizeof(SpaceId) + 2));
    const bool is_sampled = blocks_ != nullptr && finished_bytes_ >= next_sample_at_;
    finished_bytes_ += kEntryLengthBytes + key.size() + kEntrySequenceBytes + value.size();
    if (!is_sampled) return;
    AppendFixed(sample_, value.size() << 16 | (key.size() & 0xff) << 8, kEntryLengthBytes);
    sample_ += key;
    AppendFixed(sample_, 1, kEntrySequenceBytes);
    sample_ += value;
    if (IsRowOfBits(value)) sampled_bit_bytes_ += value.size();
    if (sample_.size() >= kRowBlockBytes) EndSample();
  }

  // RocksDB keeps a compressed block only if that saves an eighth. The bits of a Bloom filter are
  // slow to decompress unless most of them are zero, and the saving ends as the filter fills. They
  // therefore count only if they shrink to a half.
  void EndSample() {
    HF_CHECK(blocks_ != nullptr);
    std::string packed;
    const size_t least_saving = std::max(sample_.size() / 8, sampled_bit_bytes_ / 2);
    if (blocks_->AppendZstd(packed, sample_, sample_.size() - least_saving, nullptr))
      saved_bytes_ += sample_.size() - packed.size();
    sampled_bytes_ += sample_.size();
    next_sample_at_ += sample_.size() * kSampledBlockInterval;
    sample_.clear();
    sampled_bit_bytes_ = 0;
  }

  BlockCompressor* const blocks_;
  uint64_t finished_bytes_ = 0;
  uint64_t unfinished_bytes_ = 0;
  std::set<uint32_t> dictionaries_;
  uint64_t next_sample_at_ = kRowBlockBytes * kSampledBlockInterval / 2;
  std::string sample_;
  size_t sampled_bit_bytes_ = 0;  // So many bytes of `sample_` belong to Bloom filters.
  uint64_t sampled_bytes_ = 0;
  uint64_t saved_bytes_ = 0;
};

class RowSummaryCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  explicit RowSummaryCollectorFactory(BlockCompressor* blocks) : blocks_(blocks) {}
  const char* Name() const override { return "holdfast::RowSummaryCollectorFactory"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return std::make_unique<RowSummaryCollector>(blocks_).release();
  }

 private:
  BlockCompressor* const blocks_;
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> RowSummaryCollectors(
    BlockCompressor* blocks) {
  return std::make_shared<RowSummaryCollectorFactory>(blocks);
}

RowSummary SummaryOfRows(const rocksdb::TableProperties& properties) {
  const auto found = properties.user_collected_properties.find(kRowSummaryProperty);
  if (found == properties.user_collected_properties.end()) {
    const uint64_t saving = properties.num_entries * kUsualSavingPerRow;
    return {.finished_bytes = properties.data_size + saving,
            .block_saving_bytes = saving,
            .has_compressed_blocks = true};
  }
  RowSummary summary{.has_compressed_blocks = properties.compression_name != "NoCompression"};
  ByteParser parser(found->second);
  if (!parser.Varint(summary.finished_bytes) || !parser.Varint(summary.block_saving_bytes) ||
      !parser.Varint(summary.unfinished_bytes))
    return {.dictionaries = std::nullopt};
  while (!parser.rest().empty()) {
    uint64_t id = 0;
    if (!parser.Varint(id) || id > UINT32_MAX) return {.dictionaries = std::nullopt};
    summary.dictionaries->insert(static_cast<uint32_t>(id));
  }
  return summary;
}

}  // namespace holdfast::snapshot
