#include "aof/check/restore_output.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "aof/check/data_sink.h"
#include "aof/check/log_target.h"
#include "aof/check/time_text.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

Status CopyStartOfFile(FileSystem& fs, const std::string& from, const std::string& to,
                       uint64_t bytes) {
  const auto source = HF_TRY(fs.Open(from, {}));
  const auto copy = HF_TRY(fs.Open(to, {.write = true, .create = true, .exclusive = true}));
  std::string piece;
  for (uint64_t at = 0; at < bytes; at += piece.size()) {
    piece.resize(std::min(uint64_t{1} << 20, bytes - at));
    if (HF_TRY(source->ReadAt(at, piece)) != piece.size())
      return MakeError(ErrorCode::kIoError, from + " became shorter while it was read");
    const std::string_view parts[] = {piece};
    HF_TRY_STATUS(copy->WriteAt(at, parts));
  }
  return copy->Sync();
}

// Returns the source's `appenddirname` and `appendfilename`, so that its configuration still fits.
// A log directory that was named by itself may be a copy with any name, so it gets the default.
std::pair<std::string, std::string> NamesOfRestoredLog(const LogLocation* location,
                                                       const std::string& given_path) {
  std::pair<std::string, std::string> names("appendonlydir", "appendonly.aof");
  if (location == nullptr) return names;
  const std::filesystem::path directory(location->directory);
  std::error_code ignored;
  if (std::filesystem::equivalent(directory.parent_path(), given_path, ignored))
    names.first = directory.filename();
  if (std::string name = AppendFilenameIn(location->manifest_path); !name.empty())
    names.second = std::move(name);
  return names;
}

}  // namespace

RestoreOutput::RestoreOutput(const CheckOptions& options, CheckConsole& console,
                             const CheckTools& tools)
    : options_(options),
      console_(console),
      open_checkpoint_(tools.checkpoints),
      workspace_(*tools.workspace),
      replay_(*tools.store.replay) {
  HF_CHECK(!options.export_directory || options.patterns.empty());
  if (!options.patterns.empty()) replay_.Select(options.selection(0));
  StartFrom("");
}

void RestoreOutput::StartFrom(const std::string& checkpoint) {
  HF_CHECK(reader_ == nullptr);
  checkpoint_ = checkpoint;
  replay_.Begin(workspace_.PathOf("store-"), checkpoint);
}

void RestoreOutput::SetLog(const LogLocation& location, const LogReader& reader) {
  HF_CHECK(!location.manifest.cluster);
  if (!options_.export_directory || !location.has_manifest) return;
  location_ = &location;
  reader_ = &reader;
}

Status RestoreOutput::Add(const LogBatch& batch, const std::string& file) {
  for (const LogFrame& frame : batch.frames) {
    if (frame.offset != LogFrame::kNotInFile && frame.unix_ms > 0) last_write_ms_ = frame.unix_ms;
  }
  return reader_ != nullptr ? Status() : replay_.Add(batch, file);
}

// Keys that had expired by this time do not belong to the restored state. It is 0 if it is unknown.
Result<UnixMs> RestoreOutput::RestoredTime() {
  if (const std::optional<UnixMs> until_ms = options_.until_ms()) return *until_ms;
  if (last_write_ms_ != 0 || checkpoint_.empty()) return last_write_ms_;
  return HF_TRY(open_checkpoint_(workspace_.files(), checkpoint_))->cut_ms();
}

Status RestoreOutput::EndOfSource() {
  HF_CHECK(key_file_ == nullptr);
  if (reader_ != nullptr) return {};
  const UnixMs now_ms = PresentUnixMs();
  const UnixMs restored_ms = HF_TRY(RestoredTime());
  console_.BeginStep("Saving the result of the replay");
  checkpoint_ = HF_TRY(replay_.Finish());
  if (options_.export_directory) return {};
  HF_CHECK(!checkpoint_.empty());
  key_file_ = HF_TRY(LogExporter::Create(workspace_.files(), options_.export_path));
  KeyExport keys(*key_file_, {restored_ms, now_ms, options_.keep_expired});
  if (options_.patterns.empty())
    HF_TRY_STATUS(keys.AddLibraries(HF_TRY(replay_.ReadLibraries(checkpoint_))));
  console_.BeginStep("Exporting the keys");
  HF_TRY_STATUS(replay_.ReadOwnKeys(checkpoint_, options_.selection(restored_ms), keys,
                                    console_.ProgressCallback()));
  counts_ = keys.counts();
  return {};
}

