#include "snapshot/compaction/key_ranges.h"

#include <algorithm>
#include <cstddef>
#include <numeric>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// A range about doubles between two merges into the bottom level.
constexpr uint64_t NewRangeBytes(uint64_t range_bytes) { return range_bytes / 5 * 3; }

}  // namespace

uint64_t KeyRange::BytesDownTo(int level) const {
  HF_CHECK(level >= 0 && level <= kBottomLevel);
  return std::accumulate(level_bytes.begin(), level_bytes.begin() + level + 1, uint64_t{0});
}

// RocksDB treats two tables that only touch as overlapping too. They do so where a range deletion
// crosses a fence.
std::vector<KeyRange> RangesOf(const rocksdb::ColumnFamilyMetaData& family) {
  HF_CHECK(family.levels.size() == kBottomLevel + 1);
  std::vector<KeyRange::Table> tables;
  for (const rocksdb::LevelMetaData& level : std::span(family.levels).subspan(1)) {
    for (const rocksdb::SstFileMetaData& file : level.files) tables.push_back({&file, level.level});
  }
  std::ranges::sort(tables, [](const KeyRange::Table& one, const KeyRange::Table& other) {
    return one.file->smallestkey < other.file->smallestkey;
  });
  std::vector<KeyRange> ranges;
  for (const KeyRange::Table& table : tables) {
    HF_CHECK(table.file->smallestkey <= table.file->largestkey);
    if (ranges.empty() || table.file->smallestkey > ranges.back().last_key)
      ranges.emplace_back().first_key = table.file->smallestkey;
    KeyRange& range = ranges.back();
    range.tables.push_back(table);
    range.last_key = std::max(range.last_key, table.file->largestkey);
    range.level_bytes[static_cast<size_t>(table.level)] += table.file->size;
  }
  return ranges;
}

std::vector<RangeGroup> GroupsOf(std::span<const KeyRange> ranges, uint64_t range_bytes) {
  std::vector<RangeGroup> groups;
  for (const KeyRange& range : ranges) {
    HF_CHECK(groups.empty() || groups.back().last_key < range.first_key);
    if (groups.empty() || groups.back().bytes + range.bytes() > NewRangeBytes(range_bytes))
      groups.emplace_back();
    groups.back().last_key = range.last_key;
    groups.back().bytes += range.bytes();
  }
  return groups;
}

// The fences are ends of tables of the largest level, which therefore needs no rewrite.
std::vector<std::string> FencesWithin(const KeyRange& range, uint64_t range_bytes) {
  if (range.bytes() <= range_bytes + range_bytes / 2) return {};
  const auto largest = std::ranges::max_element(range.level_bytes);
  const auto level = static_cast<int>(largest - range.level_bytes.begin());
  const double scale = static_cast<double>(range.bytes()) / static_cast<double>(*largest);
  std::vector<std::string> fences;
  const rocksdb::SstFileMetaData* previous = nullptr;
  uint64_t bytes = 0;
  for (const KeyRange::Table& table : range.tables) {
    if (table.level != level) continue;
    const auto with_others = static_cast<uint64_t>(scale * static_cast<double>(table.file->size));
    if (previous != nullptr && bytes + with_others > range_bytes) {
      fences.push_back(previous->largestkey);
      bytes = 0;
    }
    bytes += with_others;
    previous = table.file;
  }
  return fences;
}

// Levels of about the same size are merged, so a row is copied only a few times. Outdated rows take
// no more space than the bottom level.
int LevelForNewTables(const KeyRange& range, int deepest) {
  HF_CHECK(range.level_bytes[1] > 0 && deepest >= 2 && deepest <= kBottomLevel);
  const auto bytes_at = [&range](int level) {
    return range.level_bytes[static_cast<size_t>(level)];
  };
  if (deepest == kBottomLevel && range.BytesDownTo(kBottomLevel - 1) >= bytes_at(kBottomLevel))
    return kBottomLevel;
  int level = 2;
  if (bytes_at(level) == 0) {
    while (level < kBottomLevel && bytes_at(level + 1) == 0) ++level;
    return level;
  }
  for (; level < std::min(deepest, kBottomLevel - 1); ++level) {
    const uint64_t merged = range.BytesDownTo(level);
    if (bytes_at(level + 1) > merged + merged / 10) break;
  }
  return level;
}

std::span<const rocksdb::SstFileMetaData> CheapestMerge(
    std::span<const rocksdb::SstFileMetaData> tables, uint64_t most_bytes) {
  std::span<const rocksdb::SstFileMetaData> best;
  uint64_t best_cost = UINT64_MAX;
  for (size_t first = 0; first < tables.size(); ++first) {
    uint64_t bytes = 0;
    for (size_t last = first; last < tables.size() && !tables[last].being_compacted; ++last) {
      bytes += tables[last].size;
      if (bytes > most_bytes) break;
      if (last == first || bytes / (last - first) >= best_cost) continue;
      best_cost = bytes / (last - first);
      best = tables.subspan(first, last - first + 1);
    }
  }
  return best;
}

}  // namespace holdfast::snapshot
