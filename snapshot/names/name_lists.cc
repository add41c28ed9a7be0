#include "snapshot/names/name_lists.h"

#include <fmt/core.h>
#include <rocksdb/metadata.h>
#include <sys/stat.h>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "engine/support/file_name.h"
#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "snapshot/env/low_priority.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/env/tier_files.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/names/table_names.h"

namespace holdfast::snapshot {
namespace {

// A new table names the draft of its list in this property. It means nothing afterwards.
constexpr char kDraftProperty[] = "holdfast.draft";
// An entry takes about so much beside its key.
constexpr uint64_t kUsualListedRowBytes = 17;
constexpr uint64_t kLeastTableBytesPerListByte = 4;
// Building the lists reads all tables, so it is not repeated soon after it has been in vain.
constexpr std::chrono::minutes kPauseOfBuilding{10};

}  // namespace

class NameLists::Collector final : public rocksdb::TablePropertiesCollector {
 public:
  explicit Collector(NameLists& owner)
      : owner_(owner), writer_(owner.keeps_lists_.load() ? owner.NewWriter() : nullptr) {}
  const char* Name() const override { return "holdfast::NameCollector"; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (writer_ == nullptr || type == rocksdb::kEntryRangeDeletion) return {};
    HF_CHECK(type == rocksdb::kEntryPut || type == rocksdb::kEntryDelete);
    writer_->Add(ToView(key),
                 type == rocksdb::kEntryPut ? std::optional(ToView(value)) : std::nullopt);
    return {};
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    const std::unique_ptr<NameListWriter> writer = std::move(writer_);
    if (auto index = writer != nullptr ? writer->Finish() : std::nullopt)
      draft_ = owner_.KeepDraft({writer->path(), *std::move(index)});
    if (draft_ != 0) (*properties)[kDraftProperty] = std::to_string(draft_);
    return {};
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  NameLists& owner_;
  std::unique_ptr<NameListWriter> writer_;
  uint64_t draft_ = 0;  // RocksDB calls Finish twice.
};

class NameLists::CollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  explicit CollectorFactory(NameLists& owner) : owner_(owner) {}
  const char* Name() const override { return "holdfast::NameCollectorFactory"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return std::make_unique<Collector>(owner_).release();
  }

 private:
  NameLists& owner_;
};

NameLists::NameLists(RocksHandles& rocks, const RowCodec& codec, uint64_t least_table_bytes)
    : rocks_(rocks), codec_(codec), least_table_bytes_(least_table_bytes) {}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NameLists::Collectors() {
  return std::make_shared<CollectorFactory>(*this);
}

rocksdb::FileSystem& NameLists::disk() const { return *rocks_.env->GetFileSystem(); }

std::unique_ptr<NameListWriter> NameLists::NewWriter() {
  return std::make_unique<NameListWriter>(
      disk(), codec_, fmt::format("{}/names-{}", rocks_.directory, rocks_.next_file.fetch_add(1)));
}

// The name ties the list's contents to one file. A start links the same files again, whereas a
// repaired table, a restored one and one of another history are other files with the same name.
std::optional<std::string> NameLists::PathOfList(const std::string& table,
                                                 const NameList::Index& index) const {
  const std::string path = fmt::format("{}/{}", rocks_.directory, table);
  struct stat file = {};
  if (::stat(path.c_str(), &file) != 0) return std::nullopt;
  return fmt::format("{}-{:x}-{:x}-{:x}-{:x}-{:x}{}", path.substr(0, path.rfind('.')), file.st_ino,
                     file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec,
                     NameList::ChecksumOf(index), kNameListEnding);
}

// Until the store has measured its disk, the lists must leave room for the replay of the log.
void NameLists::Open() {
  uint64_t free_bytes = 0;
  if (rocks_.env->GetFreeSpace(rocks_.directory, &free_bytes).ok()) SetBudget(free_bytes);
  std::vector<std::string> names;
  rocks_.env->GetChildren(rocks_.directory, &names).PermitUncheckedError();
  {
    const MutexLock lock(mutex_);
    HF_CHECK(lists_.empty());
    for (const std::string& name : names) {
      if (!name.ends_with(kNameListEnding)) continue;
      const std::string table = name.substr(0, name.find('-')) + ".sst";
      std::string path = fmt::format("{}/{}", rocks_.directory, name);
      auto index = NameList::ReadIndex(disk(), path);
      if (index && PathOfList(table, *index) == path) {
        keeps_lists_.store(true);
        Adopt(table, {std::move(path), *std::move(index)});
      } else {
        rocks_.env->DeleteFile(path).PermitUncheckedError();
      }
    }
  }
  Review(/*has_met_damage=*/false);
  pause_end_.store({});
}

// It is a little harder to begin than to go on, so that the answer seldom changes.
void NameLists::Review(bool has_met_damage) {
  const TableCatalog::Sum tables = rocks_.catalog->Of(kRows)->all;
  const bool kept = keeps_lists_.load();
  uint64_t needed = tables.contents.key_bytes + tables.contents.entries * kUsualListedRowBytes;
  needed = std::max(needed + (kept ? 0 : needed / 8), disk_bytes());
  const bool fits = needed <= budget_bytes_.load();
  if (kept && !fits) pause_end_.store(Steady::now() + kPauseOfBuilding);
  const bool may_build = Steady::now() >= pause_end_.load();
  const bool keeps = fits && !has_met_damage && (kept || may_build) &&
                     tables.bytes >= least_table_bytes_ / (kept ? 2 : 1) &&
                     tables.bytes >= needed * kLeastTableBytesPerListByte;
  {
    const MutexLock lock(mutex_);
    keeps_lists_.store(keeps);
    while (!keeps && !lists_.empty()) Remove(lists_.begin()->first);
  }
  if (!keeps || !may_build || !is_missed_.exchange(false)) return;
  if (builder_.started()) return builder_.Wake();
  static_cast<void>(
      builder_.TryStart({.name = "cold-names", .step = [this] { return BuildOne(); }}));
}

// The version is read first, so a change in between only causes one more update.
std::shared_ptr<const NameView> NameLists::View() {
  if (!keeps_lists_.load()) return nullptr;
  const uint64_t version = rocks_.catalog->VersionOf(kRows);
  {
    const MutexLock lock(mutex_);
    if (view_ != nullptr && version_of_view_ == version) return view_;
  }
  rocksdb::ColumnFamilyMetaData metadata;
  rocks_.db->GetColumnFamilyMetaData(rocks_.family(kRows), &metadata);
  auto view = std::make_shared<NameView>();
  const MutexLock lock(mutex_);
  // RocksDB lists the tables in the order in which it searches them.
  for (rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (level.level == 0 || &file == level.files.data()) view->runs.emplace_back();
      const auto listed = lists_.find(file.relative_filename);
      HF_CHECK(view->runs.back().empty() ||
               view->runs.back().back().largest_key <= file.smallestkey);
      view->runs.back().push_back({.name = file.relative_filename,
                                   .smallest_key = file.smallestkey,
                                   .largest_key = file.largestkey,
                                   .list = listed != lists_.end() ? listed->second : nullptr});
    }
  }
  version_of_view_ = version;
  return view_ = std::move(view);
}

