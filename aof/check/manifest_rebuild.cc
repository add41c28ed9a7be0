#include "aof/check/manifest_rebuild.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "aof/format/frame.h"
#include "aof/read/log_recovery.h"
#include "aof/read/single_file.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

// A checkpoint takes its time a little after the cut, so the first frame behind the cut may be
// older than the checkpoint by so much.
constexpr UnixMs kCutDelayMs = 1000;

struct FoundFile {
  LogFileEntry entry;
  bool unwritten = false;
  bool plain = false;                // it begins with commands that Redis wrote
  std::optional<FrameHeader> first;  // its first frame
  std::optional<FrameHeader> end;    // the end line of a base of ours
};

struct FoundCheckpoint {
  CheckpointEntry entry;
  HashKey hash_key = {};
  uint64_t cut_frame = 0;
  UnixMs cut_ms = 0;
};

struct UnusableCheckpoint {
  int64_t sequence = 0;
  bool sealed = false;  // it has its metadata file, so it was completed and is damaged
  std::string reason;
};

Result<std::string> ReadPart(File& file, uint64_t offset, size_t bytes) {
  std::string text(bytes, '\0');
  text.resize(HF_TRY(file.ReadAt(offset, text)));
  return text;
}

Result<std::optional<FrameHeader>> ReadBaseEnd(File& file, uint64_t id) {
  const uint64_t size = HF_TRY(file.Size());
  const uint64_t from = size - std::min<uint64_t>(size, kMaxAnnotationBytes);
  const std::string tail = HF_TRY(ReadPart(file, from, kMaxAnnotationBytes));
  const size_t at = tail.rfind(kAnnotationPrefix);
  if (at == std::string::npos) return std::nullopt;
  const auto line = ParseFrameHeader(std::string_view(tail).substr(at), id);
  if (!line || line->header.bytes != 0) return std::nullopt;
  return line->header;
}

Result<FoundFile> Inspect(FileSystem& fs, const std::string& directory, LogFileEntry entry) {
  const std::string path = JoinPath(directory, entry.name);
  FoundFile found;
  found.entry = std::move(entry);
  found.unwritten = HF_TRY(IsUnwritten(fs, path));
  const auto file = HF_TRY(fs.Open(path, {}));
  const std::string head = HF_TRY(ReadPart(*file, 0, kFileHeaderBytes + kMaxAnnotationBytes));
  std::string_view content = head;
  if (const auto header = ParseFileHeader(head)) {
    const uint64_t id = header->header.file_id;
    found.entry.id = id;
    content.remove_prefix(header->line_bytes);
    if (const auto frame = ParseFrameHeader(content, id)) found.first = frame->header;
    if (found.entry.type == LogFileType::kBase) found.end = HF_TRY(ReadBaseEnd(*file, id));
  }
  found.plain = content.starts_with('*') || content.starts_with("#TS:");
  return found;
}

std::unexpected<Error> CannotRebuild(std::string_view reason) {
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("the manifest cannot be rebuilt: {}", reason));
}

class ManifestBuilder {
 public:
  ManifestBuilder(FileSystem& fs, const std::string& directory, const std::string& append_filename,
                  const CheckpointOpener& opener)
      : fs_(fs), directory_(directory), append_filename_(append_filename), opener_(opener) {}

  Result<RebuiltManifest> Build() {
    HF_TRY_STATUS(Scan());
    if (BeginsAtCheckpoint()) {
      ListCheckpoints();
    } else if (!bases_.empty()) {
      HF_TRY_STATUS(ListBase());
    } else if (!logs_.empty()) {
      HF_TRY_STATUS(ListLogAlone());
    }
    HF_TRY_STATUS(CheckUnusableCheckpoints());
    NameWhatIsLeftOut();
    Manifest& manifest = rebuilt_.manifest;
    if (!manifest.hash_key) {  // the next start adds one; until then there is no place for ids
      if (manifest.base) manifest.base->id.reset();
      for (LogFileEntry& entry : manifest.incremental) entry.id.reset();
    }
    if (manifest != Manifest{} && ParseManifest(HF_TRY(FormatManifest(manifest)), "") != manifest)
      return CannotRebuild("the names of these files are not valid in a manifest");
    return std::move(rebuilt_);
  }

