#include "snapshot/sstable/table_copy.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "aof/posix_file_system.h"
#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/pieces/piece_index.h"
#include "snapshot/sstable/table_pieces.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kRebuiltRestartInterval = 32;
constexpr size_t kEmptyBlockEndBytes = 32;

// RocksDB does not decompress any block of a table that says it has no compression.
bool MayCompress(const TablePropertyMap& properties) {
  const auto found = properties.find(kCompressionProperty);
  return found != properties.end() && found->second != "NoCompression";
}

// Returns a short key that is not below `last` and is below `next`.
std::string ShortSeparator(std::string_view last, std::string_view next) {
  HF_CHECK(last <= next);
  const auto common = static_cast<size_t>(std::ranges::mismatch(last, next).in1 - last.begin());
  for (size_t at = common; at + 1 < last.size(); ++at) {
    std::string separator(last.substr(0, at + 1));
    if (separator.back() == '\xff') continue;
    separator.back() = static_cast<char>(static_cast<uint8_t>(separator.back()) + 1);
    if (separator < next) return separator;
  }
  return std::string(last);
}

class TableCopyPlanner {
 public:
  TableCopyPlanner(TableBytes& bytes, const TableFacts& table, const TableSurvey& survey)
      : bytes_(bytes),
        table_(table),
        survey_(survey),
        layout_(survey.layout),
        properties_(layout_.properties) {}

  Result<TableCopyPlan> Plan() && {
    if (!table_.family) RebuildPieces();
    AddFillers();
    ListBlocks();
    PatchGaps();
    if (layout_.range_deletions) {
      range_deletions_ =
          bytes_.Read(layout_.range_deletions->at, layout_.range_deletions->stored_bytes());
    }
    CountEntries();
    if (!PatchTail()) {
      return MakeError(ErrorCode::kCorruption,
                       fmt::format("the rebuilt index does not fit into {}", table_.name));
    }
    RebuildOldIndexBlocks();
    HF_CHECK(std::ranges::is_sorted(plan_.patches, {}, &TableCopyPlan::Patch::at));
    return std::move(plan_);
  }

 private:
  void RebuildPieces() {
    rebuilt_ = RebuildPieceBlocks(bytes_, table_, survey_);
    const KeptPieces kept(bytes_, survey_, rebuilt_);
    std::string& summary = properties_[kPieceSummaryName];
    plan_.lost_values = kept.LostValues(summary, survey_.gaps);
    if (!plan_.lost_values) summary = kept.Summary(table_);
  }

  // A block that the index lists and that cannot be empty gets the deletion of its span's first
  // key. That key is either lost itself, or is no key that the tier stores.
  void AddFillers() {
    if (!layout_.index) return;
    for (const TableGap& gap : survey_.gaps) {
      HF_CHECK(gap.blocks.size() == 1);
      const BlockPlace& place = gap.blocks.front();
      const auto next = std::ranges::lower_bound(rebuilt_, place.at, {}, &RebuiltBlock::at);
      if ((next != rebuilt_.end() && next->at == place.at) ||
          SealedEmptyBlock(place.bytes, MayCompress(layout_.properties)))
        continue;
      TableBlockBuilder block(1);
      block.Add(gap.span.first + std::string(kKeySuffixBytes, '\0'), {});
      if (block.bytes() > place.bytes) continue;
      rebuilt_.insert(next, {place.at, SealBlock(block.Finish(place.bytes))});
      ++fillers_;
    }
  }

  void ListBlocks() {
    data_end_ = layout_.data_end.value_or(0);
    for (const RebuiltBlock& block : rebuilt_) {
      rebuilt_blocks_.push_back(
          CheckDataBlock(block.stored, block.at, {}, table_.largest_key).value());
    }
    for (const auto* list : {&survey_.blocks, &std::as_const(rebuilt_blocks_)}) {
      for (const IntactBlock& block : *list) {
        data_end_ = std::max(data_end_, block.place.end());
        if (block.entries != 0) blocks_.push_back(&block);
      }
    }
    std::ranges::sort(blocks_, {}, [](const IntactBlock* block) { return block->place.at; });
    for (size_t i = 1; i < blocks_.size(); ++i) {
      HF_CHECK(blocks_[i - 1]->place.end() <= blocks_[i]->place.at);
      if (WithoutKeySuffix(blocks_[i - 1]->last_key) == WithoutKeySuffix(blocks_[i]->first_key))
        index_has_suffixes_ = true;
    }
  }

