#include "aof/format/manifest.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "aof/format/crc32c.h"
#include "aof/format/request_parser.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kAnnotation = "#HF:";
constexpr std::string_view kEndPrefix = "#HF:end,h=";
// Redis and older versions take such a line for a comment.
constexpr std::string_view kRetainedPrefix = "#retained ";
constexpr size_t kMaxLineBytes = 1024;  // Redis's, with the line feed
constexpr uint64_t kMaxManifestBytes = 16 << 20;

bool IsPrintable(char c) { return c >= ' ' && c <= '~'; }

// Redis quotes a name when it holds one of these, and this way; but not for a single quote, and
// then cannot read what it wrote.
bool NeedsQuotes(std::string_view name) {
  return std::ranges::any_of(
      name, [](char c) { return std::string_view("\\\"' ").contains(c) || !IsPrintable(c); });
}

// Exactly 2 * bytes lower-case hex digits.
bool ReadHex(std::string_view text, std::span<uint8_t> bytes) {
  if (text.size() != 2 * bytes.size()) return false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const bool digit = c >= '0' && c <= '9';
    if (!digit && (c < 'a' || c > 'f')) return false;
    const int value = digit ? c - '0' : c - 'a' + 10;
    bytes[i / 2] = static_cast<uint8_t>(bytes[i / 2] << 4 | value);
  }
  return true;
}

std::optional<uint64_t> ReadHexNumber(std::string_view text, size_t digits) {
  std::array<uint8_t, 8> bytes{};
  HF_CHECK(digits <= 16 && digits % 2 == 0);
  if (!ReadHex(text, std::span(bytes).first(digits / 2))) return std::nullopt;
  uint64_t value = 0;
  for (size_t i = 0; i < digits / 2; ++i) value = value << 8 | bytes[i];
  return value;
}

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

class ManifestReader {
 public:
  ManifestReader(std::string_view text, const std::string& path) : text_(text), path_(path) {}

  Result<Manifest> Read() {
    if (text_.empty()) return Wrong("the file is empty");
    while (at_ < text_.size()) {
      ++line_number_;
      const size_t end = text_.find('\n', at_);
      if (end == std::string_view::npos)
        return Wrong("the line is incomplete (the file may be partly written)");
      const size_t start = std::exchange(at_, end + 1);
      HF_TRY_STATUS(ReadLine(text_.substr(start, end - start), start));
    }
    if (annotated_ && !ended_)
      return Wrong("the #HF:end line is missing (the file may be partly written)");
    if (pending_) return Wrong("a #HF:id line is not followed by a file line");
    HF_TRY_STATUS(CheckWhole());
    return std::move(manifest_);
  }

