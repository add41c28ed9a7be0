#include "snapshot/repair/table_repairs.h"

#include <fmt/core.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/compaction/merge_mode.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/env/tier_files.h"
#include "snapshot/env/timer_thread.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/live_tier_types.h"
#include "snapshot/format/opened_database.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/pieces/rocks_pieces.h"
#include "snapshot/repair/table_losses.h"
#include "snapshot/repair/table_source.h"
#include "snapshot/rocks/known_references.h"
#include "snapshot/sstable/spare_filters.h"
#include "snapshot/sstable/table_pauses.h"
#include "snapshot/sstable/table_switch.h"

namespace holdfast::snapshot {
namespace {

rocksdb::ColumnFamilyHandle* HandleOfTable(const TableRepairs::Tier& tier,
                                           const TableFacts& table) {
  return table.family ? tier.rocks.family(*table.family) : tier.piece_family->handle();
}

// An open reader has the table's properties in memory. The result is empty if none does.
TablePropertyMap PropertiesInMemory(const TableRepairs::Tier& tier, const TableFacts& table) {
  const rocksdb::Range range(table.smallest_key, table.smallest_key);
  rocksdb::TablePropertiesCollection found;
  tier.rocks.db->GetPropertiesOfTablesInRange(HandleOfTable(tier, table), &range, 1, &found)
      .PermitUncheckedError();
  TablePropertyMap map;
  for (const auto& [path, properties] : found) {
    if (!path.ends_with('/' + table.name)) continue;
    map.insert(properties->user_collected_properties.begin(),
               properties->user_collected_properties.end());
    map[kCompressionProperty] = properties->compression_name;
    map.SetNumber(kDataBytesProperty, properties->data_size);
    map.SetNumber(kEntriesProperty, properties->num_entries);
    map.SetNumber(kRangeDeletionsProperty, properties->num_range_deletions);
    map.SetNumber(kIndexBytesProperty, properties->index_size);
    map.SetNumber(kPlainIndexKeysProperty, properties->index_key_is_user_key);
  }
  return map;
}

// The reader of a piece table may read its index whenever it needs it. That is one uncompressed
// block after the data, so the reader's properties tell its place even if the footer is lost.
void LocateIndexOfPieces(const TablePropertyMap& in_memory, TableLayout& layout) {
  const uint64_t stored_bytes = in_memory.Number(kIndexBytesProperty).value_or(0);
  if (layout.index || !layout.lost_index_blocks.empty() || stored_bytes <= kBlockTrailerBytes)
    return;
  const BlockPlace place{*in_memory.Number(kDataBytesProperty), stored_bytes - kBlockTrailerBytes};
  layout.lost_index_blocks.push_back({place, {}, std::nullopt});
}

// Without `paranoid_checks`, RocksDB reads its manifest even if it can open no table.
Result<std::vector<TableFacts>> ListClosedTables(const TableRepairs::Tier& tier) {
  rocksdb::DBOptions options;
  options.env = tier.rocks.env.get();
  options.info_log = LogOfNothing();
  options.paranoid_checks = false;
  options.skip_stats_update_on_db_open = true;
  options.max_file_opening_threads = 1;
  const std::string doing = fmt::format("listing the tables in {}", tier.rocks.directory);
  std::vector<std::string> names;
  HF_TRY_STATUS(
      FromRocks(rocksdb::DB::ListColumnFamilies(options, tier.rocks.directory, &names), doing));
  std::vector<rocksdb::ColumnFamilyDescriptor> families = tier.descriptors();
  std::erase_if(families, [&](const auto& family) {
    return std::ranges::find(names, family.name) == names.end();
  });
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase opened = nullptr;
  TimerThread timer;
  const rocksdb::Status status = timer.Open([&] {
    return rocksdb::DB::OpenForReadOnly(options, tier.rocks.directory, families, &handles, &opened);
  });
  HF_TRY_STATUS(FromRocks(status, doing));
  const std::unique_ptr<rocksdb::DB> listed = TakeDatabase(opened);
  for (rocksdb::ColumnFamilyHandle* handle : handles) listed->DestroyColumnFamilyHandle(handle);
  return ListTables(*listed);
}

// RocksDB trusts a footer, which has no checksum.
bool AllFootersAreIntact(const TableSwitch& files) {
  std::vector<std::string> names;
  if (!files.disk().GetChildren(files.PathOf(""), {}, &names, nullptr).ok()) return true;
  return std::ranges::all_of(names, [&](const std::string& name) {
    if (!name.ends_with(".sst")) return true;
    const auto bytes = TableBytes::Open(files.disk(), files.PathOf(name));
    return HasTableFooter(*bytes, bytes->size());
  });
}

}  // namespace

TableRepairs::TableRepairs(Tier tier, const LiveTierOptions& options,
                           const std::shared_ptr<rocksdb::FileSystem>& disk)
    : tier_(std::move(tier)),
      checkpoint_(options.checkpoint),
      patience_(options.probe_patience),
      files_(std::make_shared<TableSwitch>(disk, options.directory)),
      pauses_(std::make_shared<TablePauses>()),
      spare_filters_(std::make_shared<SpareFilters>(files_)) {}

TableRepairs::~TableRepairs() {
  if (prepared_) RemoveCopy(prepared_->repair.name);
}

std::shared_ptr<rocksdb::FileSystem> TableRepairs::FileSystemForRocks() const {
  return TablePauses::Enforce(pauses_, files_);
}

std::shared_ptr<rocksdb::EventListener> TableRepairs::Listener() const { return pauses_; }

std::shared_ptr<rocksdb::EventListener> TableRepairs::SpareFilterListener() const {
  return spare_filters_;
}

void TableRepairs::LoadSpareFilters() {
  if (!checkpoint_.empty()) spare_filters_->Load(checkpoint_, ListTables(*tier_.rocks.db));
}

void TableRepairs::SaveSpareFilters(const std::string& checkpoint) const {
  spare_filters_->Save(*tier_.rocks.env, checkpoint, ListTables(*tier_.rocks.db));
}

void TableRepairs::Suspect(const Error& error) { tier_.rocks.errors->Suspect(error); }

// A table leaves the set only while `is_busy_` is set, and returns to it before that is cleared.
bool TableRepairs::HasSuspects() const {
  return tier_.rocks.errors->HasSuspects() || is_busy_.load() || tier_.rocks.errors->HasSuspects();
}

bool TableRepairs::ForgetDamage() {
  if (HasSuspects() || !tier_.rocks.errors->ForgetDamage()) return false;
  tier_.merge_mode.MergeAsUsual();
  return true;
}

std::string TableRepairs::CopyPath(const std::string& name) const {
  return files_->PathOf(name + ".repaired");
}

void TableRepairs::RemoveCopy(const std::string& name) {
  files_->disk().DeleteFile(CopyPath(name), {}, nullptr).PermitUncheckedError();
}

Result<std::optional<TableRepair>> TableRepairs::Prepare() {
  // A repair that Install has begun must be finished, because the file may be replaced already.
  if (prepared_ && prepared_->is_set_aside) return prepared_->repair;
  is_busy_.store(true);
  if (prepared_) {
    tier_.rocks.errors->SuspectTable(prepared_->repair.name, /*checks_disk=*/true);
    RemoveCopy(std::exchange(prepared_, std::nullopt)->repair.name);
  }
  Status completed;
  if (!from_opening_.empty()) {
    completed = Complete(from_opening_.front());
    if (completed) return from_opening_.front().repair;
    tier_.rocks.errors->Note(completed.error());
  }
  Result<std::optional<TableRepair>> next = PrepareNext();
  is_busy_.store(prepared_ || !from_opening_.empty());
  if (next && !*next) HF_TRY_STATUS(completed);
  return next;
}

// A table that cannot be repaired now does not hold up the others.
Result<std::optional<TableRepair>> TableRepairs::PrepareNext() {
  HF_CHECK(is_busy_.load() && !prepared_);
  BackgroundErrors& errors = *tier_.rocks.errors;
  if (!errors.HasSuspects()) return std::nullopt;
  std::map<std::string, bool> suspects = errors.TakeSuspects();
  const bool all = suspects.erase(BackgroundErrors::kAllTables) != 0;
  Status failure;
  for (const TableFacts& table : ListTables(*tier_.rocks.db)) {
    const auto found = suspects.find(table.name);
    if (!all && found == suspects.end()) continue;
    const bool checks_disk = found != suspects.end() && found->second;
    if (cancelled_.load()) failure = MakeError(ErrorCode::kUnavailable, "the cold tier is closing");
    if (!prepared_ && !cancelled_.load()) {
      Outcome outcome = Examine(table, checks_disk);
      if (outcome) {
        waiting_.erase(table.name);
        prepared_ = *std::move(outcome);
        continue;
      }
      if (failure) failure = std::unexpected(outcome.error());
      errors.Note(outcome.error());
    }
    errors.SuspectTable(table.name, checks_disk);
  }
  if (prepared_) return prepared_->repair;
  HF_TRY_STATUS(failure);
  waiting_.clear();
  return std::nullopt;
}

TableRepairs::Outcome TableRepairs::Examine(const TableFacts& table, bool checks_disk) {
  if (waiting_[table.name].needs_room) HF_TRY_STATUS(CheckRoom(table));
  files_->Watch(table.name);
  TablePropertyMap known;
  if (files_->OpenFileOf(table.name) != nullptr) known = PropertiesInMemory(tier_, table);
  TableSource source =
      HF_TRY(FindTableSource(*files_, table, checks_disk, known.Number(kDataBytesProperty)));
  if (source.damage.empty()) return std::nullopt;
  // A table that RocksDB has removed meanwhile is missing, but not damaged.
  const std::vector<TableFacts> live = ListTables(*tier_.rocks.db);
  if (std::ranges::find(live, table.name, &TableFacts::name) == live.end()) return std::nullopt;
  HF_TRY_STATUS(WaitForBadSectors(table, source));
  HF_TRY_STATUS(CheckRoom(table));
  // The reader's count of entries is from before the earlier repairs.
  if (const auto found = repairs_since_opening_.find(table.name);
      found != repairs_since_opening_.end() && !known.empty()) {
    known.erase(kEntriesProperty);
    known.SetNumber(kRepairsProperty, known.Number(kRepairsProperty).value_or(0) +
                                          static_cast<uint64_t>(found->second));
  }
  if (!table.family) LocateIndexOfPieces(known, source.survey.layout);
  if (source.survey.layout.properties.empty()) source.survey.layout.properties = std::move(known);
  LearnGaps(table, source.survey);
  Prepared prepared = HF_TRY(WriteCopy(table, source));
  const Status completed = Complete(prepared);
  if (completed) return prepared;
  RemoveCopy(table.name);
  return std::unexpected(completed.error());
}

// While the disk is full, the table is neither read nor written again.
Status TableRepairs::CheckRoom(const TableFacts& table) {
  uint64_t room = 0;
  const bool lacks_room =
      tier_.rocks.env->GetFreeSpace(tier_.rocks.directory, &room).ok() && room < table.bytes;
  waiting_[table.name].needs_room = lacks_room;
  if (!lacks_room) return {};
  return MakeError(ErrorCode::kNoSpace,
                   fmt::format("the repair of {} needs {} bytes of free disk space",
                               files_->PathOf(table.name), table.bytes));
}

Status TableRepairs::WaitForBadSectors(const TableFacts& table, const TableSource& source) {
  auto& since = waiting_[table.name].unreadable_since;
  if (source.survey.damage.empty() || !source.bytes->has_bad_sectors()) return {};
  const auto now = std::chrono::steady_clock::now();
  if (since && now - *since >= patience_) return {};
  if (!since) since = now;
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("parts of {} cannot be read, and will be tried again",
                               files_->PathOf(table.name)));
}

