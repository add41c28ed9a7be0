// Reads a checkpoint where it lies, and changes nothing there. It gives all rows in key order or
// some of them, for aof-check, backups, exports and tests. To serve from a checkpoint, open a
// LiveTier with it.
//
// One thread owns and uses it. Besides what RocksDB keeps for each table, it needs a few megabytes,
// whatever the size of the checkpoint. The errors kCorruption and kUnsupported name the checkpoint,
// and the table or the key. It also fails with kIoError.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/check/checkpoint_source.h"
#include "aof/check/key_selection.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/selection_plan.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {

// A key with its value in the stored form. It is valid only during the call that receives it.
struct StoredKey {
  std::string_view name;
  const ColdHeader& header;
  // The bytes of a short string, or the one run of a small collection. Otherwise it is empty.
  std::string_view value = {};
  // It is null unless the value is large. Each call reads the value again, and passes the pieces of
  // a string or the pages of a collection to its argument, in order, until that fails.
  std::function<Status(const std::function<Status(std::string_view)>&)> parts = {};
  // A large value of a type that has a codec is here instead. Its pages are cold.
  const memtable::Collection* paged = nullptr;
};

class CheckpointReader final : public aof::CheckpointSource {
 public:
  // The tables are checked only when they are read.
  static Result<std::unique_ptr<CheckpointReader>> Open(FileSystem& files, const std::string& path);
  ~CheckpointReader() override;
  CheckpointReader(const CheckpointReader&) = delete;
  CheckpointReader& operator=(const CheckpointReader&) = delete;

  uint64_t id() const override { return metadata_.id; }
  const aof::HashKey& hash_key() const override { return metadata_.hash_key; }
  uint64_t cut_frame() const override { return metadata_.cut_frame; }
  UnixMs cut_ms() const override { return metadata_.cut_ms; }
  uint64_t keys() const override;
  Result<std::optional<uint64_t>> HotKeys() const override;
  bool has_damaged_keys() const override { return HasDamagedKeys(metadata_); }
  uint32_t highest_database() const override;
  bool OpensInServer() override { return OpenRows().has_value(); }
  bool damage_is_restorable() const override { return damage_is_restorable_; }
  Status CheckCopies() const override;
  Status CheckTableEnds() override;
  Status Read(aof::CheckpointVisitor& visitor, const Progress& progress) override;
  Status VerifyOwnTables(const std::string& verified_path, const Progress& progress) override;

  const CheckpointMetadata& metadata() const { return metadata_; }
  // Read and ReadStored refuse a checkpoint that has damaged keys. After this they leave them out.
  void SkipDamagedKeys() { skips_damaged_keys_ = true; }
  // Names an earlier checkpoint of the same store that was verified. For a visitor that needs no
  // values, Read then checks only the blocks of the values that lie in the tables of both.
  void CompareWith(CheckpointMetadata earlier) { earlier_ = std::move(earlier); }
  // Gives the keys of one of the metadata's databases. Unlike Read, it verifies only what it reads.
  using TakeStored = std::function<Status(const StoredKey& key)>;
  Status ReadStored(const CheckpointDatabase& database, const TakeStored& take);

  // These are the metadata's shards from `first` to before `end`.
  struct ShardRange {
    uint32_t first = 0;
    uint32_t end = 0;
  };
  // Gives the keys of these shards as Read does, but verifies only what it reads.
  Status ReadShards(const CheckpointDatabase& database, ShardRange shards,
                    aof::CheckpointVisitor& visitor);
  // Gives the selected keys of the included slots. It reads and verifies only the rows that may
  // match, and the values of those that do.
  Status ReadSelected(const aof::KeySelection& selection,
                      const std::function<bool(size_t)>& includes_slot,
                      aof::CheckpointVisitor& visitor, const Progress& progress);

 private:
  struct Rows;
  struct Walk;
  class Meter;
  CheckpointReader(FileSystem& files, std::string path, CheckpointMetadata metadata);

  Status OpenRows();
  Status ReadAllRows(aof::CheckpointVisitor& visitor, Walk walk);
  Status ReadRange(const CheckpointDatabase& database, OrderSpan range, const Walk& walk);
  Status LookUp(const CheckpointDatabase& database, std::span<const std::string> names,
                const Walk& walk);
  Status TakeRow(const CheckpointDatabase& database, const ColdKey& key, const ColdRow& row,
                 bool reads_value, const Walk& walk);
  Status CheckRow(const ColdKey& key, const ColdRow& row) const;
  Status ReadParts(const ColdRow& row, const std::function<Status(std::string_view)>& take);
  Status ReadRow(const CheckpointDatabase& database, const ColdKey& key, const ColdRow& row,
                 bool reads_value, aof::CheckpointVisitor& visitor);
  Status ReadCollection(const ColdKey& key, const ColdRow& row, aof::CheckpointVisitor& visitor);
  Status CheckCounts(const CheckpointDatabase& database, OrderSpan range,
                     const std::vector<CheckpointCounts>& found) const;
  std::unexpected<Error> WrongKey(const CheckpointDatabase& database, const ColdKey& key,
                                  Error error) const;
  std::unexpected<Error> Wrong(Error error) const;

  FileSystem& files_;
  const std::string path_;
  const CheckpointMetadata metadata_;
  uint64_t table_bytes_ = 0;
  std::optional<CheckpointMetadata> earlier_;
  bool skips_damaged_keys_ = false;
  bool damage_is_restorable_ = false;
  std::unique_ptr<Rows> rows_;
};

// All of the data set, for nobody to see: the first thing that is wrong.
Status VerifyDataSet(FileSystem& files, const std::string& path,
                     const aof::CheckpointSource::Progress& progress);
// The same, and the hot list and both copies of the dictionaries. It accepts the damaged keys that
// the checkpoint lists. CheckpointReader::CompareWith describes `earlier`.
Status VerifyCheckpoint(FileSystem& files, const std::string& path,
                        const aof::CheckpointSource::Progress& progress,
                        const CheckpointMetadata* earlier = nullptr);

// What the log's checker opens checkpoints with. They skip their damaged keys.
aof::CheckpointOpener Checkpoints();

}  // namespace holdfast::snapshot
