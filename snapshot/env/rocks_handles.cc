#include "snapshot/env/rocks_handles.h"

#include <fmt/core.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <utility>

#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/landing_files.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

// RocksDB 7 must be told not to end the pauses of other callers too. RocksDB 9 never does.
template <typename Database>
void EnableDeletionsOnce(Database& database) {
  if constexpr (requires { database.EnableFileDeletions(false); }) {
    database.EnableFileDeletions(false).PermitUncheckedError();
  } else {
    database.EnableFileDeletions().PermitUncheckedError();
  }
}

}  // namespace

rocksdb::IngestExternalFileArg FileToIngest(rocksdb::ColumnFamilyHandle* family, std::string path) {
  rocksdb::IngestExternalFileArg file;
  file.column_family = family;
  file.external_files = {std::move(path)};
  file.options.move_files = true;
  // Otherwise the number would be written into a file that checkpoints share.
  file.options.write_global_seqno = false;
  return file;
}

std::string RocksHandles::NewLandingPath() {
  return fmt::format("{}/{}{}", directory, kLandingName, next_file.fetch_add(1));
}

Status RocksHandles::Ingest(const std::vector<rocksdb::IngestExternalFileArg>& files) {
  // RocksDB puts a file as far down as nothing lies in its way, and gives it the sequence number of
  // the level where it ends up. That of an upper level may be lower than those of the rows below it
  // that the file replaces (a file that lands beside a compaction into the level below leaves such
  // a level): they would come back. While there is a snapshot every file gets a number above all
  // others. RocksDB 7 then puts it into level 0. RocksDB 9 still reads tables to find a lower
  // level, and can meet damage there.
  rocksdb::ManagedSnapshot newest(db);
  HF_CHECK(newest.snapshot() != nullptr);
  Status ingested = FromRocks(db->IngestExternalFiles(files), "ingesting files into the cold tier");
  if (!ingested) errors->Note(ingested.error());
  return ingested;
}

void RocksHandles::ResumeFileDeletions() const { EnableDeletionsOnce(*db); }

void RocksHandles::RemoveObsoleteTables() const {
  if (db->DisableFileDeletions().ok()) ResumeFileDeletions();
}

Status RocksHandles::VerifyTable(const std::string& path) const {
  rocksdb::SstFileReader table(options);
  HF_TRY_STATUS(FromRocks(table.Open(path), path));
  // Each read waits for the disk once, and by default it has only a quarter of this size.
  rocksdb::ReadOptions in_large_reads;
  in_large_reads.readahead_size = size_t{1} << 20;
  return FromRocks(table.VerifyChecksum(in_large_reads), path);
}

// Where ranges were deleted, an iterator of RocksDB 7.8 may stop at a table that it could not read,
// or skip it, without reporting an error. So the iterator ignores range deletions wherever no
// reader can meet what they hide. Only rows and chunks have any, and those of rows hide dropped
// spaces.
std::unique_ptr<rocksdb::Iterator> RocksHandles::Iterate(Family which, const rocksdb::Slice* end,
                                                         const rocksdb::Snapshot* moment) const {
  HF_CHECK(which == kChunks || moment == nullptr);
  if (which != kChunks) return IterateAll(which, end);
  rocksdb::ReadOptions bounded = read;
  bounded.snapshot = moment;
  bounded.iterate_upper_bound = end;
  return std::unique_ptr<rocksdb::Iterator>(db->NewIterator(bounded, family(which)));
}

std::unique_ptr<rocksdb::Iterator> RocksHandles::IterateAll(Family which, const rocksdb::Slice* end,
                                                            bool only_cached) const {
  rocksdb::ReadOptions all = only_cached ? OnlyCached() : read;
  if (!only_cached && all.readahead_size == 0) all.io_timeout = kTimeoutOfScanningRead;
  all.iterate_upper_bound = end;
  all.ignore_range_deletions = true;
  return std::unique_ptr<rocksdb::Iterator>(db->NewIterator(all, family(which)));
}

Result<std::string> RocksHandles::PlaceOf(Family which, const ColdKey& key,
                                          std::string prefix) const {
  if (!IsCut(key.name)) [[likely]]
    return std::move(prefix) + EncodeColdKey(key);
  std::string whole = prefix + EncodeWholeKey(key);
  rocksdb::PinnableSlice found;
  const rocksdb::Status status = db->Get(read, family(which), ToSlice(whole), &found);
  if (status.IsNotFound()) return prefix + EncodeColdKey(key);
  HF_TRY_STATUS(FromRocks(status, "looking up a long key name"));
  return whole;
}

// The chunks may be missing or unreadable, and only IterateAll can tell which.
std::unexpected<Error> RocksHandles::NotTheValue(const ColdHeader& header,
                                                 std::string_view wanted) const {
  const std::string end = BigEndianKey(header.value_id + 1);
  const rocksdb::Slice bound = ToSlice(end);
  const auto all = IterateAll(kChunks, &bound);
  for (all->Seek(ToSlice(BigEndianKey(header.value_id))); all->Valid();) all->Next();
  if (Status all_read = FromRocks(all->status(), "reading a long cold value"); !all_read)
    return std::unexpected(std::move(all_read).error());
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("the long cold value {} does not match {} that its header describes",
                               header.value_id, wanted));
}

uint64_t RocksHandles::DiskBytes(Family which) const { return catalog->DiskBytes(which); }

uint64_t RocksHandles::BytesBetween(Family which, std::string_view from,
                                    std::string_view end) const {
  HF_CHECK(from < end);
  const rocksdb::Range range(ToSlice(from), ToSlice(end));
  rocksdb::SizeApproximationOptions files;
  files.include_files = true;
  uint64_t bytes = 0;
  // A table that cannot be read is not counted.
  db->GetApproximateSizes(files, family(which), &range, 1, &bytes).PermitUncheckedError();
  return bytes;
}

// RocksDB has this figure as text only.
uint64_t RocksHandles::NewestFiles() const {
  uint64_t most = 0;
  for (const Family which : {kRows, kChunks}) {
    std::string text;
    HF_CHECK(db->GetProperty(family(which), "rocksdb.num-files-at-level0", &text));
    const auto files = ParseNumber<uint64_t>(text);
    HF_CHECK(files.has_value());
    most = std::max(most, *files);
  }
  return most;
}

}  // namespace holdfast::snapshot