 private:
  std::unexpected<Error> Wrong(std::string_view reason) const {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("manifest {} line {}: {}", path_, line_number_, reason));
  }
  std::unexpected<Error> Unsupported(std::string_view reason) const {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("manifest {} line {}: {}", path_, line_number_, reason));
  }

  Status ReadLine(std::string_view line, size_t start) {
    if (ended_) return Wrong("unexpected data follows the #HF:end line");
    if (line.starts_with(kAnnotation)) return ReadAnnotation(line, start);
    const bool retained = annotated_ && line.starts_with(kRetainedPrefix);
    if (line.starts_with('#') && !retained) return {};
    if (line.size() >= kMaxLineBytes) return Wrong("the line is longer than 1023 bytes");
    return ReadFile(line.substr(retained ? kRetainedPrefix.size() : 0), retained);
  }

  Status ReadAnnotation(std::string_view line, size_t start) {
    std::string_view rest = line;
    if (TakePrefix(rest, kEndPrefix)) {
      if (!annotated_) return Wrong("this line is not preceded by a #HF:v= line");
      const auto stored = ReadHexNumber(rest, 8);
      if (stored != Crc32c(0, text_.substr(0, start))) {
        return Wrong("the checksum of the preceding lines does not match");
      }
      ended_ = true;
      return {};
    }
    if (TakePrefix(rest, "#HF:v=")) return ReadVersion(rest);
    if (!annotated_) return Wrong("this line is not preceded by a #HF:v= line");
    if (TakePrefix(rest, "#HF:id=")) return ReadId(rest);
    return Wrong("unknown #HF: line");
  }

  Status ReadVersion(std::string_view rest) {
    const std::string_view digits = rest.substr(0, rest.find(','));
    const auto version = ParseInteger(digits);
    if (!version || *version <= 0) return Wrong("bad format version");
    if (*version > kNodeManifestVersion) {
      return Unsupported(fmt::format("format version {}; this program reads versions up to {}",
                                     *version, kNodeManifestVersion));
    }
    if (annotated_ || !names_.empty()) {
      return Wrong("the #HF:v= line is not the first line");
    }
    rest.remove_prefix(digits.size());
    if (*version == kNodeManifestVersion) HF_TRY_STATUS(ReadClusterMark(rest));
    HashKey key{};
    if (!TakePrefix(rest, ",key=") || !ReadHex(rest, key)) return Wrong("bad hash key");
    manifest_.hash_key = key;
    annotated_ = true;
    return {};
  }

  Status ReadClusterMark(std::string_view& rest) {
    const auto take = [&rest](std::string_view name, size_t digits) -> std::optional<uint64_t> {
      if (!TakePrefix(rest, name)) return std::nullopt;
      const auto number = ReadHexNumber(rest.substr(0, digits), digits);
      if (number) rest.remove_prefix(digits);
      return number;
    };
    const auto cluster_id = take(",cluster=", 16);
    const auto group_id = take(",group=", 8);
    if (!cluster_id || !group_id) return Wrong("bad cluster or group id");
    manifest_.cluster = {.cluster_id = *cluster_id, .group_id = static_cast<uint32_t>(*group_id)};
    return {};
  }

  // The id of the file in the next line.
  Status ReadId(std::string_view rest) {
    if (pending_) return Wrong("two #HF:id lines in a row");
    LogFileEntry entry;
    entry.id = ReadHexNumber(rest, 16);
    if (!entry.id) return Wrong("bad file id");
    pending_ = std::move(entry);
    return {};
  }

  Status ReadFile(std::string_view line, bool retained) {
    Request words;
    if (!SplitQuoted(line, words)) return Wrong("unbalanced quotes");
    if (words.args.size() < 6 || words.args.size() % 2 != 0) {
      return Wrong("not of the form: file NAME seq NUMBER type LETTER");
    }
    LogFileEntry entry = std::exchange(pending_, std::nullopt).value_or(LogFileEntry{});
    std::string_view type;
    std::string_view log;
    for (size_t i = 0; i < words.args.size(); i += 2) {
      const std::string_view value = words.args[i + 1];
      if (EqualIgnoringCase(words.args[i], "file")) {
        entry.name = value;
      } else if (EqualIgnoringCase(words.args[i], "seq")) {
        const auto sequence = ParseInteger(value);
        if (!sequence || *sequence <= 0) return Wrong("bad sequence number");
        entry.sequence = *sequence;
      } else if (EqualIgnoringCase(words.args[i], "type")) {
        type = value;
      } else if (EqualIgnoringCase(words.args[i], "log")) {
        log = value;
      } else if (retained && EqualIgnoringCase(words.args[i], "id")) {
        entry.id = ReadHexNumber(value, 16);
        if (!entry.id) return Wrong("bad file id");
      }  // Redis, too, takes unknown keys as of a later version
    }
    if (entry.name.empty() || entry.sequence == 0 || type.size() != 1) {
      return Wrong("not of the form: file NAME seq NUMBER type LETTER");
    }
    if (entry.name.find_first_of(std::string_view("/\\\0", 3)) != std::string::npos ||
        entry.name == "." || entry.name == "..") {
      return Wrong("the file must be a name, not a path");
    }
    if (!names_.insert(entry.name).second) return Wrong("the file is listed twice");
    if (retained) return AddRetained(std::move(entry), type[0]);
    if (type[0] == static_cast<char>(LogFileType::kCheckpoint))
      return AddCheckpoint(std::move(entry), log);
    return Add(std::move(entry), type[0]);
  }

  Status AddRetained(LogFileEntry entry, char type) {
    std::vector<HistoryPeriod>& periods = manifest_.retained;
    entry.type = static_cast<LogFileType>(type);
    if (entry.type == LogFileType::kBase || (entry.type == LogFileType::kCheckpoint && entry.id)) {
      periods.push_back({.start = std::move(entry)});
      return {};
    }
    if (entry.type != LogFileType::kIncremental) return Wrong("bad type of a retained file");
    if (periods.empty()) periods.emplace_back();
    std::vector<LogFileEntry>& logs = periods.back().logs;
    if (!logs.empty() && entry.sequence <= logs.back().sequence)
      return Wrong("sequence numbers must ascend");
    logs.push_back(std::move(entry));
    return {};
  }

  Status AddCheckpoint(LogFileEntry entry, std::string_view log) {
    CheckpointEntry checkpoint{.name = std::move(entry.name), .sequence = entry.sequence};
    if (!entry.id) return Wrong("a checkpoint has no #HF:id line");
    checkpoint.id = *entry.id;
    HF_CHECK(checkpoint.sequence > 0 && !checkpoint.name.empty());
    if (!log.empty()) {
      checkpoint.log_sequence = ParseInteger(log);
      if (!checkpoint.log_sequence || *checkpoint.log_sequence <= 0)
        return Wrong("bad number of the first log file");
    }
    if (!manifest_.checkpoints.empty()) {
      const CheckpointEntry& last = manifest_.checkpoints.back();
      if (checkpoint.sequence <= last.sequence) return Wrong("sequence numbers must ascend");
      // nullopt is less than any number.
      if (last.log_sequence && checkpoint.log_sequence < last.log_sequence)
        return Wrong("the log of a newer checkpoint begins before that of an older checkpoint");
    }
    manifest_.checkpoints.push_back(std::move(checkpoint));
    return {};
  }

  // What no line alone shows.
  Status CheckWhole() {
    for (const HistoryPeriod& period : manifest_.retained) {
      if (period.logs.empty() || (!manifest_.base && manifest_.checkpoints.empty()))
        return Wrong("the retained files do not lead to a base file or a checkpoint");
    }
    if (manifest_.checkpoints.empty()) return {};
    if (manifest_.base) return Wrong("both a base file and a checkpoint are listed");
    if (manifest_.incremental.empty()) return {};
    // A cut may have left none: the next file has that number then.
    for (const CheckpointEntry& checkpoint : manifest_.checkpoints) {
      const size_t first = manifest_.FirstLogOf(checkpoint);
      const auto& files = manifest_.incremental;
      if (first < files.size() && files[first].sequence != *checkpoint.log_sequence)
        return Wrong("the first log file of a checkpoint is not listed");
    }
    return {};
  }

  Status Add(LogFileEntry entry, char type) {
    entry.type = static_cast<LogFileType>(type);
    switch (entry.type) {
      case LogFileType::kBase:
        if (manifest_.base) return Wrong("more than one base file is listed");
        manifest_.base = std::move(entry);
        return {};
      case LogFileType::kHistory:
        manifest_.history.push_back(std::move(entry));
        return {};
      case LogFileType::kIncremental:
        if (!manifest_.incremental.empty() &&
            entry.sequence <= manifest_.incremental.back().sequence) {
          return Wrong("sequence numbers must ascend");
        }
        manifest_.incremental.push_back(std::move(entry));
        return {};
      case LogFileType::kCheckpoint:
        break;  // AddCheckpoint's
    }
    return Wrong("unknown file type");
  }

  std::string_view text_;
  const std::string& path_;
  size_t at_ = 0;
  size_t line_number_ = 0;
  bool annotated_ = false;
  bool ended_ = false;
  std::optional<LogFileEntry> pending_;  // what the annotation before a file line said
  std::set<std::string> names_;
  Manifest manifest_;
};

