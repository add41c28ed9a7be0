#include "snapshot/checkpoint/checkpoint_tables.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "holdfast/check.h"
#include "snapshot/checkpoint/string_audit.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kLayoutReadBytes = uint64_t{256} << 10;

const CheckpointFileEntry* ListedFile(const CheckpointMetadata& metadata, const std::string& name) {
  const auto found = std::ranges::lower_bound(metadata.files, name, {}, &CheckpointFileEntry::name);
  return found != metadata.files.end() && found->name == name ? &*found : nullptr;
}

// The keys of chunks begin with a value id, and those of pieces with their number.
std::pair<uint64_t, uint64_t> LeadingNumbersOf(const TableFacts& table) {
  if (std::min(table.smallest_key.size(), table.largest_key.size()) < sizeof(uint64_t))
    return {0, table.family ? UINT64_MAX : 0};
  return {FromBigEndian(table.smallest_key), FromBigEndian(table.largest_key)};
}

void MergeIdRanges(CheckpointTables::IdRanges& ranges) {
  std::ranges::sort(ranges);
  CheckpointTables::IdRanges merged;
  for (const auto& range : ranges) {
    HF_DCHECK(merged.empty() || merged.back().first <= range.first);
    if (merged.empty() || merged.back().second < range.first) merged.push_back(range);
    merged.back().second = std::max(merged.back().second, range.second);
  }
  ranges = std::move(merged);
}

bool IsInIdRanges(const CheckpointTables::IdRanges& ranges, uint64_t id) {
  const auto range =
      std::ranges::lower_bound(ranges, id, {}, &std::pair<uint64_t, uint64_t>::second);
  return range != ranges.end() && range->first <= id;
}

}  // namespace

RowTablesAhead::RowTablesAhead(std::vector<std::string> first_keys,
                               std::vector<TableReadAhead::Table> tables)
    : first_keys_(std::move(first_keys)), ahead_(std::move(tables)) {
  HF_DCHECK(std::ranges::is_sorted(first_keys_));
  ahead_.MoveTo(0);
}

void RowTablesAhead::MoveTo(std::string_view place) {
  while (reached_ < first_keys_.size() && first_keys_[reached_] <= place) ahead_.MoveTo(++reached_);
}

CheckpointTables::CheckpointTables(TierDatabase& database, const CheckpointMetadata& metadata)
    : database_(database), metadata_(metadata), tables_(ListTables(*database.db)) {
  std::ranges::sort(tables_, {}, &TableFacts::name);
  for (const CheckpointDatabase& listed : metadata.databases) spaces_.insert(listed.space);
  for (const TableFacts& table : tables_) {
    const CheckpointFileEntry* listed = ListedFile(metadata, table.name);
    if (listed != nullptr && table.family == kRows) row_bytes_ += listed->bytes;
  }
}

const TableFacts* CheckpointTables::FactsOf(std::string_view name) const {
  const auto found = std::ranges::lower_bound(
      tables_, name, {}, [](const TableFacts& table) { return std::string_view(table.name); });
  return found != tables_.end() && found->name == name ? &*found : nullptr;
}

std::string CheckpointTables::PathOf(std::string_view name) const {
  return aof::JoinPath(database_.directory, name);
}

uint64_t CheckpointTables::ValueBytes(bool with_strings) const {
  uint64_t bytes = 0;
  for (const TableFacts& table : tables_) bytes += table.family == kChunks ? table.bytes : 0;
  const auto piece_tables = database_.piece_family->tables().All();
  for (const PieceTables::Table& table : *piece_tables) {
    if (with_strings || !table->marks().ListsChunks()) bytes += table->plain_bytes();
  }
  return bytes;
}

RowTablesAhead CheckpointTables::AheadOfRows(std::string_view from, std::string_view end) const {
  HF_CHECK(from < end);
  std::vector<const TableFacts*> overlapping;
  for (const TableFacts& table : tables_) {
    if (table.family == kRows && table.largest_key >= from && table.smallest_key < end)
      overlapping.push_back(&table);
  }
  std::ranges::sort(overlapping, {}, &TableFacts::smallest_key);
  std::vector<std::string> first_keys;
  std::vector<TableReadAhead::Table> files;
  for (const TableFacts* table : overlapping) {
    first_keys.push_back(table->smallest_key);
    files.push_back({.path = PathOf(table->name), .bytes = table->bytes});
    if (table->smallest_key < from) files.back().head_bytes = 0;
  }
  return {std::move(first_keys), std::move(files)};
}

