// The options of the live tier, and the values that its callers pass and receive. LiveTier
// (snapshot/rocks/live_tier.h) describes the calls.
//
// These are plain values for any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/memory.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/stored_value.h"
#include "snapshot/format/cold_key.h"
#include "snapshot/format/cold_row.h"

namespace rocksdb {
class FileSystem;
}  // namespace rocksdb

namespace holdfast::snapshot {

// The number of probes with this tag that got the same answer.
struct ProbeAnswers {
  SpaceId space = 0;
  uint32_t tag = 0;
  bool existed = false;  // The key had a row before the write.
  bool expires = false;  // That row had an expiry.
  uint32_t count = 0;
};

struct LiveTierOptions {
  // The tier owns this directory, and removes the files that it finds there. Its parent exists.
  std::string directory;
  std::string checkpoint;  // The tier starts from it. Without one, the tier starts empty.
  // This allows three compactions, so that a long one does not hold up the short ones.
  int background_jobs = 4;
  uint64_t table_bytes = uint64_t{32} << 20;  // Compactions write tables of this size.
  // About so many tables stay open, and others are opened when they are read. -1 keeps all open.
  int open_tables = -1;
  bool zstd = true;  // The last level is compressed with zstd. All others use LZ4.
  std::shared_ptr<rocksdb::FileSystem> disk = nullptr;  // Null means the machine's disk.
  uint64_t memory_limit = 0;  // The store's limit in bytes at the start, or 0 if it has none.
  // A large tier starts as if LiveTier::SetRangeBytes had been called with it.
  uint64_t range_bytes = 0;
  // The tables of rows get name lists once they take so much.
  uint64_t least_listed_bytes = uint64_t{16} << 20;
  // The spill log is flushed after this time without a landing.
  std::chrono::milliseconds spill_idle_time{1000};
  // It is called by Land, by AnswerProbes and by a thread of the tier. It may take shard locks.
  using Probed = std::function<void(std::span<const ProbeAnswers>)>;
  Probed probed = nullptr;
  // Returns a tag for a probe of this position whose own tag was lost with a damaged record.
  std::function<uint32_t(memtable::KeyOrder)> lost_probe_tag = nullptr;
  // If a probe cannot read a row for so long, the row counts as damaged.
  std::chrono::milliseconds probe_patience{20'000};
  // If it is set, tables of the checkpoint that cannot be opened are replaced with repaired copies.
  // The caller must then ask TableRepairs what they have lost, before it reads anything.
  bool repairs_tables = false;
};

// One change of a row. It refers to the caller's bytes.
struct ColdWrite {
  ColdKey key;
  bool erase = false;
  // These two describe a put. If the header has the id of a stored value, the row becomes another
  // name of that value. A payload over kInlineBytes gets a new id if it has none.
  ColdHeader header = {};
  std::string_view payload = {};
  // A large collection takes the place of the payload. Only its parts that have not landed are
  // written, and they are marked as landed afterwards.
  const memtable::CollectionImage* collection = nullptr;
  // A hash has to be found when the first of its fields expires.
  UnixMs first_field_expiry_ms = memtable::kNoExpiry;
  // Memory is freed when it has landed, so writers may be waiting for it.
  bool frees_memory = false;
  // If it is set, the tier reports with this tag whether the key had a row before this write.
  std::optional<uint32_t> probe_tag = std::nullopt;
};

struct ColdValue {
  ColdHeader header;
  std::string payload;            // It is set if the row holds the value.
  BlockRef block = {};            // It is set if the value is a long string.
  memtable::PageTree pages = {};  // It is set for a collection in pieces of version 2.
  std::shared_ptr<memtable::Collection> collection = {};  // It is set for a paged row.
};

// For a paged collection, both kRow and kValue read only the roots.
enum class ReadDepth {
  kHeader,
  kRow,    // It reads the value unless that is long. See LiveTier::ReadLong.
  kValue,  // It reads the value wherever that is stored.
};

// A scan calls these for each row. TakeColdRow returns false to end the scan.
using TakeColdHeader = std::function<void(const ColdKey& key, const ColdHeader& header)>;
using TakeColdRow = std::function<bool(const ColdKey& key, const ColdRow& row)>;

struct SpillLogFigures {
  uint64_t rows = 0;
  uint64_t disk_bytes = 0;
  uint64_t memory_bytes = 0;
  uint64_t flushes = 0;
  uint64_t failed_flushes = 0;
};

struct LiveTierFigures {
  SpillLogFigures spill_log;  // The next two include its bytes.
  uint64_t memory_bytes = 0;  // It covers filters, indexes and memtables.
  uint64_t disk_bytes = 0;
  uint64_t name_list_bytes = 0;     // They are a part of `disk_bytes`.
  uint64_t newest_files = 0;        // They are not compacted yet, so a read may search each.
  uint64_t compacted_bytes = 0;     // Compactions have written so much in total.
  uint64_t filter_passes = 0;       // A filter let so many lookups through.
  uint64_t filter_true_passes = 0;  // So many of those found their key.
  uint64_t filter_stops = 0;        // So many lookups ended at a filter.
  uint64_t pieces_read = 0;
  uint64_t piece_bytes_read = 0;
  uint64_t piece_bytes_landed = 0;
  uint64_t faults = 0;  // See memtable/tree/page_tree.h.
};

// The sizes of the tables that the tier uses, of their name lists, and of the spill log.
struct LiveTierLayout {
  uint64_t bytes = 0;
  uint64_t unmerged_bytes = 0;    // This part has not reached the bottom level.
  uint64_t hint_bytes = 0;        // This part holds expiry hints.
  uint64_t piece_bytes = 0;       // This part lies in piece tables.
  uint64_t dead_piece_bytes = 0;  // The sweeps have found so much of `piece_bytes` to be dead.
  uint64_t long_value_bytes = 0;  // This part of `bytes` lies in `chunks`.
  uint64_t erased_long_value_bytes = 0;  // About so much of those is dead.
  uint64_t spill_bytes = 0;
  uint64_t name_list_bytes = 0;
  uint64_t row_bytes = 0;      // This is the size of the tables of rows, with their name lists.
  uint64_t raw_row_bytes = 0;  // Their keys and values have this size outside of a table.
  uint64_t bottom_rows = 0;    // The bottom level has no more than one row for each key.
  uint64_t newest_bytes = 0;   // This is the largest level 0 of any column family.
  uint64_t largest_table_bytes = 0;
  uint64_t compacting_bytes = 0;  // This is the input of all running compactions.
  uint64_t merge_speed = 0;       // The recent merges of ranges have read so many bytes a second.
  // These tables are no part of `bytes`. They have been replaced, but RocksDB has not removed
  // them yet, usually because a reader or another job may use them.
  uint64_t obsolete_bytes = 0;
};

}  // namespace holdfast::snapshot