Status AppendFileLine(std::string& out, const LogFileEntry& entry, bool annotated,
                      std::optional<int64_t> log_sequence = std::nullopt, bool retained = false) {
  HF_CHECK(!entry.name.empty() && entry.sequence > 0);
  if (annotated && entry.id && !retained) {
    out += fmt::format("#HF:id={:016x}\n", *entry.id);
  }
  std::string line = fmt::format("file {} seq {} type {}",
                                 NeedsQuotes(entry.name) ? DoubleQuoted(entry.name) : entry.name,
                                 entry.sequence, static_cast<char>(entry.type));
  if (log_sequence) line += fmt::format(" log {}", *log_sequence);
  if (retained) line.insert(0, kRetainedPrefix);
  if (retained && entry.id) line += fmt::format(" id {:016x}", *entry.id);
  line += '\n';
  if (line.size() > kMaxLineBytes) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the file name {} is too long for a manifest", entry.name));
  }
  out += line;
  return {};
}

}  // namespace

size_t Manifest::FirstLogOf(const CheckpointEntry& checkpoint) const {
  if (!checkpoint.log_sequence) return incremental.size();
  const auto first =
      std::ranges::lower_bound(incremental, *checkpoint.log_sequence, {}, &LogFileEntry::sequence);
  return static_cast<size_t>(first - incremental.begin());
}