// Nothing reports a table that has failed, so its draft goes when several newer ones have come.
uint64_t NameLists::KeepDraft(Draft draft) {
  constexpr uint64_t kNewerDrafts = 8;
  const MutexLock lock(mutex_);
  drafts_.emplace(++last_draft_, std::move(draft));
  if (const auto old = drafts_.extract(last_draft_ - kNewerDrafts))
    rocks_.env->DeleteFile(old.mapped().path).PermitUncheckedError();
  return last_draft_;
}

void NameLists::AdoptDraftOf(const std::string& table_path,
                             const rocksdb::TableProperties& properties) {
  const auto number = properties.user_collected_properties.find(kDraftProperty);
  if (number == properties.user_collected_properties.end()) return;
  const MutexLock lock(mutex_);
  if (auto draft = drafts_.extract(ParseNumber<uint64_t>(number->second).value_or(0)))
    Adopt(FileNameOf(table_path), std::move(draft.mapped()));
}

// A compaction may have removed the table already. If it does so later, that is reported later.
void NameLists::Adopt(const std::string& table, Draft draft) {
  Remove(table);
  const std::optional<std::string> path = PathOfList(table, draft.index);
  if (!path || !keeps_lists_.load() ||
      (*path != draft.path && !rocks_.env->RenameFile(draft.path, *path).ok()))
    return rocks_.env->DeleteFile(draft.path).PermitUncheckedError();
  const auto list = std::make_shared<const NameList>(disk(), *path, std::move(draft.index));
  disk_bytes_ += list->disk_bytes();
  memory_bytes_ += list->memory_bytes();
  lists_.emplace(table, list);
}

// A reader that still has the list finds it broken, and asks RocksDB.
void NameLists::Remove(const std::string& table) {
  view_.reset();
  const auto removed = lists_.extract(table);
  if (removed.empty()) return;
  const NameList& list = *removed.mapped();
  HF_CHECK(list.disk_bytes() <= disk_bytes());
  HF_CHECK(list.memory_bytes() <= memory_bytes());
  disk_bytes_ -= list.disk_bytes();
  memory_bytes_ -= list.memory_bytes();
  rocks_.env->DeleteFile(list.path()).PermitUncheckedError();
}

// It rests for as long as it works, which leaves half of a slow disk to the clients.
PeriodicThread::Duration NameLists::BuildOne() {
  [[maybe_unused]] thread_local const bool kIsLowered = (LowerThisThread(), true);
  const std::shared_ptr<const NameView> view = View();
  if (view == nullptr) return PeriodicThread::kUntilWoken;
  const auto all_tables = std::views::join(view->runs);
  const auto table = std::ranges::find_if_not(all_tables, &NameView::Table::IsListed);
  if (table == all_tables.end()) return PeriodicThread::kUntilWoken;
  Steady::time_point resumed = Steady::now();
  const auto go_on = [&] {
    const bool is_running = builder_.Sleep(Steady::now() - resumed);
    resumed = Steady::now();
    return is_running && keeps_lists_.load();
  };
  const std::string path = fmt::format("{}/{}", rocks_.directory, table->name);
  const std::unique_ptr<NameListWriter> writer = NewWriter();
  if (auto index =
          AddNamesOfTable(disk(), path, *writer, go_on) ? writer->Finish() : std::nullopt) {
    const MutexLock lock(mutex_);
    Adopt(table->name, {writer->path(), *std::move(index)});
    if (lists_.contains(table->name)) return PeriodicThread::kNoPause;
  }
  if (keeps_lists_.load() && rocks_.env->FileExists(path).ok())
    pause_end_.store(Steady::now() + kPauseOfBuilding);
  return PeriodicThread::kUntilWoken;
}

void NameLists::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (info.status.ok()) AdoptDraftOf(info.file_path, info.table_properties);
}

void NameLists::OnExternalFileIngested(rocksdb::DB* /*database*/,
                                       const rocksdb::ExternalFileIngestionInfo& info) {
  AdoptDraftOf(info.internal_file_path, info.table_properties);
}

void NameLists::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  const std::string table = FileNameOf(info.file_path);
  const MutexLock lock(mutex_);
  if (lists_.contains(table)) Remove(table);
}

}  // namespace holdfast::snapshot
