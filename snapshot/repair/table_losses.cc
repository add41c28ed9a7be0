#include "snapshot/repair/table_losses.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/key_filter.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/sstable/table_block_search.h"
#include "snapshot/sstable/table_switch.h"

namespace holdfast::snapshot {
namespace {

template <typename Item>
void SortWithoutRepeats(std::vector<Item>& items) {
  std::ranges::sort(items);
  items.erase(std::ranges::unique(items).begin(), items.end());
}

bool SpansOverlap(const TableRepair& repair, std::string_view first, std::string_view last) {
  const auto span = std::ranges::partition_point(
      repair.spans, [&](const LostSpan& lower) { return lower.last < first; });
  return span != repair.spans.end() && span->first <= last;
}

bool MayBeLostKey(const TableRepair& repair, std::string_view key) {
  return SpansOverlap(repair, key, key) && FilterMayHave(repair.filter, key);
}

// A wrong filter would let a lost key pass for absent, so it must accept the keys that survive.
std::string TrustedFilterOf(TableSource& source, std::string spare_filter) {
  const std::optional<BlockPlace>& place = source.survey.layout.filter;
  std::string filter = std::move(spare_filter);
  if (filter.empty() && place)
    filter = UnpackBlock(source.bytes->Read(place->at, place->stored_bytes())).value_or("");
  if (filter.empty()) return {};
  bool passes = true;
  for (const IntactBlock& block : source.survey.blocks) {
    ReadDataBlock(*source.bytes, block.place, [&](std::string_view key, std::string_view) {
      passes = passes && FilterMayHave(filter, WithoutKeySuffix(key));
    });
  }
  return passes ? filter : std::string();
}

// The tables of level 0 overlap, and are ordered by their sequence numbers.
bool IsNewerTable(const TableFacts& table, const TableFacts& than) {
  if (table.family != than.family) return false;
  if (table.level != 0 || than.level != 0) return table.level < than.level;
  return table.largest_sequence > than.largest_sequence;
}

void AddKeysInSpans(TableBytes& bytes, const TableFacts& table, const TableRepair& repair,
                    std::vector<std::string>& keys) {
  const auto read = [&](const BlockPlace& place) {
    ReadDataBlock(bytes, place, [&](std::string_view key, std::string_view) {
      if (MayBeLostKey(repair, WithoutKeySuffix(key))) keys.emplace_back(WithoutKeySuffix(key));
    });
  };
  const TableLayout layout = ReadTableLayout(bytes, table);
  if (!layout.index) {
    for (const IntactBlock& block : SurveyTable(bytes, table).blocks) read(block.place);
    return;
  }
  std::string_view lowest = table.smallest_key;
  for (const auto& [separator, place] : *layout.index) {
    if (SpansOverlap(repair, lowest, separator) &&
        CheckDataBlock(bytes.Read(place.at, place.stored_bytes()), place.at, lowest, separator))
      read(place);
    lowest = separator;
  }
}

// A bound may be shorter than a value id.
uint64_t ValueIdOfBound(std::string bound) {
  bound.resize(sizeof(uint64_t));
  return FromBigEndian(bound);
}

Status AddReferencedValues(const RocksHandles& rocks, uint64_t first, uint64_t last,
                           std::vector<uint64_t>& ids) {
  HF_CHECK(first != 0 && first <= last);
  const auto hint = rocks.IterateAll(kReferences, nullptr);
  for (hint->Seek(BigEndianKey(first)); hint->Valid(); hint->Next()) {
    const uint64_t id = FromBigEndian(ToView(hint->key()));
    if (id > last) break;
    if (ids.empty() || ids.back() != id) ids.push_back(id);
  }
  return FromRocks(hint->status(), "listing the values of a damaged table");
}

}  // namespace

std::vector<LostSpan> SpansOfGaps(const std::vector<TableGap>& gaps) {
  std::vector<LostSpan> spans;
  uint64_t end = 0;
  for (const TableGap& gap : gaps) {
    HF_CHECK(gap.span.first <= gap.span.last);
    if (!spans.empty() && (gap.at == end || gap.span.first <= spans.back().last)) {
      spans.back().last = gap.span.last;
    } else {
      spans.push_back(gap.span);
    }
    end = gap.end;
  }
  return spans;
}

void DescribeLostRows(TableSource& source, std::string spare_filter, TableRepair& repair) {
  constexpr int kMostBlocksWithFlips = 64;
  HF_CHECK(repair.family == kRows && !repair.spans.empty());
  repair.filter = TrustedFilterOf(source, std::move(spare_filter));
  int blocks = 0;
  for (const TableGap& gap : source.survey.gaps) {
    for (const BlockPlace& place : gap.blocks) {
      if (place.at >= source.bytes->size()) break;
      std::string stored(source.bytes->Read(place.at, place.stored_bytes()));
      for (std::string& key :
           GuessKeysOfBlock(std::move(stored), ++blocks <= kMostBlocksWithFlips)) {
        if (MayBeLostKey(repair, key)) repair.guessed_keys.push_back(std::move(key));
      }
    }
  }
  SortWithoutRepeats(repair.guessed_keys);
}

Result<std::vector<std::string>> FindNewerKeys(const TableSwitch& files,
                                               std::span<const TableFacts> tables,
                                               const TableFacts& damaged,
                                               const TableRepair& repair) {
  HF_CHECK(damaged.family == kRows && damaged.name == repair.name);
  std::vector<std::string> keys;
  for (const TableFacts& table : tables) {
    if (!IsNewerTable(table, damaged) ||
        !SpansOverlap(repair, table.smallest_key, table.largest_key))
      continue;
    const auto bytes = TableBytes::Open(files.disk(), files.PathOf(table.name));
    AddKeysInSpans(*bytes, table, repair, keys);
    HF_TRY_STATUS(bytes->failure());
  }
  SortWithoutRepeats(keys);
  return keys;
}

// The key of a piece does not begin with its value id, so any value may be affected.
Result<std::vector<uint64_t>> FindValuesInSpans(const RocksHandles& rocks,
                                                const TableRepair& repair) {
  constexpr uint64_t kMostIdsWithoutReference = 4096;
  std::vector<uint64_t> ids;
  if (!repair.family) {
    HF_TRY_STATUS(AddReferencedValues(rocks, 1, UINT64_MAX, ids));
    return ids;
  }
  HF_CHECK(repair.family == kChunks);
  for (const LostSpan& span : repair.spans) {
    const uint64_t first = std::max<uint64_t>(ValueIdOfBound(span.first), 1);
    const uint64_t last = std::max(first, ValueIdOfBound(span.last));
    if (last - first >= kMostIdsWithoutReference) {
      HF_TRY_STATUS(AddReferencedValues(rocks, first, last, ids));
    } else {
      for (uint64_t i = 0; i <= last - first; ++i) ids.push_back(first + i);
    }
  }
  SortWithoutRepeats(ids);
  return ids;
}

}  // namespace holdfast::snapshot