std::vector<LogFileEntry> Manifest::TakeSupersededLog() {
  HF_CHECK(!checkpoints.empty());  // else a base may need them
  size_t needed = incremental.size();
  for (const CheckpointEntry& kept : checkpoints) needed = std::min(needed, FirstLogOf(kept));
  const auto end = incremental.begin() + static_cast<std::ptrdiff_t>(needed);
  std::vector<LogFileEntry> superseded(incremental.begin(), end);
  incremental.erase(incremental.begin(), end);
  return superseded;
}

std::vector<LogFileEntry> FilesOfPeriods(std::span<const HistoryPeriod> periods) {
  std::vector<LogFileEntry> files;
  for (const HistoryPeriod& period : periods) {
    HF_CHECK(!period.logs.empty());
    if (period.start) files.push_back(*period.start);
    files.insert(files.end(), period.logs.begin(), period.logs.end());
  }
  return files;
}

size_t Manifest::FirstConnectedPeriod() const {
  int64_t next = checkpoints.empty() ? 0 : checkpoints.back().log_sequence.value_or(0);
  if (!incremental.empty()) next = incremental.front().sequence;
  size_t first = retained.size();
  while (first > 0 && retained[first - 1].logs.back().sequence == next - 1)
    next = retained[--first].logs.front().sequence;
  return first;
}

Manifest Manifest::BeginningAt(size_t period) const {
  HF_CHECK(period >= FirstConnectedPeriod() && period < retained.size());
  Manifest earlier;
  earlier.hash_key = hash_key;
  earlier.history = history;
  earlier.retained = retained;
  earlier.retained.resize(period);
  for (LogFileEntry& file : FilesOfPeriods(std::span(retained).subspan(period))) {
    if (file.type == LogFileType::kIncremental) earlier.incremental.push_back(std::move(file));
  }
  earlier.incremental.insert(earlier.incremental.end(), incremental.begin(), incremental.end());
  const std::optional<LogFileEntry>& start = retained[period].start;
  if (start && start->type == LogFileType::kCheckpoint) {
    earlier.checkpoints.push_back({.name = start->name,
                                   .sequence = start->sequence,
                                   .id = start->id.value_or(0),
                                   .log_sequence = earlier.incremental.front().sequence});
  } else {
    earlier.base = start;
  }
  return earlier;
}

Result<Manifest> ParseManifest(std::string_view text, const std::string& path) {
  return ManifestReader(text, path).Read();
}