  // No byte of a gap is copied, so that no reader can take a foreign block for the table's own.
  void PatchGaps() {
    auto rebuilt = rebuilt_.begin();
    for (const TableGap& gap : survey_.gaps) {
      uint64_t at = gap.at;
      const auto add = [&](uint64_t bytes_at, std::string bytes) {
        HF_CHECK(bytes_at >= at);
        const uint64_t end = bytes_at + bytes.size();
        plan_.patches.push_back({at, bytes_at - at, std::move(bytes)});
        at = end;
      };
      for (const BlockPlace& place : gap.blocks) {
        HF_CHECK(place.at >= at && place.end() <= gap.end);
        if (rebuilt != rebuilt_.end() && rebuilt->at == place.at) {
          add(place.at, (rebuilt++)->stored);
        } else if (auto empty = SealedEmptyBlock(place.bytes, MayCompress(layout_.properties))) {
          // There may be very many, so only the two ends are kept. All other bytes are zeros.
          const size_t head = std::min(kEmptyBlockEndBytes, empty->size() / 2);
          const size_t tail_at =
              empty->size() - std::min(kEmptyBlockEndBytes, empty->size() - head);
          HF_CHECK(empty->size() == place.stored_bytes());
          HF_CHECK(empty->find_first_not_of('\0', head) >= tail_at);
          add(place.at, empty->substr(0, head));
          add(place.at + tail_at, empty->substr(tail_at));
        }
      }
      if (gap.blocks.empty() && rebuilt != rebuilt_.end() && rebuilt->at == gap.at)
        add(gap.at, (rebuilt++)->stored);
      if (at < gap.end) add(gap.end, {});
    }
    HF_CHECK(rebuilt == rebuilt_.end());
  }

  void CountEntries() {
    IntactBlock sum;
    for (const IntactBlock* block : blocks_) {
      sum.entries += block->entries;
      sum.deletions += block->deletions;
      sum.key_bytes += block->key_bytes;
      sum.value_bytes += block->value_bytes;
      sum.has_sequence_numbers = sum.has_sequence_numbers || block->has_sequence_numbers;
    }
    HF_CHECK(sum.entries >= fillers_ && sum.entries >= sum.deletions);
    const std::optional<uint64_t> before = properties_.Number(kEntriesProperty);
    const uint64_t kept =
        sum.entries - fillers_ + properties_.Number(kRangeDeletionsProperty).value_or(0);
    if (before && *before >= kept) plan_.lost_entries = *before - kept;
    if (survey_.gaps.empty()) plan_.lost_entries = 0;
    if (layout_.properties.empty()) InventProperties(sum.has_sequence_numbers);
    uint64_t ranges = 0;
    if (const std::optional<std::string> contents = UnpackBlock(range_deletions_))
      ParseBlock(*contents, [&](std::string_view, std::string_view) { ++ranges; });
    // RocksDB 9 asserts that the input of a compaction has entries, so an empty table claims one.
    if (sum.entries + ranges == 0) sum.entries = sum.deletions = 1;
    properties_.SetNumber(kEntriesProperty, sum.entries + ranges);
    properties_.SetNumber(kRangeDeletionsProperty, ranges);
    properties_.SetNumber("rocksdb.deleted.keys", sum.deletions + ranges);
    properties_.SetNumber("rocksdb.raw.key.size", sum.key_bytes);
    properties_.SetNumber("rocksdb.raw.value.size", sum.value_bytes);
    properties_.SetNumber(kDataBytesProperty, data_end_);
    properties_.SetNumber(kRepairsProperty, properties_.Number(kRepairsProperty).value_or(0) + 1);
    // Nothing reads this long property, and its room is enough for what the others have grown.
    properties_.erase("rocksdb.compression_options");
  }

  void InventProperties(bool has_sequence_numbers) {
    properties_[kCompressionProperty] = "ZSTD";  // Each block still names its own compression.
    // An invalid summary means that the rows may use any dictionary, while none means no
    // dictionary.
    if (table_.family == kRows) properties_["holdfast.rows"] = "";
    // The keys of an ingested table lack their sequence number, which only the manifest has.
    if (!has_sequence_numbers && table_.largest_sequence != 0 &&
        table_.smallest_sequence == table_.largest_sequence)
      AppendFixed(properties_["rocksdb.external_sst_file.version"], 2, sizeof(uint32_t));
  }

