#include "snapshot/names/table_names.h"

#include <optional>
#include <string_view>

#include "snapshot/names/name_list.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {

bool AddNamesOfTable(rocksdb::FileSystem& disk, const std::string& path, NameListWriter& writer,
                     const std::function<bool()>& go_on) {
  constexpr uint64_t kReadBytes = uint64_t{256} << 10;
  // Stored on disk by RocksDB, in the byte that follows a key.
  constexpr char kDeletionType = 0;
  constexpr char kValueType = 1;
  const auto bytes = TableBytes::Open(disk, path);
  const TableLayout layout = ReadTableLayout(*bytes, bytes->size());
  if (!layout.index || !layout.damage.empty()) return false;
  bytes->SetReadAhead(kReadBytes);
  bool is_valid = true;
  const auto add = [&](std::string_view key, std::string_view value) {
    const std::string_view place = WithoutKeySuffix(key);
    const char type = place.empty() ? '?' : key[place.size()];
    is_valid = is_valid && (type == kValueType || type == kDeletionType);
    writer.Add(place, type == kValueType ? std::optional(value) : std::nullopt);
  };
  for (const TableIndexEntry& block : *layout.index) {
    if (!bytes->HasInMemory(block.place.end()) && !go_on()) return false;
    const auto contents = UnpackBlock(bytes->Read(block.place.at, block.place.stored_bytes()));
    if (!contents || !ParseBlock(*contents, add) || !is_valid) return false;
  }
  return true;
}

}  // namespace holdfast::snapshot