Result<std::string> FormatManifest(const Manifest& manifest) {
  const bool annotated = manifest.hash_key.has_value();
  HF_CHECK(annotated || !manifest.cluster);
  std::string out;
  if (annotated) {
    out += fmt::format("#HF:v={}", manifest.cluster ? kNodeManifestVersion : kManifestVersion);
    if (manifest.cluster) {
      out += fmt::format(",cluster={:016x},group={:08x}", manifest.cluster->cluster_id,
                         manifest.cluster->group_id);
    }
    out += ",key=";
    for (uint8_t byte : *manifest.hash_key) out += fmt::format("{:02x}", byte);
    out += '\n';
  }
  HF_CHECK(annotated || manifest.retained.empty());
  for (const LogFileEntry& entry : FilesOfPeriods(manifest.retained))
    HF_TRY_STATUS(AppendFileLine(out, entry, annotated, std::nullopt, /*retained=*/true));
  if (manifest.base) {
    HF_CHECK(manifest.base->type == LogFileType::kBase);
    HF_TRY_STATUS(AppendFileLine(out, *manifest.base, annotated));
  }
  HF_CHECK(manifest.checkpoints.empty() || annotated);
  HF_CHECK(manifest.checkpoints.empty() || !manifest.base);
  for (const CheckpointEntry& checkpoint : manifest.checkpoints) {
    const LogFileEntry line{checkpoint.name, checkpoint.sequence, LogFileType::kCheckpoint,
                            checkpoint.id};
    HF_TRY_STATUS(AppendFileLine(out, line, annotated, checkpoint.log_sequence));
  }
  for (const LogFileEntry& entry : manifest.history) {
    HF_CHECK(entry.type == LogFileType::kHistory);
    HF_TRY_STATUS(AppendFileLine(out, entry, annotated));
  }
  int64_t sequence = 0;
  for (const LogFileEntry& entry : manifest.incremental) {
    HF_CHECK(entry.type == LogFileType::kIncremental);
    HF_CHECK(entry.sequence > std::exchange(sequence, entry.sequence));
    HF_TRY_STATUS(AppendFileLine(out, entry, annotated));
  }
  if (annotated) out += fmt::format("{}{:08x}\n", kEndPrefix, Crc32c(0, out));
  return out;
}

Result<Manifest> ReadManifest(FileSystem& fs, const std::string& path) {
  const auto file = HF_TRY(fs.Open(path, {}));
  const uint64_t size = HF_TRY(file->Size());
  if (size > kMaxManifestBytes) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("manifest {}: the file is too large ({} bytes)", path, size));
  }
  std::string text(size, '\0');
  text.resize(HF_TRY(file->ReadAt(0, text)));
  return ParseManifest(text, path);
}

Status WriteManifest(FileSystem& fs, const std::string& path, const Manifest& manifest) {
  const std::string text = HF_TRY(FormatManifest(manifest));
  // A manifest that cannot be read back must never replace one that can.
  HF_CHECK(ParseManifest(text, path) == manifest);
  const std::string directory = DirectoryOf(path);
  const std::string name =
      path.substr(path.rfind('/') == std::string::npos ? 0 : path.rfind('/') + 1);
  const std::string temporary = JoinPath(directory, "temp-" + name);  // as Redis names it
  {
    const auto file = HF_TRY(fs.Open(temporary, {.write = true, .create = true}));
    HF_TRY_STATUS(file->Truncate(0));
    const std::string_view part = text;
    HF_TRY_STATUS(file->WriteAt(0, {&part, 1}));
    HF_TRY_STATUS(file->Sync());
  }
  HF_TRY_STATUS(fs.Rename(temporary, path));
  return fs.SyncDirectory(directory);
}

std::string BaseFileName(std::string_view append_filename, int64_t sequence) {
  return fmt::format("{}.{}.base.aof", append_filename, sequence);
}

std::string IncrementalFileName(std::string_view append_filename, int64_t sequence) {
  return fmt::format("{}.{}.incr.aof", append_filename, sequence);
}

std::string ManifestFileName(std::string_view append_filename) {
  return fmt::format("{}.manifest", append_filename);
}

std::string CheckpointName(std::string_view append_filename, int64_t sequence) {
  return fmt::format("{}.{}.checkpoint", append_filename, sequence);
}

std::string JoinPath(std::string_view directory, std::string_view name) {
  if (directory.empty() || directory == ".") return std::string(name);
  return fmt::format("{}{}{}", directory, directory.ends_with('/') ? "" : "/", name);
}

std::string DirectoryOf(std::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return ".";
  return std::string(path.substr(0, std::max<size_t>(slash, 1)));
}

}  // namespace holdfast::aof