Result<std::string> RestoreOutput::Finish() {
  return options_.export_directory ? WriteDirectory() : PublishKeys();
}

Result<std::string> RestoreOutput::PublishKeys() {
  HF_CHECK(key_file_ != nullptr);
  const std::string expired = ExpiredSinceText(counts_, options_.keep_expired);
  if (counts_.keys == 0 && !options_.patterns.empty()) {
    return MakeError(
        ErrorCode::kNotFound,
        "nothing was exported: " + (expired.empty() ? "no key matched at that time" : expired));
  }
  if (!expired.empty()) PrintRemark(console_, options_, expired);
  HF_TRY_STATUS(key_file_->Finish());
  return fmt::format("exported {0} {1} to {2}; load the file with: redis-cli --pipe < {2}",
                     counts_.keys, counts_.keys == 1 ? "key" : "keys",
                     Printable(options_.export_path));
}

Status RestoreOutput::CopyLog(const std::string& directory, const std::string& name,
                              Manifest& manifest) {
  HF_CHECK(reader_->verdict().kind != LogVerdict::Kind::kDamage);
  manifest.hash_key = location_->manifest.hash_key;
  for (size_t i = 0; i < reader_->sources().size(); ++i) {
    const LogSource& source = reader_->sources()[i];
    const LogSourceState& state = reader_->states()[i];
    HF_CHECK(state.end <= state.size);
    // Even an empty first file is kept, because a manifest without files is not a data set.
    if (state.frames == 0 && state.commands == 0 && !(i == 0 && source.listed)) continue;
    LogFileEntry& entry =
        source.base ? manifest.base.emplace() : manifest.incremental.emplace_back();
    entry.sequence = source.base ? 1 : std::ssize(manifest.incremental);
    entry.name = source.base ? BaseFileName(name, 1) : IncrementalFileName(name, entry.sequence);
    entry.type = source.base ? LogFileType::kBase : LogFileType::kIncremental;
    if (state.framed && manifest.hash_key) entry.id = state.id;
    HF_TRY_STATUS(CopyStartOfFile(workspace_.files(), source.path, JoinPath(directory, entry.name),
                                  state.end));
  }
  return {};
}

Result<std::string> RestoreOutput::WriteDirectory() {
  console_.BeginStep("Writing the restored directory");
  FileSystem& fs = workspace_.files();
  const auto [append_dirname, name] = NamesOfRestoredLog(location_, options_.path);
  const std::string data = workspace_.PathOf("data");
  const std::string logs = JoinPath(data, append_dirname);
  HF_TRY_STATUS(fs.CreateDirectory(data));
  HF_TRY_STATUS(fs.CreateDirectory(logs));
  Manifest manifest;
  if (reader_ != nullptr) HF_TRY_STATUS(CopyLog(logs, name, manifest));
  if (!checkpoint_.empty()) {
    HF_CHECK(!manifest.base);
    CheckpointEntry entry{.name = CheckpointName(name, 1), .sequence = 1};
    HF_TRY_STATUS(replay_.CopyCheckpoint(fs, checkpoint_, JoinPath(logs, entry.name),
                                         console_.ProgressCallback()));
    const auto copy = HF_TRY(open_checkpoint_(fs, JoinPath(logs, entry.name)));
    manifest.hash_key = copy->hash_key();
    entry.id = copy->id();
    if (!manifest.incremental.empty()) entry.log_sequence = 1;
    manifest.checkpoints.push_back(std::move(entry));
  }
  HF_TRY_STATUS(WriteManifest(fs, JoinPath(logs, ManifestFileName(name)), manifest));
  HF_TRY_STATUS(fs.SyncDirectory(data));
  HF_TRY_STATUS(workspace_.Publish(data, append_dirname));
  return fmt::format("restored to {0}; start a server with --dir {0}",
                     Printable(options_.export_path));
}

}  // namespace holdfast::aof
