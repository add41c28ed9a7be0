#include "engine/scratch/rdb_file_export.h"

#include <fmt/core.h>

#include <algorithm>

#include "aof/format/manifest.h"
#include "engine/persistence/directory/checkpoint_map.h"
#include "engine/persistence/save/rdb_image_writer.h"
#include "engine/scratch/scratch_store.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/rdb/rdb_writer.h"

namespace holdfast {
namespace {

constexpr int64_t kMostScratchDatabases = 65536;
constexpr int64_t kScratchDatabasesGrowth = 4;
constexpr uint64_t kImageCopyBytes = uint64_t{1} << 20;

std::unexpected<Error> RefuseExportOfOwnTypes() {
  return MakeError(ErrorCode::kUnsupported,
                   "nothing was exported: the data has PAGED Bloom filters, which Redis cannot "
                   "load; delete them, or use --export to copy the data to another Holdfast");
}

}  // namespace

RdbFileExport::RdbFileExport(FileSystem& files) : files_(files) {}
RdbFileExport::~RdbFileExport() { Discard(); }

void RdbFileExport::Discard() {
  scratch_.reset();
  if (file_ != nullptr) static_cast<void>(files_.Unlink(TemporaryPath()));
  file_.reset();
}

Status RdbFileExport::Begin(const std::string& path, bool valkey_format) {
  Discard();
  path_ = path;
  valkey_format_ = valkey_format;
  checkpoint_.clear();
  needs_restart_ = false;
  if (HF_TRY(files_.Exists(path)))
    return MakeError(ErrorCode::kBusy, fmt::format("{} already exists", path));
  file_ = HF_TRY(files_.Open(TemporaryPath(), {.write = true, .create = true}));
  return file_->Truncate(0);
}

Status RdbFileExport::OpenScratchStore() {
  if (!checkpoint_.empty()) {
    const auto metadata = HF_TRY(snapshot::ReadCheckpoint(files_, checkpoint_));
    for (const snapshot::CheckpointDatabase& database : metadata.databases)
      databases_ = std::max(databases_, int64_t{database.database} + 1);
  }
  scratch_ = HF_TRY(ScratchStore::Open(files_, {.directory_prefix = path_ + ".scratch-",
                                                .checkpoint = checkpoint_,
                                                .databases = databases_,
                                                .bulk_load = true}));
  return {};
}

Status RdbFileExport::Add(const aof::LogBatch& batch, const std::string& file) {
  HF_CHECK(file_ != nullptr && !needs_restart_);
  if (scratch_ == nullptr) HF_TRY_STATUS(OpenScratchStore());
  Status replayed = scratch_->Replay(batch, file);
  const auto needed = scratch_->needed_databases();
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

Status RdbFileExport::EndOfSource() {
  HF_CHECK(file_ != nullptr);
  if (scratch_ != nullptr) return {};  // It has its own links to the tables of the checkpoint.
  snapshot::RdbWriter writer(*file_, {.valkey_format = valkey_format_});
  HF_TRY_STATUS(AddStandardRdbFields(writer, SystemClock().NowMs()));
  if (!checkpoint_.empty()) HF_TRY_STATUS(AddOwnKeysToRdb(files_, checkpoint_, writer));
  const snapshot::RdbSummary summary = HF_TRY(writer.Finish());
  if (summary.has_own_types) return RefuseExportOfOwnTypes();
  has_field_expiry_ = summary.has_field_expiry;
  return {};
}

Status RdbFileExport::CopyImageOfScratchStore() {
  const RdbImage image = HF_TRY(scratch_->WriteImage(valkey_format_));
  scratch_.reset();  // This makes room for the copy.
  if (image.has_own_types) return RefuseExportOfOwnTypes();
  has_field_expiry_ = image.has_field_expiry;
  std::string piece;
  for (uint64_t at = 0; at < image.bytes; at += piece.size()) {
    piece.resize(std::min(kImageCopyBytes, image.bytes - at));
    if (HF_TRY(image.file->ReadAt(at, piece)) != piece.size())
      return MakeError(ErrorCode::kIoError, "the temporary RDB file is shorter than expected");
    const std::string_view parts[] = {piece};
    HF_TRY_STATUS(file_->WriteAt(at, parts));
  }
  return {};
}

Result<bool> RdbFileExport::Finish() {
  HF_CHECK(file_ != nullptr && !needs_restart_);
  if (scratch_ != nullptr) HF_TRY_STATUS(CopyImageOfScratchStore());
  HF_TRY_STATUS(file_->Sync());
  HF_TRY_STATUS(files_.Rename(TemporaryPath(), path_));
  file_.reset();
  HF_TRY_STATUS(files_.SyncDirectory(aof::DirectoryOf(path_)));
  return has_field_expiry_;
}

}  // namespace holdfast
