// These types hold a table's entry in RocksDB's manifest, and the end of its file: its footer, its
// list of blocks (the metaindex), its properties and its index. Each part may be damaged.
//
// These are plain values and functions for any thread. Parsing trusts no byte. It is private to
// snapshot/.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "snapshot/format/column_families.h"
#include "snapshot/format/damage_record.h"
#include "snapshot/sstable/table_block.h"
#include "snapshot/sstable/table_bytes.h"

namespace rocksdb {
class DB;
}

namespace holdfast::snapshot {

// Stored on disk by RocksDB.
inline constexpr uint64_t kTableFooterBytes = 53;
inline constexpr char kPropertiesBlockName[] = "rocksdb.properties";
inline constexpr char kRangeDeletionsBlockName[] = "rocksdb.range_del";
inline constexpr char kFilterBlockName[] = "fullfilter.rocksdb.BuiltinBloomFilter";
inline constexpr char kDataBytesProperty[] = "rocksdb.data.size";
inline constexpr char kEntriesProperty[] = "rocksdb.num.entries";
inline constexpr char kRangeDeletionsProperty[] = "rocksdb.num.range-deletions";
inline constexpr char kIndexBytesProperty[] = "rocksdb.index.size";
inline constexpr char kFilterBytesProperty[] = "rocksdb.filter.size";
inline constexpr char kCompressionProperty[] = "rocksdb.compression";
inline constexpr char kIndexTypeProperty[] = "rocksdb.block.based.table.index.type";
inline constexpr char kPlainIndexKeysProperty[] = "rocksdb.index.key.is.user.key";

struct TableFacts {
  std::string name;
  std::optional<Family> family;  // It is empty for a table of pieces.
  uint64_t bytes = 0;
  // A range deletion may extend these bounds beyond the first and the last entry.
  std::string smallest_key;
  std::string largest_key;
  uint64_t smallest_sequence = 0;
  uint64_t largest_sequence = 0;
  int level = 0;
};

std::vector<TableFacts> ListTables(rocksdb::DB& database);

class TablePropertyMap : public std::map<std::string, std::string, std::less<>> {
 public:
  std::optional<uint64_t> Number(std::string_view name) const;
  void SetNumber(const std::string& name, uint64_t value);
};

struct TableLayout {
  // An index block that could not be read. It lists the blocks whose last keys are above `after`,
  // and not above `last` if that is set.
  struct LostIndexBlock {
    BlockPlace place;
    std::string after;
    std::optional<std::string> last;
  };

  std::string damage;           // It describes the first damaged part, and is empty if none is.
  bool is_foreign = false;      // The file is another table.
  TablePropertyMap properties;  // It is empty if they are lost.
  // These two are set only if the blocks are intact.
  std::optional<BlockPlace> filter;
  std::optional<BlockPlace> range_deletions;
  // It lists the data blocks in order, and is set only if the whole index is intact.
  std::optional<std::vector<TableIndexEntry>> index;
  BlockPlace index_place;
  std::vector<LostIndexBlock> lost_index_blocks;
  std::optional<uint64_t> data_end;
  uint64_t data_limit = 0;  // No data block ends after it, even if `data_end` is unknown.
};

// `size` is what the file should have.
TableLayout ReadTableLayout(TableBytes& bytes, uint64_t size);
// This also checks that the file has the table's keys.
TableLayout ReadTableLayout(TableBytes& bytes, const TableFacts& table);

bool HasTableFooter(TableBytes& bytes, uint64_t size);
std::string EncodeTableFooter(const BlockPlace& metaindex, const BlockPlace& index);

}  // namespace holdfast::snapshot