// An open reader goes on asking for the lost blocks, so the copy needs empty ones in their places.
void TableRepairs::LearnGaps(const TableFacts& table, TableSurvey& survey) {
  for (TableGap& gap : survey.gaps) {
    if (!gap.blocks.empty()) continue;
    gap.blocks = files_->LearnBlocks(table.name, gap, [&](rocksdb::ReadOptions options) {
      options.ignore_range_deletions = true;
      options.max_skippable_internal_keys = 1;
      const std::unique_ptr<rocksdb::Iterator> entry(
          tier_.rocks.db->NewIterator(options, HandleOfTable(tier_, table)));
      entry->Seek(gap.span.first);
    });
  }
}

Result<TableRepairs::Prepared> TableRepairs::WriteCopy(const TableFacts& table,
                                                       TableSource& source) {
  HF_CHECK(!source.damage.empty());
  TableCopyPlan plan = HF_TRY(PlanTableCopy(*source.bytes, table, source.survey));
  Prepared prepared;
  TableRepair& repair = prepared.repair;
  repair.name = table.name;
  repair.family = table.family;
  repair.reason = fmt::format("{} is damaged: {}", files_->PathOf(table.name), source.damage);
  repair.lost_entries = plan.lost_entries;
  if (plan.lost_entries != 0U) {
    HF_CHECK(!source.survey.gaps.empty());
    repair.spans = SpansOfGaps(source.survey.gaps);
    repair.spans_may_have_intact_keys = !source.survey.layout.index;
    // The spare filter accepts the keys that an earlier repair has lost. With an intact index they
    // could be counted in the place of the keys that are lost now.
    const bool may_use_spare = repair.spans_may_have_intact_keys ||
                               !source.survey.layout.properties.contains(kRepairsProperty);
    if (table.family == kRows)
      DescribeLostRows(source, may_use_spare ? spare_filters_->Find(table) : std::string(), repair);
    if (plan.lost_values) repair.value_ids = *plan.lost_values;
    prepared.lacks_value_ids = table.family ? table.family == kChunks : !plan.lost_values;
  }
  Status written = WriteTableCopy(*source.bytes, table, plan, files_->disk(), CopyPath(table.name));
  if (written && !source.survey.damage.empty() && !source.bytes->SectorsAreStillBad()) {
    written = MakeError(ErrorCode::kUnavailable,
                        fmt::format("{} can be read again", files_->PathOf(table.name)));
  }
  if (!written) {
    RemoveCopy(table.name);
    return std::unexpected(std::move(written).error());
  }
  prepared.redirection = std::move(plan.redirection);
  return prepared;
}