  TableBlockBuilder IndexOf(size_t from, size_t end) const {
    constexpr uint64_t kHighestSuffix = ~uint64_t{0xfe};
    TableBlockBuilder index(kRebuiltRestartInterval);
    for (size_t i = from; i < end; ++i) {
      const std::string_view last = WithoutKeySuffix(blocks_[i]->last_key);
      std::string separator(last);
      if (i + 1 < blocks_.size())
        separator = ShortSeparator(last, WithoutKeySuffix(blocks_[i + 1]->first_key));
      if (index_has_suffixes_ && separator == last) {
        separator = blocks_[i]->last_key;
      } else if (index_has_suffixes_) {
        AppendFixed(separator, kHighestSuffix);
      }
      index.AddToIndex(separator, blocks_[i]->place);
    }
    return index;
  }

  // An intact index stays in its place. A new one costs the filter only if there is no other room.
  bool PatchTail() {
    if (layout_.index)
      return TryTail(layout_.index_place.end(), {}, layout_.index_place, layout_.filter);
    properties_[kIndexTypeProperty] = std::string(sizeof(uint32_t), '\0');
    properties_.erase("rocksdb.index.partitions");
    properties_.erase("rocksdb.top-level.index.size");
    properties_.SetNumber(kPlainIndexKeysProperty, index_has_suffixes_ ? 0 : 1);
    properties_.SetNumber("rocksdb.index.value.is.delta.encoded", 1);
    properties_.SetNumber("rocksdb.num.data.blocks", blocks_.size());
    const std::string contents = IndexOf(0, blocks_.size()).Finish();
    properties_.SetNumber(kIndexBytesProperty, contents.size() + kBlockTrailerBytes);
    const auto try_index = [&](const std::string& index, const std::optional<BlockPlace>& filter) {
      const uint64_t at = filter ? filter->end() : data_end_;
      return (!filter || filter->at >= data_end_) &&
             TryTail(at, index, {at, index.size() - kBlockTrailerBytes}, filter);
    };
    if (try_index(SealBlock(contents), layout_.filter)) return true;
    if (!MayCompress(properties_)) properties_[kCompressionProperty] = "ZSTD";
    const std::string packed = SealWithZstd(contents);
    return try_index(packed, layout_.filter) || try_index(packed, std::nullopt);
  }

  // The metaindex ends at the footer, as RocksDB writes it. Zeros fill the room before it.
  bool TryTail(uint64_t at, std::string tail, const BlockPlace& index,
               const std::optional<BlockPlace>& filter) {
    HF_CHECK(at >= data_end_ || layout_.index);
    std::map<std::string_view, BlockPlace> places;
    const auto append = [&](const char* name, const std::string& stored) {
      places[name] = {at + tail.size(), stored.size() - kBlockTrailerBytes};
      tail += stored;
    };
    if (filter) places[kFilterBlockName] = *filter;
    if (!range_deletions_.empty()) append(kRangeDeletionsBlockName, range_deletions_);
    properties_.SetNumber(kFilterBytesProperty, filter ? filter->bytes : 0);
    TableBlockBuilder properties(SIZE_MAX);
    for (const auto& [name, value] : properties_) properties.Add(name, value);
    append(kPropertiesBlockName, SealBlock(properties.Finish()));
    TableBlockBuilder metaindex(1);
    for (const auto& [name, place] : places) {
      std::string value;
      AppendBlockPlace(value, place);
      metaindex.Add(name, value);
    }
    const uint64_t end_bytes = metaindex.bytes() + kBlockTrailerBytes + kTableFooterBytes;
    const uint64_t used = at + tail.size();
    if (used + end_bytes > table_.bytes) return false;
    const BlockPlace place{table_.bytes - end_bytes, metaindex.bytes()};
    plan_.patches.push_back({at, 0, std::move(tail)});
    plan_.patches.push_back(
        {used, place.at - used, SealBlock(metaindex.Finish()) + EncodeTableFooter(place, index)});
    plan_.redirection.shared_end = at;
    return true;
  }

