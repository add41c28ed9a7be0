#include "engine/replication/data_set_file.h"

#include <fmt/core.h>

#include <array>
#include <cstddef>
#include <memory>
#include <string_view>

#include "aof/format/crc32c.h"
#include "aof/format/manifest.h"
#include "engine/config/conf_rewrite.h"
#include "engine/core/core.h"
#include "engine/core/data_set_id.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/support/parse_text.h"
#include "holdfast/result.h"

namespace holdfast {
namespace {

// These words are stored on disk.
constexpr std::string_view kDataSetFileStart = "holdfast-identity-1";
constexpr std::string_view kAbsentWord = ",";
constexpr std::string_view kStoppedWord = "stopped";
constexpr std::string_view kFollowsWord = "follows";

Result<std::string> ReadDataSetLine(FileSystem& files, const std::string& path) {
  const std::unique_ptr<File> file = HF_TRY(files.Open(path, {}));
  std::array<char, 1024> buffer{};
  const size_t size = HF_TRY(file->ReadAt(0, buffer));
  return std::string(buffer.data(), size);
}

}  // namespace

std::string DataSetFile::Path() const {
  return aof::JoinPath(directory_.LogDirectory(),
                       core_.config().Text("appendfilename") + ".identity");
}

// The checksum includes the hash key, so a file that has outlived its data does not count.
std::string DataSetFile::Format(const DataSetRecord& record) const {
  const std::string text = fmt::format("{} {} {} {} ", kDataSetFileStart,
                                       IsDataSet(record.data_set) ? record.data_set : kAbsentWord,
                                       record.primary.empty() ? kAbsentWord : record.primary,
                                       record.stopped ? kStoppedWord : kFollowsWord);
  const aof::HashKey key = directory_.HashKey();
  const uint32_t of_key = aof::Crc32c(0, std::string(key.begin(), key.end()));
  return fmt::format("{}{:08x}\n", text, aof::Crc32c(of_key, text));
}

// Formatting the result again checks the checksum and all other bytes.
std::optional<DataSetRecord> DataSetFile::Read() {
  const Result<std::string> line = ReadDataSetLine(core_.file_system(), Path());
  if (!line && line.error().code == ErrorCode::kNotFound) return std::nullopt;
  const std::string text = line.value_or("");
  std::string_view rest = text;
  const auto next_word = [&rest] {
    const std::string_view word = TakeUntil(rest, " ");
    return std::string(word == kAbsentWord ? "" : word);
  };
  next_word();
  const DataSetRecord record{
      .data_set = next_word(), .primary = next_word(), .stopped = next_word() == kStoppedWord};
  if (Format(record) == text) return stored_ = record;
  core_.Report(
      LogLevel::kWarning,
      fmt::format("Replication: the store counts as a new data set, because {}",
                  line ? Path() + " is damaged or belongs to other data" : line.error().message));
  return std::nullopt;
}

// A full disk must not stop the replication, so a failure is only reported.
void DataSetFile::Write(const DataSetRecord& record) {
  constexpr int64_t kRetryMs = 1000;
  if (record == stored_ || core_.clock().MonotonicMs() < retry_at_ms_) return;
  const Status written = config::ReplaceFile(core_.file_system(), Path(), Format(record));
  if (written) {
    stored_ = record;
  } else if (retry_at_ms_ == 0) {
    core_.Report(LogLevel::kWarning,
                 "Replication: the identity of the data set cannot be stored yet: " +
                     written.error().message);
  }
  retry_at_ms_ = written ? 0 : core_.clock().MonotonicMs() + kRetryMs;
}

}  // namespace holdfast
