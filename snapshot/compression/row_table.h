// Writes a table of rows, which RocksDB can then ingest. It takes plain rows, and packs them.
//
// One thread uses a writer, and the database outlives it. After an error the caller removes the
// file. Errors are those of LiveTier. It is private to snapshot/.
#pragma once

#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "snapshot/compression/row_packer.h"

namespace holdfast::snapshot {

class RowCompression;
struct RocksHandles;

// A read copies a whole block and verifies its checksum. Smaller blocks need a larger index.
inline constexpr size_t kRowBlockBytes = size_t{2} << 10;

// Returns the options of the column family of rows, given those of the whole database. To write
// tables, RowCompression has to complete them.
rocksdb::Options OptionsForRows(const RocksHandles& rocks, rocksdb::Options options);

class RowTableWriter {
 public:
  RowTableWriter(const RocksHandles& rocks, RowCompression& compression, RowCodec& codec,
                 std::string path);

  Status Open();
  // The places ascend.
  Status Put(std::string_view place, std::string_view row);
  Status Erase(std::string_view place);
  // At least one row was put or erased.
  Status Finish();
  // While writers wait for the table, it may be compressed less.
  void SetHurried(bool hurried) {
    hurried_ = hurried;
    was_hurried_ = was_hurried_ || hurried;
  }

 private:
  Status Checked(const rocksdb::Status& status) const;

  const std::string path_;
  RowCompression& compression_;
  rocksdb::SstFileWriter file_;
  RowPacker packer_;
  bool hurried_ = false;
  bool was_hurried_ = false;
};

}  // namespace holdfast::snapshot
