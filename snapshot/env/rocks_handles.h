// The handles of the tier's RocksDB database, and the operations that need nothing else: iterating,
// ingesting files and measuring tables.
//
// It is a part of TierDatabase, which opens and closes the database. Any thread may call it, and
// the members other than the atomic ones do not change once the tier is open. Errors are those of
// LiveTier. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/env/background_errors.h"
#include "snapshot/env/memory_files.h"
#include "snapshot/format/cold_key.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/format/column_families.h"

namespace holdfast::snapshot {

class TableCatalog;

rocksdb::IngestExternalFileArg FileToIngest(rocksdb::ColumnFamilyHandle* family, std::string path);

struct RocksHandles {
  rocksdb::ColumnFamilyHandle* family(Family which) const { return families[which]; }

  // The iterator may show rows of dropped spaces. Its `status` is reliable, except for chunks.
  std::unique_ptr<rocksdb::Iterator> Iterate(Family which, const rocksdb::Slice* end,
                                             const rocksdb::Snapshot* moment = nullptr) const;
  // This iterator also shows the chunks of freed values. Its `status` is always reliable. With
  // `only_cached`, that is TimedOut where the iterator would have to wait for the disk.
  std::unique_ptr<rocksdb::Iterator> IterateAll(Family which, const rocksdb::Slice* end,
                                                bool only_cached = false) const;
  // Returns the place at which the entry for `prefix` and `key` is, or is going to be. Version
  // 0.1.0 did not shorten long names, and the entries that it wrote keep their places.
  Result<std::string> PlaceOf(Family which, const ColdKey& key, std::string prefix = {}) const;
  // Returns the error for a long value whose chunks are not `wanted`.
  std::unexpected<Error> NotTheValue(const ColdHeader& header, std::string_view wanted) const;

  // Returns an unused path for a file that is going to be ingested.
  std::string NewLandingPath();
  // Ingests all of the files or none. Their contents replace all that was ingested before.
  Status Ingest(const std::vector<rocksdb::IngestExternalFileArg>& files);
  // Ends one call of DisableFileDeletions. After the last one, RocksDB removes all obsolete tables.
  void ResumeFileDeletions() const;
  // RocksDB removes them by itself after a job or an iterator has ended, but not after a lookup.
  void RemoveObsoleteTables() const;
  // Reads every block of one table.
  Status VerifyTable(const std::string& path) const;

  uint64_t DiskBytes(Family which) const;
  uint64_t BytesBetween(Family which, std::string_view from, std::string_view end) const;
  // Counts the files of rows and of chunks that are not compacted yet, and returns the larger
  // count.
  uint64_t NewestFiles() const;

  std::string directory;
  rocksdb::ReadOptions read;
  std::shared_ptr<MemoryFiles> notes;
  std::atomic<int64_t> cpu_ns{0};  // The environment's threads add to it, so it outlives them.
  std::unique_ptr<rocksdb::Env> env;
  rocksdb::Options options;
  rocksdb::Options landing;  // These options are for the files that land.
  // They see the entries of each new table of rows. It is null in a database that is only read.
  std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> row_collectors;
  std::shared_ptr<BackgroundErrors> errors;
  std::shared_ptr<TableCatalog> catalog;
  rocksdb::DB* db = nullptr;  // TierDatabase owns it. It is null until the database is open.
  std::array<rocksdb::ColumnFamilyHandle*, kFamilies> families{};
  std::atomic<uint64_t> next_file{1};
};

}  // namespace holdfast::snapshot
