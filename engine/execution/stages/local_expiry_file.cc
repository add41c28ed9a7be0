#include "engine/execution/stages/local_expiry_file.h"

#include <fmt/core.h>

#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/format/request_parser.h"
#include "engine/core/core.h"
#include "engine/execution/stages/local_expiries.h"
#include "holdfast/file_system.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

constexpr std::string_view kLocalExpiryFileName = "replica-expiries";
constexpr std::string_view kUnfinishedSuffix = ".tmp";

// A record is a RESP array of the database, the time, the key and perhaps a field.
void AppendLocalExpiry(std::string& out, const LocalExpiries::Record& record) {
  const IntegerText database(record.name.database);
  const IntegerText time(record.deadline.expiry_ms);
  std::vector<std::string_view> words = {database.view(), time.view(), record.name.key};
  if (record.name.field) words.emplace_back(*record.name.field);
  aof::AppendRequest(out, words);
}

}  // namespace

void LocalExpiryFile::Open(const std::string& directory) {
  path_ = fmt::format("{}/{}", directory, kLocalExpiryFileName);
  if (!core_.write_verdict().HasPrimary()) return;
  if (const Status read = Read(); !read && read.error().code != ErrorCode::kNotFound) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("Keys that clients have written to this replica may stay in the store "
                             "after they expire: {}",
                             read.error().message));
  }
}

Status LocalExpiryFile::Read() {
  const std::unique_ptr<File> file = HF_TRY(core_.file_system().Open(path_, {}));
  std::string bytes(HF_TRY(file->Size()), '\0');
  bytes.resize(HF_TRY(file->ReadAt(0, bytes)));
  aof::RequestParser parser({.max_bulk_bytes = bytes.size(), .strict = true});
  aof::Request request;
  for (std::string_view rest = bytes; !rest.empty(); rest.remove_prefix(parser.consumed())) {
    const std::vector<std::string_view>& words = request.args;
    const bool is_record = parser.Parse(rest, request) == aof::RequestParser::Outcome::kComplete &&
                           (words.size() == 3 || words.size() == 4);
    const std::optional<int64_t> database = is_record ? ParseInteger(words[0]) : std::nullopt;
    const std::optional<int64_t> time = is_record ? ParseInteger(words[1]) : std::nullopt;
    if (!database || !time || *database < 0 || *time < 0)
      return MakeError(ErrorCode::kCorruption, path_ + " is damaged");
    if (*database >= core_.keyspace().databases()) continue;
    LocalExpiries::Name name{.database = static_cast<int>(*database), .key = std::string(words[2])};
    if (words.size() == 4) name.field.emplace(words[3]);
    expiries_.Set(std::move(name), *time);
  }
  return {};
}

// The records are listed in pieces, so that writers do not wait for the whole file.
Status LocalExpiryFile::Write() {
  constexpr size_t kRecordsPerPiece = 1024;
  FileSystem& files = core_.file_system();
  if (expiries_.size() == 0) {
    const Status removed = files.Unlink(path_);
    return removed || removed.error().code == ErrorCode::kNotFound ? Status{} : removed;
  }
  const std::string unfinished = path_ + std::string(kUnfinishedSuffix);
  const std::unique_ptr<File> file =
      HF_TRY(files.Open(unfinished, {.write = true, .create = true, .like = path_}));
  HF_TRY_STATUS(file->Truncate(0));
  // The bound ends the loop even if clients add records faster than they are written.
  const size_t most_pieces = 2 * expiries_.size() / kRecordsPerPiece + 1;
  LocalExpiries::Deadline after;
  uint64_t size = 0;
  for (size_t i = 0; i < most_pieces; ++i) {
    const auto records = expiries_.List(after, INT64_MAX, kRecordsPerPiece);
    if (records.empty()) break;
    after = records.back().deadline;
    std::string piece;
    for (const LocalExpiries::Record& record : records) AppendLocalExpiry(piece, record);
    const std::string_view parts[] = {piece};
    HF_TRY_STATUS(file->WriteAt(size, parts));
    size += piece.size();
  }
  return files.Rename(unfinished, path_);
}

void LocalExpiryFile::Save() {
  const uint64_t version = expiries_.version();
  if (path_.empty() || version == saved_version_) return;
  const Status written = Write();
  if (written) {
    saved_version_ = version;
    is_failing_ = false;
    return;
  }
  static_cast<void>(core_.file_system().Unlink(path_ + std::string(kUnfinishedSuffix)));
  if (std::exchange(is_failing_, true)) return;
  core_.Report(LogLevel::kWarning,
               fmt::format("The expiration times that clients have set on this replica cannot be "
                           "saved for a restart: {}",
                           written.error().message));
}

// The interval grows with the file, so that saving takes a small share of the time.
void LocalExpiryFile::SaveIfDue() {
  constexpr int64_t kLeastIntervalMs = 1000;
  constexpr size_t kRecordsPerMs = 50;
  if (expiries_.version() == saved_version_ || core_.clock().MonotonicMs() < next_save_ms_) return;
  Save();
  next_save_ms_ = core_.clock().MonotonicMs() + kLeastIntervalMs +
                  static_cast<int64_t>(expiries_.size() / kRecordsPerMs);
}

}  // namespace holdfast