Result<std::vector<std::string>> TableRepairs::NewerKeys(const TableRepair& repair) {
  if (repair.family != kRows || repair.spans.empty()) return {};
  HF_TRY_STATUS(FromRocks(tier_.rocks.db->DisableFileDeletions(), "keeping the newer tables"));
  const std::vector<TableFacts> tables = ListTables(*tier_.rocks.db);
  const auto table = std::ranges::find(tables, repair.name, &TableFacts::name);
  Result<std::vector<std::string>> keys;
  if (table != tables.end()) {
    keys = FindNewerKeys(*files_, tables, *table, repair);
  } else if (!from_opening_.empty() && from_opening_.front().repair.name == repair.name) {
    keys = from_opening_.front().newer_keys;
  }
  tier_.rocks.ResumeFileDeletions();
  return keys;
}

// These steps need the open database.
Status TableRepairs::Complete(Prepared& prepared) {
  HF_CHECK(tier_.rocks.db != nullptr);
  TableRepair& repair = prepared.repair;
  if (prepared.lacks_value_ids) repair.value_ids = HF_TRY(FindValuesInSpans(tier_.rocks, repair));
  prepared.lacks_value_ids = false;
  if (repair.family != kReferences || repair.spans.empty()) return {};
  tier_.known_references.Clear();
  if (repair.spans.front().first > PieceCounterKey()) return {};
  // RocksDB 9 may have to read a damaged table for this. RestoreHints stores the counter again.
  Status stored = tier_.store_piece_counter();
  const bool has_met_damage = !stored && stored.error().code != ErrorCode::kNoSpace &&
                              !TablesNamedIn(stored.error().message).empty();
  return has_met_damage ? Status() : stored;
}

