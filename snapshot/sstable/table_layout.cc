#include "snapshot/sstable/table_layout.h"

#include <fmt/core.h>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/column_families.h"

namespace holdfast::snapshot {
namespace {

struct TableFooter {
  BlockPlace metaindex;
  BlockPlace index;
};

// The footer has no checksum, but there is only one way to write it.
std::optional<TableFooter> ReadTableFooter(TableBytes& bytes, uint64_t size) {
  if (size < kTableFooterBytes) return std::nullopt;
  const uint64_t at = size - kTableFooterBytes;
  const std::string_view stored = bytes.Read(at, kTableFooterBytes);
  ByteParser parser(stored.substr(1));
  const std::optional<BlockPlace> metaindex = ParseBlockPlace(parser);
  const std::optional<BlockPlace> index = ParseBlockPlace(parser);
  if (!metaindex || !index || metaindex->end() != at || index->end() > metaindex->at ||
      EncodeTableFooter(*metaindex, *index) != stored)
    return std::nullopt;
  return TableFooter{*metaindex, *index};
}

class TableLayoutReader {
 public:
  TableLayoutReader(TableBytes& bytes, uint64_t size) : bytes_(bytes), size_(size) {}

  TableLayout Read() && {
    layout_.data_limit = size_ - std::min(size_, kTableFooterBytes);
    if (bytes_.is_missing()) Note("the file is missing");
    footer_ = ReadTableFooter(bytes_, size_);
    if (bytes_.size() != size_) Note(fmt::format("it has {} of {} bytes", bytes_.size(), size_));
    if (!footer_) Note("its footer is damaged");
    if (footer_) layout_.data_limit = footer_->index.at;
    if (!ReadMetaindex()) {
      Note("its list of blocks is damaged");
      GuessMetaindex();
    }
    ReadOtherBlocks();
    if (footer_ && !layout_.properties.empty()) ReadIndex();
    HF_CHECK(layout_.index || !layout_.damage.empty());
    return std::move(layout_);
  }

 private:
  void Note(std::string damage) {
    if (layout_.damage.empty()) layout_.damage = std::move(damage);
  }
  bool IsIntact(const BlockPlace& place) {
    return place.end() <= size_ && IsIntactBlock(bytes_.Read(place.at, place.stored_bytes()));
  }
  std::optional<std::string> Contents(const BlockPlace& place) {
    if (place.end() > size_) return std::nullopt;
    return UnpackBlock(bytes_.Read(place.at, place.stored_bytes()));
  }
  TablePropertyMap ReadMap(const std::optional<BlockPlace>& place) {
    TablePropertyMap map;
    const std::optional<std::string> contents = place ? Contents(*place) : std::nullopt;
    const auto add = [&](std::string_view key, std::string_view value) { map.emplace(key, value); };
    return contents && ParseBlock(*contents, add) ? map : TablePropertyMap();
  }
  std::optional<BlockPlace> FindShortBlockBefore(uint64_t end) {
    constexpr uint64_t kMostShortBlockBytes = 4096;
    const uint64_t most = std::min(end, kMostShortBlockBytes);
    HF_CHECK(end <= size_);
    const std::string_view before = bytes_.Read(end - most, most);
    for (uint64_t stored = kLeastBlockBytes + kBlockTrailerBytes; stored <= most; ++stored) {
      if (IsIntactBlock(before.substr(most - stored)))
        return BlockPlace{end - stored, stored - kBlockTrailerBytes};
    }
    return std::nullopt;
  }

  bool ReadMetaindex() {
    const auto place = footer_ ? footer_->metaindex : FindShortBlockBefore(layout_.data_limit);
    for (const auto& [name, value] : ReadMap(place)) {
      ByteParser parser(value);
      const std::optional<BlockPlace> listed = ParseBlockPlace(parser);
      if (name == kPropertiesBlockName) properties_ = listed;
      if (name == kRangeDeletionsBlockName) layout_.range_deletions = listed;
      if (name.starts_with("fullfilter.")) layout_.filter = listed;
    }
    return properties_.has_value();
  }

  // The data blocks are followed by the filter, the index, the range deletions and the properties.
  void GuessMetaindex() {
    if (!footer_) return;
    properties_ = FindShortBlockBefore(footer_->metaindex.at);
    const TablePropertyMap properties = ReadMap(properties_);
    const std::optional<uint64_t> data_bytes = properties.Number(kDataBytesProperty);
    const uint64_t filter_bytes = properties.Number(kFilterBytesProperty).value_or(0);
    if (!data_bytes || *data_bytes > size_ || filter_bytes > size_) return;
    if (filter_bytes != 0) layout_.filter = {*data_bytes, filter_bytes};
    const uint64_t at = footer_->index.end();
    if (properties_->at > at + kBlockTrailerBytes)
      layout_.range_deletions = {at, properties_->at - at - kBlockTrailerBytes};
  }

  void ReadOtherBlocks() {
    layout_.properties = ReadMap(properties_);
    layout_.data_end = layout_.properties.Number(kDataBytesProperty);
    if (!layout_.data_end || *layout_.data_end > layout_.data_limit) {
      Note("its properties are damaged");
      layout_.properties.clear();
      layout_.data_end.reset();
      if (layout_.filter && layout_.filter->at <= layout_.data_limit)
        layout_.data_end = layout_.filter->at;
    }
    layout_.data_limit = layout_.data_end.value_or(layout_.data_limit);
    if (layout_.filter && (layout_.filter->at < layout_.data_limit || !IsIntact(*layout_.filter))) {
      Note("its filter is damaged");
      layout_.filter.reset();
    }
    if (layout_.range_deletions && !IsIntact(*layout_.range_deletions)) {
      Note("its range deletions are damaged");
      layout_.range_deletions.reset();
    }
  }

