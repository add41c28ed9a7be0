#include "snapshot/repair/table_scrub.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "engine/support/file_name.h"
#include "holdfast/check.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/env/table_files.h"
#include "snapshot/env/tier_files.h"
#include "snapshot/repair/table_repairs.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/sstable/table_layout.h"
#include "snapshot/sstable/table_switch.h"

namespace holdfast::snapshot {
namespace {

// Listing the tables holds RocksDB's mutex.
constexpr std::chrono::seconds kScrubListInterval{15};
// A repair replaces a file without changing the catalog, so the list is renewed now and then.
constexpr std::chrono::minutes kLongestScrubListInterval{10};
constexpr std::chrono::minutes kScrubSaveInterval{10};
constexpr std::chrono::seconds kScrubRetryDelay{30};
constexpr uint64_t kScrubReadBytes = uint64_t{256} << 10;
// A table that cannot be read so many times in a row counts as damaged.
constexpr int kScrubReadAttempts = 3;

}  // namespace

void TableScrub::SetCheckpoints(std::vector<std::string> directories) {
  const MutexLock lock(mutex_);
  if (checkpoints_ != directories) checkpoints_have_changed_ = true;
  checkpoints_ = std::move(directories);
}

std::vector<TableScrub::CheckpointDamage> TableScrub::TakeCheckpointDamage() {
  const MutexLock lock(mutex_);
  return std::exchange(checkpoint_damage_, {});
}

bool TableScrub::NeedsListing(Clock::time_point now) {
  if (!listed_at_ || now - *listed_at_ >= kLongestScrubListInterval) return true;
  if (now - *listed_at_ < kScrubListInterval) return false;
  if (database_.catalog->Version() != listed_version_) return true;
  const MutexLock lock(mutex_);
  return checkpoints_have_changed_;
}

void TableScrub::List(Clock::time_point now) {
  listed_version_ = database_.catalog->Version();
  std::map<std::string, Table> tables;
  table_bytes_ = 0;
  for (const TableFacts& table : ListTables(*database_.db)) {
    tables[database_.repairs->files().PathOf(table.name)].bytes = table.bytes;
    table_bytes_ += table.bytes;
  }
  ListCheckpoints(tables);
  for (auto& [path, table] : tables) {
    if (const auto known = tables_.find(path); known != tables_.end()) {
      table = known->second;
    } else {
      table.due = listed_at_ ? now + kNewTableDelay : now;
    }
  }
  tables_ = std::move(tables);
  if (!listed_at_) {
    RestoreOrder();
    saved_at_ = now;
  }
  listed_at_ = now;
  idle_until_ = {};
  if (position_ && !tables_.contains(position_->path)) position_.reset();
  CountPass();
}

// The file only decides the order, so a damaged or foreign one does no harm. A table that it does
// not name is newer than the others, and goes last.
void TableScrub::RestoreOrder() {
  const TableSwitch& files = database_.repairs->files();
  std::string text;
  rocksdb::ReadFileToString(&files.disk(), files.PathOf(kScrubOrderFile), &text)
      .PermitUncheckedError();
  std::unordered_map<std::string_view, size_t> ranks;
  for (const auto line : std::views::split(text, '\n'))
    ranks.emplace(std::string_view(line.begin(), line.end()), ranks.size());
  for (auto& [path, table] : tables_) {
    if (const auto found = ranks.find(FileNameOf(path)); found != ranks.end())
      table.due -= Clock::duration(ranks.size() - found->second);
  }
}

void TableScrub::SaveOrder() {
  // A pass that takes so few steps may as well begin again.
  constexpr uint64_t kStepsOfShortPass = 60;
  constexpr uint64_t kLeastFreeBytes = uint64_t{16} << 20;
  if (!std::exchange(order_has_changed_, false)) return;
  std::vector<std::pair<Clock::time_point, std::string>> order;
  uint64_t all_bytes = 0;
  for (const auto& [path, table] : tables_) {
    order.emplace_back(table.due, FileNameOf(path));
    all_bytes += table.bytes;
  }
  const TableSwitch& files = database_.repairs->files();
  uint64_t free_bytes = 0;
  if (step_bytes_ == 0 || all_bytes / step_bytes_ < kStepsOfShortPass ||
      !database_.env->GetFreeSpace(database_.directory, &free_bytes).ok() ||
      free_bytes < kLeastFreeBytes)
    return;
  std::ranges::sort(order);
  std::string text;
  for (const auto& [due, name] : order) text.append(name).push_back('\n');
  rocksdb::WriteStringToFile(database_.env.get(), text, files.PathOf(kScrubOrderFile))
      .PermitUncheckedError();
}

// Checkpoints usually have hard links to the files of the live tier and of each other.
void TableScrub::ListCheckpoints(std::map<std::string, Table>& tables) {
  std::vector<std::string> directories;
  {
    const MutexLock lock(mutex_);
    directories = checkpoints_;
    checkpoints_have_changed_ = false;
  }
  const TableSwitch& files = database_.repairs->files();
  std::vector<std::string> earlier = {files.PathOf("")};
  for (const std::string& directory : directories) {
    std::vector<std::string> names;
    files.disk().GetChildren(directory, {}, &names, nullptr).PermitUncheckedError();
    std::unordered_set<std::string> listed;
    for (const std::string& other : earlier) {
      for (const std::string& name : SharedTables(directory, other)) {
        if (tables.contains(other + name)) listed.insert(name);
      }
    }
    for (const std::string& name : names) {
      if (name.ends_with(".sst") && !listed.contains(name))
        tables[fmt::format("{}/{}", directory, name)].checkpoint = directory;
    }
    earlier.push_back(directory + '/');
  }
}

void TableScrub::CountPass() {
  if (std::ranges::any_of(tables_, [](const auto& entry) { return entry.second.is_in_pass; }))
    return;
  if (std::exchange(pass_has_read_, false)) passes_.fetch_add(1);
  for (auto& [path, table] : tables_) table.is_in_pass = true;
}

void TableScrub::Step(uint64_t bytes, Clock::time_point now) {
  step_bytes_ = bytes;
  const uint64_t repaid = std::min(bytes, debt_bytes_);
  debt_bytes_ -= repaid;
  bytes -= repaid;
  if (bytes == 0) return;
  if (NeedsListing(now)) List(now);
  if (now - saved_at_ >= kScrubSaveInterval) {
    saved_at_ = now;
    SaveOrder();
  }
  if (now < idle_until_) return;
  while (bytes > 0 && !cancelled_.load()) {
    if (!position_) {
      const auto first =
          std::ranges::min_element(tables_, {}, [](const auto& entry) { return entry.second.due; });
      idle_until_ = first == tables_.end() ? Clock::time_point::max() : first->second.due;
      if (now < idle_until_) return;
      position_ = {.path = first->first};
    }
    const uint64_t read = Continue(bytes, now);
    debt_bytes_ = read - std::min(read, bytes);
    bytes -= std::min(read, bytes);
  }
}

Status TableScrub::RunPass() {
  constexpr uint64_t kBytesBetweenChecks = uint64_t{16} << 20;
  const Clock::time_point now = Clock::now();
  position_.reset();
  pass_has_read_ = false;
  failure_ = {};
  List(now);
  const uint64_t passes_before = passes_.load();
  std::vector<std::string> paths;
  for (auto& [path, table] : tables_) {
    table.is_in_pass = true;
    paths.push_back(path);
  }
  for (const std::string& path : paths) {
    if (tables_.contains(path)) position_ = {.path = path};
    while (position_) {
      if (cancelled_.load()) return MakeError(ErrorCode::kUnavailable, "the cold tier is closing");
      Continue(kBytesBetweenChecks, now);
    }
  }
  if (failure_ && passes_.load() == passes_before) passes_.fetch_add(1);
  return failure_;
}

uint64_t TableScrub::Continue(uint64_t bytes, Clock::time_point now) {
  HF_CHECK(position_ && bytes > 0);
  const std::string path = position_->path;
  std::unique_ptr<TableBytes> file = TableBytes::OpenDirect(path);
  if (file == nullptr) file = TableBytes::Open(database_.repairs->files().disk(), path);
  Table& table = tables_.at(path);
  const std::string damage = Verify(*file, table.bytes != 0 ? table.bytes : file->size(), bytes);
  bytes_.fetch_add(file->bytes_read());
  if (damage.empty() && position_->next < position_->blocks->size()) return file->bytes_read();
  position_.reset();
  if (!file->failure()) {
    if (failure_) failure_ = file->failure();
    table.due = now + kScrubRetryDelay;
    return file->bytes_read();
  }
  table.due = now + kPassInterval;
  table.is_in_pass = false;
  order_has_changed_ = true;
  if (!file->is_missing()) pass_has_read_ = true;
  if (damage.empty()) table.read_errors = 0;
  // A file that is missing has usually been removed together with its table or its checkpoint.
  if (file->is_missing() && table.checkpoint.empty()) List(now);
  if (!damage.empty() && tables_.contains(path) &&
      (!file->is_missing() || tables_.at(path).checkpoint.empty()))
    Report(path, damage, file->has_bad_sectors(), now);
  CountPass();
  return file->bytes_read();
}

// Returns what is damaged, or nothing. It verifies at least one block.
std::string TableScrub::Verify(TableBytes& file, uint64_t size, uint64_t bytes) {
  if (!position_->blocks) {
    TableLayout layout = ReadTableLayout(file, size);
    if (!layout.damage.empty()) return std::move(layout.damage);
    position_->blocks.emplace().reserve(layout.index->size());
    for (const TableIndexEntry& entry : *layout.index) position_->blocks->push_back(entry.place);
  }
  HF_CHECK(position_->next <= position_->blocks->size());
  const std::vector<BlockPlace>& blocks = *position_->blocks;
  for (size_t& next = position_->next; next < blocks.size();) {
    const uint64_t left = bytes - std::min(bytes, file.bytes_read());
    file.SetReadAhead(std::min(left, kScrubReadBytes));
    const BlockPlace& place = blocks[next++];
    if (!IsIntactBlock(file.Read(place.at, place.stored_bytes())))
      return fmt::format("the block at offset {} does not match its checksum", place.at);
    if (left == 0 && next < blocks.size() && !file.HasInMemory(blocks[next].end())) break;
  }
  return {};
}

void TableScrub::Report(const std::string& path, const std::string& damage, bool is_read_error,
                        Clock::time_point now) {
  Table& table = tables_.at(path);
  HF_CHECK(!damage.empty() && !position_);
  const bool may_pass = is_read_error && ++table.read_errors < kScrubReadAttempts;
  if (may_pass) table.due = now + kScrubRetryDelay;
  const Error error{ErrorCode::kCorruption,
                    fmt::format("the scrub found damage in {}: {}", path,
                                is_read_error ? "the disk cannot read parts of it" : damage)};
  if (table.checkpoint.empty()) {
    database_.errors->SuspectTable(FileNameOf(path), /*checks_disk=*/true);
    if (!may_pass) database_.errors->Note(error);
  } else if (!may_pass) {
    const MutexLock lock(mutex_);
    checkpoint_damage_.push_back({table.checkpoint, error});
  }
}

}  // namespace holdfast::snapshot