Status TableRepairs::Install(const TableRepair& repair, const std::string& aside_directory) {
  const std::string& name = repair.name;
  if (prepared_ && prepared_->repair.name == name) {
    if (!prepared_->is_set_aside)
      HF_TRY_STATUS(SetAside(files_->PathOf(name), name, aside_directory));
    HF_CHECK(is_busy_.load() && prepared_->repair.family == repair.family);
    prepared_->is_set_aside = true;
    // The cleaner must expect missing pieces before it can read the copy.
    if (!repair.family) tier_.piece_family->NoteRepaired(name);
    HF_TRY_STATUS(files_->Replace(name, CopyPath(name), prepared_->redirection));
    prepared_.reset();
    ++repairs_since_opening_[name];
    pauses_->End(name);
  } else if (!from_opening_.empty() && from_opening_.front().repair.name == name) {
    HF_TRY_STATUS(SetAside(fmt::format("{}/{}", checkpoint_, name), name, aside_directory));
    from_opening_.pop_front();
  } else {
    return MakeError(ErrorCode::kInvalidArgument, fmt::format("no repair of {} is prepared", name));
  }
  is_busy_.store(prepared_ || !from_opening_.empty());
  return {};
}

// A file that can be neither linked nor copied is given up, so that the repair can go on.
Status TableRepairs::SetAside(const std::string& path, const std::string& name,
                              const std::string& directory) {
  rocksdb::Env& env = *tier_.rocks.env;
  if (directory.empty() || !env.FileExists(path).ok()) return {};
  rocksdb::Status status = env.CreateDirIfMissing(directory);
  std::string to = fmt::format("{}/{}", directory, name);
  for (int number = 2; env.FileExists(to).ok(); ++number) {
    if (bool same = false; env.AreFilesSame(path, to, &same).ok() && same) return {};
    to = fmt::format("{}/{}.{}", directory, name, number);
  }
  if (status.ok()) status = env.LinkFile(path, to);
  return status.IsNoSpace() ? FromRocks(status, fmt::format("setting {} aside", path)) : Status();
}

