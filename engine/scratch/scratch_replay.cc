#include "engine/scratch/scratch_replay.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/persistence/directory/checkpoint_map.h"
#include "engine/scratch/log_filter.h"
#include "engine/scratch/scratch_store.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint_copy.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/library_file.h"

namespace holdfast {
namespace {

constexpr int64_t kMostScratchDatabases = 65536;
constexpr int64_t kScratchDatabasesGrowth = 4;

}  // namespace

ScratchReplay::ScratchReplay(FileSystem& files, bool in_place)
    : files_(files), in_place_(in_place) {}
ScratchReplay::~ScratchReplay() = default;

void ScratchReplay::Discard() {
  store_.reset();
  needs_restart_ = false;
}

// The filter keeps what it has learned in earlier passes.
void ScratchReplay::Select(const aof::KeySelection& selection) {
  if (filter_ == nullptr) filter_ = std::make_unique<LogFilter>(selection);
}

void ScratchReplay::Begin(const std::string& prefix, const std::string& checkpoint) {
  Discard();
  if (filter_ != nullptr) filter_->Restart();
  prefix_ = prefix;
  checkpoint_ = checkpoint;
}

Status ScratchReplay::OpenStore() {
  if (!checkpoint_.empty()) {
    const auto metadata =
        HF_TRY(snapshot::ReadCheckpoint(files_, checkpoint_, snapshot::TableChecks::kNone));
    for (const snapshot::CheckpointDatabase& database : metadata.databases)
      databases_ = std::max(databases_, int64_t{database.database} + 1);
  }
  store_ = HF_TRY(ScratchStore::Open(files_, {.directory_prefix = prefix_,
                                              .checkpoint = checkpoint_,
                                              .databases = databases_,
                                              .in_place = in_place_,
                                              .bulk_load = true}));
  return {};
}

Status ScratchReplay::Add(const aof::LogBatch& batch, const std::string& file) {
  HF_CHECK(!prefix_.empty() && !needs_restart_);
  const aof::LogBatch& kept = filter_ != nullptr ? filter_->Apply(batch) : batch;
  if (filter_ != nullptr && (kept.groups.empty() || filter_->needs_another_pass())) return {};
  if (store_ == nullptr) HF_TRY_STATUS(OpenStore());
  Status replayed = store_->Replay(kept, file);
  const auto needed = store_->needed_databases();
  if (replayed || !needed) return replayed;
  if (*needed > kMostScratchDatabases) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("{} uses more than {} databases, which cannot be exported", file,
                                 kMostScratchDatabases));
  }
  databases_ = std::clamp(databases_ * kScratchDatabasesGrowth, *needed, kMostScratchDatabases);
  needs_restart_ = true;
  return replayed;
}

Result<std::string> ScratchReplay::Finish() {
  HF_CHECK(!prefix_.empty() && !needs_restart_);
  if (filter_ != nullptr && filter_->needs_another_pass()) {
    needs_restart_ = true;
    return MakeError(ErrorCode::kBusy, "the selected keys depend on keys that were not replayed");
  }
  if (store_ == nullptr && !checkpoint_.empty()) return checkpoint_;
  if (store_ == nullptr) HF_TRY_STATUS(OpenStore());
  std::string result = prefix_ + "result";
  HF_TRY_STATUS(store_->SaveAs(files_, result));
  store_.reset();
  return result;
}

Status ScratchReplay::ReadOwnKeys(const std::string& checkpoint, const aof::KeySelection& selection,
                                  aof::CheckpointVisitor& visitor,
                                  const aof::CheckpointSource::Progress& progress) {
  const std::optional<GroupMap> map = HF_TRY(ReadCheckpointMap(files_, checkpoint));
  const commands::ShardSet owned = map ? map->map.ShardsOf(map->name) : ~commands::ShardSet();
  const auto reader = HF_TRY(snapshot::CheckpointReader::Open(files_, checkpoint));
  if (reader->has_damaged_keys())
    return MakeError(ErrorCode::kCorruption, "the data set has damaged keys");
  const auto is_owned = [&owned](size_t slot) { return owned[slot / commands::kSlotsPerShard]; };
  return reader->ReadSelected(selection, is_owned, visitor, progress);
}

Result<std::vector<std::string>> ScratchReplay::ReadLibraries(const std::string& checkpoint) {
  const auto metadata =
      HF_TRY(snapshot::ReadCheckpoint(files_, checkpoint, snapshot::TableChecks::kNone));
  return snapshot::ReadLibraries(files_, checkpoint, metadata);
}

Status ScratchReplay::CopyCheckpoint(FileSystem& files, const std::string& from,
                                     const std::string& to,
                                     const aof::CheckpointSource::Progress& progress) {
  return snapshot::CopyCheckpointFiles(files, from, to, nullptr, progress);
}

Status ScratchReplay::BorrowCheckpoint(FileSystem& files, const std::string& from,
                                       const std::string& to,
                                       const aof::CheckpointSource::Progress& progress) {
  HF_CHECK(store_ == nullptr);  // It might still use the tables of the last call.
  borrowed_tables_ = std::make_unique<snapshot::OpenTableLinks>();
  return snapshot::CopyCheckpointFiles(files, from, to, borrowed_tables_.get(), progress);
}

}  // namespace holdfast