 private:
  Status Scan() {
    for (const std::string& name : HF_TRY(fs_.List(directory_))) HF_TRY_STATUS(Take(name));
    const auto sequence = [](const auto& found) { return found.entry.sequence; };
    std::ranges::sort(checkpoints_, {}, sequence);
    std::ranges::sort(bases_, {}, sequence);
    std::ranges::sort(logs_, {}, sequence);
    // The single file of an older Redis is the first base. Any other has superseded it.
    const std::string single = JoinPath(directory_, append_filename_);
    if (!bases_.empty() || !HF_TRY(fs_.Exists(single)) || HF_TRY(fs_.IsDirectory(single)))
      return {};
    bases_.push_back(
        HF_TRY(Inspect(fs_, directory_, {append_filename_, 1, LogFileType::kBase, std::nullopt})));
    return {};
  }

  Status Take(const std::string& name) {
    if (!name.starts_with(append_filename_ + ".")) return {};
    const std::string_view rest = std::string_view(name).substr(append_filename_.size() + 1);
    const size_t dot = std::min(rest.find('.'), rest.size());
    const int64_t sequence = ParseInteger(rest.substr(0, dot)).value_or(0);
    const std::string_view ending = rest.substr(dot);
    if (sequence <= 0) return {};
    if (ending == ".checkpoint") {
      HF_TRY_STATUS(TakeCheckpoint(name, sequence));
    } else if (ending == ".incr.aof") {
      logs_.push_back(HF_TRY(
          Inspect(fs_, directory_, {name, sequence, LogFileType::kIncremental, std::nullopt})));
    } else if (ending == ".base.aof" || ending == ".base.rdb") {
      bases_.push_back(
          HF_TRY(Inspect(fs_, directory_, {name, sequence, LogFileType::kBase, std::nullopt})));
    } else {
      return {};
    }
    names_.push_back(name);
    return {};
  }

  Status TakeCheckpoint(const std::string& name, int64_t sequence) {
    const std::string path = JoinPath(directory_, name);
    if (!opener_) {
      return MakeError(ErrorCode::kUnsupported,
                       fmt::format("{} is a checkpoint, which this program cannot read", path));
    }
    const auto opened = opener_(fs_, path);
    if (opened) {
      const CheckpointSource& source = **opened;
      checkpoints_.push_back({.entry = {.name = name, .sequence = sequence, .id = source.id()},
                              .hash_key = source.hash_key(),
                              .cut_frame = source.cut_frame(),
                              .cut_ms = source.cut_ms()});
      return {};
    }
    if (opened.error().code != ErrorCode::kCorruption) return std::unexpected(opened.error());
    unusable_.push_back({.sequence = sequence,
                         .sealed = HF_TRY(fs_.Exists(JoinPath(path, kCheckpointFile))),
                         .reason = opened.error().message});
    return {};
  }

  // Both kinds are there only if the process ended before it had removed the older one.
  bool BeginsAtCheckpoint() const {
    if (checkpoints_.empty()) return false;
    if (bases_.empty() || !bases_.back().end) return true;
    return bases_.back().end->unix_ms <= checkpoints_.back().cut_ms;
  }

  std::optional<size_t> FirstLogOf(const FoundCheckpoint& checkpoint) const {
    for (size_t i = 0; i < logs_.size(); ++i) {
      const std::optional<FrameHeader>& first = logs_[i].first;
      if (!first || first->number != checkpoint.cut_frame + 1) continue;
      // A checkpoint that was made without a log has cut 0, and an earlier log begins with 1 too.
      if (checkpoint.cut_frame > 0 || first->unix_ms >= checkpoint.cut_ms - kCutDelayMs) return i;
    }
    return std::nullopt;
  }

  // The log of a data set to which nothing was written since its cut.
  std::optional<size_t> UnwrittenLastLog() const {
    if (logs_.empty() || !logs_.back().unwritten) return std::nullopt;
    return logs_.size() - 1;
  }

