// Replaces a damaged table of the live tier with a copy that has all of its intact entries, and
// says what the copy lacks. The caller has to record that before it installs the copy, because a
// lost entry no longer causes an error afterwards: its key looks absent, or shows an older entry.
//
// The tier's database owns it. One thread at a time calls Prepare, NewerKeys and Install. Prepare
// may take the ingestion lock. Errors are those of LiveTier. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/sstable/table_copy.h"
#include "snapshot/sstable/table_survey.h"

namespace holdfast::snapshot {

class KnownReferences;
class MergeMode;
class PieceFamily;
class SpareFilters;
class TablePauses;
class TableSwitch;
struct LiveTierOptions;
struct RocksHandles;
struct TableSource;

struct TableRepair {
  std::string name;              // An example is "000123.sst".
  std::optional<Family> family;  // It is empty for a table of pieces.
  std::string reason;            // This is one line for the log.
  // They ascend, and there are none if no entry is lost. If the table has references, the caller
  // must restore them from the rows before the sweep runs, or it frees the values that they named.
  std::vector<LostSpan> spans;
  // It counts the entries in all spans, deletions included. It is empty if that is unknown.
  std::optional<uint64_t> lost_entries;
  // The table's index is lost, so a span may end at a key that is intact.
  bool spans_may_have_intact_keys = false;

  // These two are only for rows. The keys ascend, lie in the spans and pass the filter.
  std::string filter;  // It is for FilterMayHave. If it is empty, every key passes.
  std::vector<std::string> guessed_keys;  // They are from damaged bytes. The caller verifies them.

  // This is only for chunks and pieces, and ascends. These values may have lost something, but some
  // are intact or no longer exist. If a table of pieces has lost its summary too, all are listed.
  std::vector<uint64_t> value_ids;
};

class TableRepairs {
 public:
  // The parts of the tier that a repair uses. They outlive the calls of this class.
  struct Tier {
    RocksHandles& rocks;
    MergeMode& merge_mode;
    KnownReferences& known_references;
    // It is set only after the constructor, because its options need FileSystemForRocks.
    const std::unique_ptr<PieceFamily>& piece_family;
    // Returns the column families with which RocksDB is opened.
    std::function<std::vector<rocksdb::ColumnFamilyDescriptor>()> descriptors;
    std::function<Status()> store_piece_counter;  // It takes the ingestion lock.
  };

  TableRepairs(Tier tier, const LiveTierOptions& options,
               const std::shared_ptr<rocksdb::FileSystem>& disk);
  ~TableRepairs();
  TableRepairs(const TableRepairs&) = delete;
  TableRepairs& operator=(const TableRepairs&) = delete;

  // Any thread may call these four, and they do not wait. The message names the table. If it names
  // none, all tables become suspects. BackgroundErrors::Note reports its errors by itself.
  void Suspect(const Error& error);
  bool HasSuspects() const;
  // If no suspect is left, this clears BackgroundErrors::Damage, ends MergeLittle and returns true.
  bool ForgetDamage();
  // From now on, Prepare fails before it reads another table.
  void Cancel() { cancelled_.store(true); }

  // Reads the suspects whole. For the first that is really damaged, it writes a repaired copy and
  // describes it. Nothing that RocksDB reads has changed yet. The result is empty if no suspect is
  // left. After an error the table stays a suspect, and the caller tries again later. The error is
  // kUnavailable while a read error may still pass, which is for LiveTierOptions::probe_patience.
  Result<std::optional<TableRepair>> Prepare();
  // Between Prepare and Install, this returns the keys that lie in the spans of a repair of rows,
  // pass its filter, and have a row or a deletion in a newer table. They ascend.
  Result<std::vector<std::string>> NewerKeys(const TableRepair& repair);
  // Puts the copy of the last Prepare in the table's place, for open readers and later checkpoints
  // too. The damaged file is first linked into `aside_directory`, unless that is empty. Checkpoints
  // keep their own links to it. After an error, Install or Prepare may be called again.
  Status Install(const TableRepair& repair, const std::string& aside_directory);

  // The rest is for TierDatabase::Open, checkpoints and the scrub.
  std::shared_ptr<rocksdb::FileSystem> FileSystemForRocks() const;
  std::shared_ptr<rocksdb::EventListener> Listener() const;
  std::shared_ptr<rocksdb::EventListener> SpareFilterListener() const;
  // The first is called once RocksDB is open, and the second once it has linked a checkpoint.
  void LoadSpareFilters();
  void SaveSpareFilters(const std::string& checkpoint) const;
  const TableSwitch& files() const { return *files_; }
  // Before RocksDB opens the tier, this replaces the tables that it could not open. Unless an
  // attempt `has_failed`, it does so only if a footer is damaged. Prepare returns them first.
  Status RepairBeforeOpening(bool has_failed);
  // Returns true if a table of the family has lost entries in that way.
  bool LostBeforeOpening(Family family) const;

 private:
  struct Prepared {
    TableRepair repair;
    TableRedirection redirection;
    // Compactions may merge a table that was repaired before the opening, so these are found then.
    std::vector<std::string> newer_keys;
    bool lacks_value_ids = false;
    bool is_set_aside = false;
  };
  struct Waiting {
    std::optional<std::chrono::steady_clock::time_point> unreadable_since;
    bool needs_room = false;
  };
  using Outcome = Result<std::optional<Prepared>>;

  Result<std::optional<TableRepair>> PrepareNext();
  Outcome Examine(const TableFacts& table, bool checks_disk);
  Status CheckRoom(const TableFacts& table);
  Status WaitForBadSectors(const TableFacts& table, const TableSource& source);
  void LearnGaps(const TableFacts& table, TableSurvey& survey);
  Result<Prepared> WriteCopy(const TableFacts& table, TableSource& source);
  Status Complete(Prepared& prepared);
  Status RepairClosedTable(const TableFacts& table, std::span<const TableFacts> all);
  Status SetAside(const std::string& path, const std::string& name, const std::string& directory);
  std::string CopyPath(const std::string& name) const;
  void RemoveCopy(const std::string& name);

  const Tier tier_;
  const std::string checkpoint_;
  const std::chrono::milliseconds patience_;
  const std::shared_ptr<TableSwitch> files_;
  const std::shared_ptr<TablePauses> pauses_;
  const std::shared_ptr<SpareFilters> spare_filters_;
  std::deque<Prepared> from_opening_;
  std::optional<Prepared> prepared_;
  std::map<std::string, Waiting> waiting_;
  std::map<std::string, int> repairs_since_opening_;
  // It is set while a suspect is being examined, or a repair waits to be installed.
  std::atomic<bool> is_busy_{false};
  std::atomic<bool> cancelled_{false};
};

}  // namespace holdfast::snapshot