  std::optional<std::vector<TableIndexEntry>> ReadIndexBlock(const BlockPlace& place) {
    const std::optional<std::string> contents = Contents(place);
    if (!contents) return std::nullopt;
    return ParseIndexBlock(*contents, layout_.properties.Number(kPlainIndexKeysProperty) != 1U);
  }

  void ReadIndex() {
    const auto type = layout_.properties.find(kIndexTypeProperty);
    const bool has_two_levels = type != layout_.properties.end() && type->second.starts_with('\2');
    HF_CHECK(footer_ && layout_.data_end);
    layout_.index_place = footer_->index;
    layout_.index = ReadIndexBlock(footer_->index);
    if (!layout_.index && !has_two_levels)
      layout_.lost_index_blocks.push_back({footer_->index, {}, std::nullopt});
    if (layout_.index && has_two_levels) ReadPartitions(*std::exchange(layout_.index, {}));
    if (layout_.index && !IsInOrder(*layout_.index)) layout_.index.reset();
    if (!layout_.index) Note("its index is damaged");
  }

  void ReadPartitions(const std::vector<TableIndexEntry>& partitions) {
    std::vector<TableIndexEntry> all;
    std::string after;
    for (const TableIndexEntry& partition : partitions) {
      if (partition.place.end() > size_) return;
      if (auto entries = ReadIndexBlock(partition.place)) {
        std::ranges::move(*entries, std::back_inserter(all));
      } else {
        layout_.lost_index_blocks.push_back({partition.place, after, partition.separator});
      }
      after = partition.separator;
    }
    if (layout_.lost_index_blocks.empty()) layout_.index = std::move(all);
  }

  bool IsInOrder(const std::vector<TableIndexEntry>& index) const {
    uint64_t end = 0;
    for (const TableIndexEntry& entry : index) {
      if (entry.place.at < end || entry.place.bytes < kLeastBlockBytes) return false;
      end = entry.place.end();
    }
    return end <= layout_.data_limit &&
           std::ranges::is_sorted(index, {}, &TableIndexEntry::separator);
  }

  TableBytes& bytes_;
  const uint64_t size_;
  std::optional<TableFooter> footer_;
  std::optional<BlockPlace> properties_;
  TableLayout layout_;
};

// The last separator of an index is the last key.
bool IsLayoutOf(const TableLayout& layout, const TableFacts& table) {
  if (!layout.index || layout.index->empty()) return true;
  const std::string& last = layout.index->back().separator;
  if (layout.index->front().separator < table.smallest_key || last > table.largest_key)
    return false;
  return last == table.largest_key || layout.properties.contains(kRepairsProperty) ||
         layout.properties.Number(kRangeDeletionsProperty).value_or(0) != 0;
}

}  // namespace

std::vector<TableFacts> ListTables(rocksdb::DB& database) {
  std::vector<rocksdb::LiveFileMetaData> files;
  database.GetLiveFilesMetaData(&files);
  std::vector<TableFacts> tables;
  for (rocksdb::LiveFileMetaData& file : files) {
    const auto* name = std::ranges::find(kFamilyNames, file.column_family_name);
    std::optional<Family> family;
    if (name != kFamilyNames.end()) family = static_cast<Family>(name - kFamilyNames.begin());
    tables.push_back({.name = std::move(file.relative_filename),
                      .family = family,
                      .bytes = file.size,
                      .smallest_key = std::move(file.smallestkey),
                      .largest_key = std::move(file.largestkey),
                      .smallest_sequence = file.smallest_seqno,
                      .largest_sequence = file.largest_seqno,
                      .level = file.level});
  }
  return tables;
}

std::optional<uint64_t> TablePropertyMap::Number(std::string_view name) const {
  const auto found = find(name);
  uint64_t value = 0;
  if (found == end() || !ByteParser(found->second).Varint(value)) return std::nullopt;
  return value;
}

void TablePropertyMap::SetNumber(const std::string& name, uint64_t value) {
  AppendVarint((*this)[name].erase(), value);
}

TableLayout ReadTableLayout(TableBytes& bytes, uint64_t size) {
  return TableLayoutReader(bytes, size).Read();
}

TableLayout ReadTableLayout(TableBytes& bytes, const TableFacts& table) {
  TableLayout layout = ReadTableLayout(bytes, table.bytes);
  const bool ends_elsewhere =
      !layout.index && bytes.size() != table.bytes && HasTableFooter(bytes, bytes.size());
  if (!ends_elsewhere && IsLayoutOf(layout, table)) return layout;
  layout = {};
  layout.damage = "the file contains another table";
  layout.is_foreign = true;
  return layout;
}

bool HasTableFooter(TableBytes& bytes, uint64_t size) {
  return ReadTableFooter(bytes, size).has_value();
}

std::string EncodeTableFooter(const BlockPlace& metaindex, const BlockPlace& index) {
  constexpr char kXxh3 = 4;
  constexpr uint32_t kFormatVersion = 5;
  constexpr uint64_t kMagicNumber = 0x88e241b785f4cff7;
  std::string footer(1, kXxh3);
  AppendBlockPlace(footer, metaindex);
  AppendBlockPlace(footer, index);
  HF_CHECK(footer.size() <= kTableFooterBytes - sizeof(kFormatVersion) - sizeof(kMagicNumber));
  footer.resize(kTableFooterBytes - sizeof(kFormatVersion) - sizeof(kMagicNumber));
  AppendFixed(footer, kFormatVersion, sizeof(kFormatVersion));
  AppendFixed(footer, kMagicNumber);
  return footer;
}

}  // namespace holdfast::snapshot