  // The index behind the files that follow `first` without a gap in their numbers.
  size_t EndOfRun(size_t first) const {
    HF_CHECK(first < logs_.size());
    size_t end = first + 1;
    while (end < logs_.size() && logs_[end].entry.sequence - 1 == logs_[end - 1].entry.sequence)
      ++end;
    return end;
  }

  void ListLogs(size_t first) {
    HF_CHECK(rebuilt_.manifest.incremental.empty());
    for (size_t i = first, end = EndOfRun(first); i < end; ++i) {
      rebuilt_.manifest.incremental.push_back(logs_[i].entry);
      lists_writes_ |= !logs_[i].unwritten;
    }
  }

  void ListCheckpoints() {
    HF_CHECK(!checkpoints_.empty() && !rebuilt_.manifest.base);
    const FoundCheckpoint& newest = checkpoints_.back();
    Manifest& manifest = rebuilt_.manifest;
    manifest.hash_key = newest.hash_key;
    cut_frame_ = newest.cut_frame;
    std::optional<size_t> first = FirstLogOf(newest);
    if (first && newest.cut_frame == 0 && logs_[*first].entry.sequence > 1) {
      rebuilt_.notes.push_back(fmt::format(
          "{} is assumed to follow {}; this is wrong if the server stopped while CONFIG SET "
          "appendonly yes was in progress, and in that case the file must be moved away first",
          logs_[*first].entry.name, newest.entry.name));
    }
    if (!first) first = UnwrittenLastLog();
    manifest.checkpoints.push_back(newest.entry);
    if (first) manifest.checkpoints.back().log_sequence = logs_[*first].entry.sequence;
    // An older checkpoint keeps its log as long as that leads to the next one without a gap.
    bool connected = first.has_value();
    for (size_t i = checkpoints_.size() - 1; i-- > 0;) {
      const FoundCheckpoint& older = checkpoints_[i];
      if (older.hash_key != newest.hash_key) continue;
      const std::optional<size_t> its_first = FirstLogOf(older);
      connected = connected && its_first && *its_first < *first && EndOfRun(*its_first) > *first &&
                  older.cut_frame < checkpoints_[i + 1].cut_frame;
      CheckpointEntry entry = older.entry;
      if (connected) {
        first = its_first;
        entry.log_sequence = logs_[*first].entry.sequence;
      }
      manifest.checkpoints.insert(manifest.checkpoints.begin(), std::move(entry));
    }
    if (first) ListLogs(*first);
  }

  Status ListBase() {
    HF_CHECK(!bases_.empty() && rebuilt_.manifest.checkpoints.empty());
    const FoundFile& base = bases_.back();
    rebuilt_.manifest.base = base.entry;
    if (logs_.empty()) return {};
    if (!base.end) return ListLogsOfRedis();
    cut_frame_ = base.end->number;
    const auto follows = [this](const FoundFile& log) {
      return log.first ? log.first->number == cut_frame_ + 1 : log.plain && log.entry.id;
    };
    const auto first = std::ranges::find_if(logs_, follows);
    if (first != logs_.end()) {
      ListLogs(static_cast<size_t>(first - logs_.begin()));
    } else if (const std::optional<size_t> last = UnwrittenLastLog()) {
      ListLogs(*last);
    }
    return {};
  }

  // Nothing in a base of Redis's tells where its log begins. Redis removes older files at once.
  Status ListLogsOfRedis() {
    HF_CHECK(rebuilt_.manifest.base && !logs_.empty());
    const std::string& base = bases_.back().entry.name;
    if (bases_.size() > 1) {
      return CannotRebuild(
          fmt::format("there are several base files, and it is not known which log files follow "
                      "{}; move the files that it has superseded away, or restore a backup",
                      base));
    }
    rebuilt_.notes.push_back(fmt::format(
        "{} does not record where its log begins; it is assumed that {} is the first file after it",
        base, logs_.front().entry.name));
    ListLogs(0);
    return {};
  }

  Status ListLogAlone() {
    HF_CHECK(!logs_.empty() && bases_.empty() && checkpoints_.empty());
    const FoundFile& log = logs_.front();
    if (log.entry.sequence != 1 || (log.first && log.first->number != 1)) {
      return CannotRebuild(fmt::format(
          "{} is not the beginning of a log, and there is no sound checkpoint or base before it; "
          "restore a backup",
          log.entry.name));
    }
    ListLogs(0);
    return {};
  }

