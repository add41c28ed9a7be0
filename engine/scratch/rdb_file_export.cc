#include "engine/scratch/rdb_file_export.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>

#include "aof/format/manifest.h"
#include "engine/persistence/directory/checkpoint_map.h"
#include "engine/persistence/save/rdb_image_writer.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/rdb/rdb_writer.h"

namespace holdfast {
namespace {

constexpr uint64_t kRdbStepsBetweenProgress = 64;

struct RdbSourceSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;
};

Result<RdbSourceSize> MeasureRdbSource(FileSystem& files,
                                       std::span<const std::string> checkpoints) {
  RdbSourceSize size;
  for (const std::string& path : checkpoints) {
    const auto metadata =
        HF_TRY(snapshot::ReadCheckpoint(files, path, snapshot::TableChecks::kNone));
    for (const snapshot::CheckpointFileEntry& file : metadata.files) size.bytes += file.bytes;
    for (const snapshot::CheckpointDatabase& database : metadata.databases) {
      for (const snapshot::CheckpointCounts& shard : database.shards) size.keys += shard.keys;
    }
  }
  return size;
}

std::unexpected<Error> RefuseExportOfOwnTypes() {
  return MakeError(ErrorCode::kUnsupported,
                   "nothing was exported: the data has PAGED Bloom filters, which Redis cannot "
                   "load; delete them, or use --export to copy the data to another Holdfast");
}

}  // namespace

RdbFileExport::RdbFileExport(FileSystem& files)
    : files_(files), replay_(files, /*in_place=*/true) {}
RdbFileExport::~RdbFileExport() { Discard(); }

void RdbFileExport::DiscardReplay() {
  replay_.Discard();
  std::error_code ignored;
  if (!scratch_.empty()) std::filesystem::remove_all(scratch_, ignored);
}

void RdbFileExport::Discard() {
  DiscardReplay();
  if (file_ != nullptr) static_cast<void>(files_.Unlink(TemporaryPath()));
  file_.reset();
}

Status RdbFileExport::Begin(const std::string& path, bool valkey_format) {
  Discard();
  path_ = path;
  scratch_ = fmt::format("{}.scratch-{:016x}", path, SystemRandom().NextRandom());
  valkey_format_ = valkey_format;
  StartFrom("");
  if (HF_TRY(files_.Exists(path)))
    return MakeError(ErrorCode::kBusy, fmt::format("{} already exists", path));
  file_ = HF_TRY(files_.Open(TemporaryPath(), {.write = true, .create = true}));
  return file_->Truncate(0);
}

void RdbFileExport::StartFrom(const std::string& checkpoint) {
  replay_.Begin(aof::JoinPath(scratch_, "store-"), checkpoint);
}

Status RdbFileExport::Add(const aof::LogBatch& batch, const std::string& file) {
  HF_CHECK(file_ != nullptr);
  if (replay_.store() == nullptr) HF_TRY_STATUS(files_.CreateDirectory(scratch_));
  return replay_.Add(batch, file);
}

Status RdbFileExport::EndOfSource(const aof::CheckpointSource::Progress& progress) {
  HF_CHECK(file_ != nullptr);
  const std::string checkpoint =
      replay_.store() != nullptr ? HF_TRY(replay_.Finish()) : replay_.checkpoint();
  HF_TRY_STATUS(WriteCheckpoints({&checkpoint, checkpoint.empty() ? 0U : 1U}, progress));
  DiscardReplay();
  return {};
}

Status RdbFileExport::WriteCheckpoints(std::span<const std::string> checkpoints,
                                       const aof::CheckpointSource::Progress& progress) {
  HF_CHECK(file_ != nullptr && replay_.store() == nullptr);
  const RdbSourceSize size = HF_TRY(MeasureRdbSource(files_, checkpoints));
  std::optional<snapshot::RdbWriter> writer;
  uint64_t calls = 0;
  const auto report = [&]() -> Status {
    if (++calls % kRdbStepsBetweenProgress != 0) return {};
    const double share =
        std::min(1.0, static_cast<double>(writer->keys()) / static_cast<double>(size.keys + 1));
    return progress(static_cast<uint64_t>(share * static_cast<double>(size.bytes)), size.bytes);
  };
  writer.emplace(*file_,
                 snapshot::RdbWriteOptions{.valkey_format = valkey_format_, .on_progress = report});
  HF_TRY_STATUS(AddStandardRdbFields(*writer, SystemClock().NowMs()));
  for (size_t i = 0; i < checkpoints.size(); ++i)
    HF_TRY_STATUS(AddOwnKeysToRdb(files_, checkpoints[i], *writer, /*with_libraries=*/i == 0));
  const snapshot::RdbSummary summary = HF_TRY(writer->Finish());
  if (summary.has_own_types) return RefuseExportOfOwnTypes();
  has_field_expiry_ = summary.has_field_expiry;
  return {};
}

Result<bool> RdbFileExport::Finish() {
  HF_CHECK(file_ != nullptr && !NeedsRestart());
  HF_TRY_STATUS(file_->Sync());
  HF_TRY_STATUS(files_.Rename(TemporaryPath(), path_));
  file_.reset();
  HF_TRY_STATUS(files_.SyncDirectory(aof::DirectoryOf(path_)));
  return has_field_expiry_;
}

}  // namespace holdfast