  // An open reader may not have its whole index in memory. It then needs blocks of the old sizes.
  void RebuildOldIndexBlocks() {
    if (index_has_suffixes_ || layout_.properties.Number(kPlainIndexKeysProperty) != 1U) return;
    const auto blocks_up_to = [&](std::string_view key) {
      const auto last_key = [](const IntactBlock* it) { return WithoutKeySuffix(it->last_key); };
      return static_cast<size_t>(std::ranges::upper_bound(blocks_, key, {}, last_key) -
                                 blocks_.begin());
    };
    for (const auto& [place, after, last] : layout_.lost_index_blocks) {
      const TableBlockBuilder index =
          IndexOf(blocks_up_to(after), last ? blocks_up_to(*last) : blocks_.size());
      std::optional<std::string> stored;
      if (index.bytes() <= place.bytes) {
        stored = SealBlock(index.Finish(place.bytes));
      } else if (MayCompress(layout_.properties)) {
        stored = PadZstdBlock(SealWithZstd(index.Finish()), place.bytes);
      }
      HF_CHECK(!stored || stored->size() == place.stored_bytes());
      if (stored) plan_.redirection.index_blocks[place.at] = *std::move(stored);
    }
  }

  TableBytes& bytes_;
  const TableFacts& table_;
  const TableSurvey& survey_;
  const TableLayout& layout_;
  TablePropertyMap properties_;
  std::vector<RebuiltBlock> rebuilt_;
  std::vector<IntactBlock> rebuilt_blocks_;
  std::vector<const IntactBlock*> blocks_;  // These are the copy's blocks that have entries.
  bool index_has_suffixes_ = false;         // It needs them if two blocks have the same key.
  uint64_t fillers_ = 0;
  uint64_t data_end_ = 0;
  std::string range_deletions_;  // This is their stored block.
  TableCopyPlan plan_;
};

rocksdb::IOStatus AppendPatchedTable(TableBytes& bytes, uint64_t size,
                                     std::span<const TableCopyPlan::Patch> patches,
                                     rocksdb::FSWritableFile& file) {
  constexpr uint64_t kStepBytes = uint64_t{256} << 10;
  const std::string zeros(kStepBytes, '\0');
  rocksdb::IOStatus status;
  uint64_t at = 0;
  const auto append = [&](std::string_view part) {
    if (status.ok()) status = file.Append(ToSlice(part), {}, nullptr);
    at += part.size();
  };
  const auto fill_up_to = [&](uint64_t end, bool copies) {
    HF_CHECK(at <= end || !status.ok());
    while (at < end && status.ok()) {
      const uint64_t count = std::min(kStepBytes, end - at);
      append(copies ? bytes.Read(at, count) : std::string_view(zeros).substr(0, count));
    }
  };
  for (const TableCopyPlan::Patch& patch : patches) {
    fill_up_to(patch.at, /*copies=*/true);
    fill_up_to(patch.at + patch.zeros, /*copies=*/false);
    append(patch.bytes);
  }
  fill_up_to(size, /*copies=*/true);
  HF_CHECK(at == size || !status.ok());
  return status;
}

}  // namespace

Result<TableCopyPlan> PlanTableCopy(TableBytes& bytes, const TableFacts& table,
                                    const TableSurvey& survey) {
  if (!survey.damage.empty()) return TableCopyPlanner(bytes, table, survey).Plan();
  TableCopyPlan plan;
  plan.lost_entries = 0;
  return plan;
}

// The sync also shows that the disk works, so that sectors which still fail are really bad.
Status WriteTableCopy(TableBytes& bytes, const TableFacts& table, const TableCopyPlan& plan,
                      rocksdb::FileSystem& disk, const std::string& path) {
  aof::KeepStandardDescriptors();
  std::unique_ptr<rocksdb::FSWritableFile> file;
  rocksdb::IOStatus status = disk.NewWritableFile(path, {}, &file, nullptr);
  if (status.ok()) status = AppendPatchedTable(bytes, table.bytes, plan.patches, *file);
  if (status.ok()) status = file->Sync({}, nullptr);
  if (status.ok()) status = file->Close({}, nullptr);
  HF_TRY_STATUS(FromRocks(status, fmt::format("writing a repaired copy of {}", table.name)));
  HF_TRY_STATUS(bytes.failure());
  const std::unique_ptr<TableBytes> written = TableBytes::Open(disk, path);
  const std::string damage = SurveyTable(*written, table).damage;
  HF_TRY_STATUS(written->failure());
  if (damage.empty()) return {};
  return MakeError(ErrorCode::kIoError,
                   fmt::format("the repaired copy of {} is not intact: {}", table.name, damage));
}

}  // namespace holdfast::snapshot