Status TableRepairs::RepairBeforeOpening(bool has_failed) {
  HF_CHECK(tier_.rocks.db == nullptr && from_opening_.empty());
  if (checkpoint_.empty() || (!has_failed && AllFootersAreIntact(*files_))) return {};
  files_->SetRefusesTables(true);
  const Result<std::vector<TableFacts>> tables = ListClosedTables(tier_);
  files_->SetRefusesTables(false);
  if (!tables) return std::unexpected(tables.error());
  spare_filters_->Load(checkpoint_, *tables);
  for (const TableFacts& table : *tables) {
    const auto bytes = TableBytes::Open(files_->disk(), files_->PathOf(table.name));
    const bool is_intact = ReadTableLayout(*bytes, table).damage.empty();
    HF_TRY_STATUS(bytes->failure());
    if (!is_intact) HF_TRY_STATUS(RepairClosedTable(table, *tables));
  }
  waiting_.clear();
  is_busy_.store(!from_opening_.empty());
  return {};
}

Status TableRepairs::RepairClosedTable(const TableFacts& table, std::span<const TableFacts> all) {
  constexpr int kAttemptsWithinPatience = 10;
  TableSource source = HF_TRY(FindTableSource(*files_, table, false, std::nullopt));
  while (!WaitForBadSectors(table, source)) {
    std::this_thread::sleep_for(patience_ / kAttemptsWithinPatience);
    source = HF_TRY(FindTableSource(*files_, table, false, std::nullopt));
  }
  if (source.damage.empty()) return {};
  Prepared prepared = HF_TRY(WriteCopy(table, source));
  if (table.family == kRows)
    prepared.newer_keys = HF_TRY(FindNewerKeys(*files_, all, table, prepared.repair));
  files_->Watch(table.name);
  HF_TRY_STATUS(files_->Replace(table.name, CopyPath(table.name), {}));
  from_opening_.push_back(std::move(prepared));
  return {};
}

bool TableRepairs::LostBeforeOpening(Family family) const {
  return std::ranges::any_of(from_opening_, [&](const Prepared& prepared) {
    return prepared.repair.family == family && !prepared.repair.spans.empty();
  });
}

}  // namespace holdfast::snapshot