  // The data of a newer checkpoint that cannot be used must be there in another form.
  Status CheckUnusableCheckpoints() const {
    const Manifest& manifest = rebuilt_.manifest;
    const int64_t newest = manifest.checkpoints.empty() ? 0 : manifest.checkpoints.back().sequence;
    const bool has_beginning = manifest.base || newest > 0;
    for (const UnusableCheckpoint& checkpoint : unusable_) {
      if (checkpoint.sequence < newest) continue;
      // A snapshot that was never completed has begun a second log file.
      const bool not_needed = checkpoint.sealed ? has_beginning && lists_writes_
                                                : has_beginning || manifest.incremental.size() > 1;
      if (!not_needed) return CannotRebuild(checkpoint.reason + "; restore a backup");
    }
    return {};
  }

  bool IsListed(const std::string& name) const {
    const Manifest& manifest = rebuilt_.manifest;
    const auto has_name = [&name](const auto& entry) { return entry.name == name; };
    return (manifest.base && has_name(*manifest.base)) ||
           std::ranges::any_of(manifest.checkpoints, has_name) ||
           std::ranges::any_of(manifest.incremental, has_name);
  }

  void NameWhatIsLeftOut() {
    std::ranges::sort(names_);
    for (const std::string& name : names_) {
      if (!IsListed(name)) rebuilt_.left_out.push_back(name);
    }
    for (const UnusableCheckpoint& checkpoint : unusable_)
      rebuilt_.notes.push_back(checkpoint.reason + "; it is left out");
    for (const FoundFile& log : logs_) {
      const bool superseded = log.first && log.first->number <= cut_frame_;
      if (log.unwritten || superseded || IsListed(log.entry.name)) continue;
      rebuilt_.notes.push_back(fmt::format(
          "{} does not continue the data set, so the writes in it are left out", log.entry.name));
    }
  }

  FileSystem& fs_;
  const std::string& directory_;
  const std::string& append_filename_;
  const CheckpointOpener& opener_;
  std::vector<std::string> names_;  // of all numbered files of the log
  std::vector<FoundCheckpoint> checkpoints_;
  std::vector<UnusableCheckpoint> unusable_;
  std::vector<FoundFile> bases_;
  std::vector<FoundFile> logs_;
  uint64_t cut_frame_ = 0;     // of the checkpoint or base at which the data set begins
  bool lists_writes_ = false;  // a listed log file is not empty
  RebuiltManifest rebuilt_;
};

}  // namespace

Result<RebuiltManifest> RebuildManifest(FileSystem& fs, const std::string& directory,
                                        const std::string& append_filename,
                                        const CheckpointOpener& checkpoints) {
  HF_CHECK(!append_filename.empty());
  return ManifestBuilder(fs, directory, append_filename, checkpoints).Build();
}

Result<std::vector<std::string>> InstallManifest(FileSystem& fs, const std::string& path,
                                                 const RebuiltManifest& rebuilt) {
  const std::string directory = DirectoryOf(path);
  std::vector<std::string> kept;
  const bool exists = HF_TRY(fs.Exists(path));
  if (exists) {
    const auto old = HF_TRY(fs.Open(path, {}));
    const uint64_t size = HF_TRY(old->Size());
    std::string copy = HF_TRY(SaveSideFile(fs, path, "cut", 0, size));
    if (!copy.empty()) kept.push_back(std::move(copy));
  }
  // This comes first, because a start removes what a valid manifest does not list.
  for (const std::string& name : rebuilt.left_out)
    kept.push_back(HF_TRY(SetAsideAsUnlisted(fs, JoinPath(directory, name))));
  const bool lists_files = rebuilt.manifest != Manifest{};
  if (exists && !lists_files) HF_TRY_STATUS(fs.Unlink(path));
  HF_TRY_STATUS(fs.SyncDirectory(directory));
  if (lists_files) HF_TRY_STATUS(WriteManifest(fs, path, rebuilt.manifest));
  return kept;
}

}  // namespace holdfast::aof