bool CheckpointTables::HasOnlyLiveSpaces(const TableFacts& table) const {
  const std::optional<ColdKey> first = DecodeColdKey(table.smallest_key);
  const std::optional<ColdKey> last = DecodeColdKey(table.largest_key);
  if (!first || !last || first->space > last->space) return false;
  const auto live =
      std::distance(spaces_.lower_bound(first->space), spaces_.upper_bound(last->space));
  return live == int64_t{last->space} - first->space + 1;
}

// The layout is all of a table but its data blocks. A repaired table does not count as sound here,
// because it may have empty data blocks that no cursor reads.
bool CheckpointTables::HasSoundLayout(const TableFacts& table) const {
  const auto bytes = TableBytes::Open(*database_.options.env->GetFileSystem(), PathOf(table.name));
  bytes->SetReadAhead(kLayoutReadBytes);
  const TableLayout layout = ReadTableLayout(*bytes, table.bytes);
  const bool has_filter = layout.properties.Number(kFilterBytesProperty).value_or(0) != 0;
  return bytes->failure() && !bytes->has_bad_sectors() && layout.damage.empty() &&
         has_filter == layout.filter.has_value() && !layout.properties.contains(kRepairsProperty);
}

// If there is any doubt about a table, RocksDB reads all of it and has the last word.
Status CheckpointTables::VerifyRest(StringAudit& audit,
                                    const std::function<Status(uint64_t)>& on_table) const {
  std::vector<const TableFacts*> facts;
  std::vector<TableReadAhead::Table> files;
  for (const CheckpointFileEntry& entry : metadata_.files) {
    if (!entry.name.ends_with(".sst")) continue;
    const TableFacts* table = facts.emplace_back(FactsOf(entry.name));
    files.push_back({.path = PathOf(entry.name), .bytes = entry.bytes});
    if (table != nullptr && table->family == kRows) files.back().head_bytes = 0;
  }
  HF_CHECK(facts.size() == files.size());
  TableReadAhead ahead(files);
  for (size_t i = 0; i < files.size(); ++i) {
    ahead.MoveTo(i);
    const TableFacts* table = facts[i];
    const bool has_rows = table != nullptr && table->family == kRows;
    bool is_data_read = has_rows && HasOnlyLiveSpaces(*table);
    if (table != nullptr && !table->family && audit.expects_strings()) {
      HF_TRY_STATUS(audit.Scan(files[i].path));
      is_data_read = true;
    }
    if (!is_data_read || !HasSoundLayout(*table))
      HF_TRY_STATUS(database_.VerifyTable(files[i].path));
    HF_TRY_STATUS(on_table(has_rows ? 0 : files[i].bytes));
  }
  return {};
}

// The listed checksum covers the unique ID at the end of a table.
void CheckpointTables::CompareWith(const CheckpointMetadata& earlier) {
  HF_CHECK(!is_compared_);
  HF_DCHECK(std::ranges::is_sorted(earlier.files, {}, &CheckpointFileEntry::name));
  is_compared_ = true;
  for (const TableFacts& table : tables_) {
    const CheckpointFileEntry* now = ListedFile(metadata_, table.name);
    const CheckpointFileEntry* before = ListedFile(earlier, table.name);
    const bool is_unchanged = now != nullptr && before != nullptr && *now == *before;
    if (!table.family && is_unchanged) unchanged_pieces_.push_back(LeadingNumbersOf(table));
    if (table.family == kChunks)
      (is_unchanged ? unchanged_chunks_ : changed_chunks_).push_back(LeadingNumbersOf(table));
  }
  for (IdRanges* ranges : {&unchanged_pieces_, &unchanged_chunks_, &changed_chunks_})
    MergeIdRanges(*ranges);
}

bool CheckpointTables::IsPieceUnchanged(uint64_t number) const {
  return IsInIdRanges(unchanged_pieces_, number);
}

bool CheckpointTables::AreChunksUnchanged(uint64_t value_id) const {
  if (!is_compared_) return false;
  if (database_.piece_family->tables().TableOfString(value_id) != nullptr)
    return IsPieceUnchanged(value_id);
  return IsInIdRanges(unchanged_chunks_, value_id) && !IsInIdRanges(changed_chunks_, value_id);
}

}  // namespace holdfast::snapshot
