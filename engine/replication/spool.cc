#include "engine/replication/spool.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "engine/core/core.h"
#include "engine/core/nameless_file.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

size_t TakeFront(std::string& bytes, std::span<char> room) {
  const size_t taken = bytes.copy(room.data(), room.size());
  bytes.erase(0, taken);
  return taken;
}

Status CheckSpoolLimit(uint64_t bytes, uint64_t limit) {
  if (bytes <= limit) return {};
  return MakeError(ErrorCode::kNoSpace,
                   fmt::format("it is larger than the {} bytes that 'repl-spool-limit' allows, "
                               "which depends on the free disk space by default",
                               limit));
}

}  // namespace

Result<SpoolFile> SpoolFile::Create(Core& core) {
  std::string directory = core.config().Text("dir");
  Result<std::unique_ptr<File>> file;
  if (!core.in_memory()) file = CreateNamelessFile(core, directory);
  if (core.in_memory() || (!file && core.keyspace().cold_store() == nullptr)) {
    std::error_code ignored;
    directory = std::filesystem::temp_directory_path(ignored);
    file = CreateNamelessFile(core, directory);
  }
  if (!file) return std::unexpected(file.error());
  return Adopt(core, *std::move(file), directory);
}

Result<SpoolFile> SpoolFile::Adopt(Core& core, std::unique_ptr<File> file,
                                   const std::string& directory) {
  auto limit = static_cast<uint64_t>(core.config().Integer("repl-spool-limit"));
  if (limit == 0) limit = HF_TRY(core.file_system().FreeBytes(directory)) / 2;
  return SpoolFile(std::move(file), limit);
}

Status SpoolFile::CheckSize(uint64_t bytes) const { return CheckSpoolLimit(bytes, limit_); }

Status SpoolFile::Append(std::string_view bytes) {
  HF_TRY_STATUS(CheckSize(size_ + bytes.size()));
  HF_TRY_STATUS(file_->WriteAt(size_, {&bytes, 1}));
  size_ += bytes.size();
  return {};
}

void Spool::Push(std::string_view bytes) {
  if (files_.empty() && !full() && front_.size() + bytes.size() <= kMemoryBytes) {
    front_ += bytes;
    return;
  }
  if (!full()) written_ = Write(bytes);
  if (!written_) overflow_ += bytes;
}

// The files grow with the queue, so that few are open, and space is still freed as they are read.
Status Spool::Write(std::string_view bytes) {
  constexpr uint64_t kPartOfLimit = 16;
  constexpr uint64_t kPartOfQueue = 4;
  constexpr uint64_t kSmallFileBytes = uint64_t{4} << 20;
  const uint64_t most_file_bytes =
      std::min(limit_ / kPartOfLimit, std::max(kSmallFileBytes, file_bytes_ / kPartOfQueue));
  if (files_.empty()) {
    files_.push_back(HF_TRY(create_file_()));
    limit_ = files_.back().limit();
  } else if (files_.back().size() > most_file_bytes) {
    // If no further file can be opened, the last one grows instead.
    if (Result<SpoolFile> file = create_file_()) files_.push_back(*std::move(file));
  }
  HF_TRY_STATUS(CheckSpoolLimit(file_bytes_ + bytes.size(), limit_));
  HF_TRY_STATUS(files_.back().Append(bytes));
  file_bytes_ += bytes.size();
  return {};
}

Result<size_t> Spool::Pop(std::span<char> room) {
  if (!front_.empty()) return TakeFront(front_, room);
  if (file_bytes_ == 0) {
    files_.clear();  // A write that has failed may have left an empty file.
    return TakeFront(overflow_, room);
  }
  const SpoolFile& first = files_.front();
  HF_CHECK(file_read_ < first.size());
  room = room.first(std::min<uint64_t>(room.size(), first.size() - file_read_));
  const size_t read = HF_TRY(first.file().ReadAt(file_read_, room));
  if (read != room.size()) return MakeError(ErrorCode::kIoError, "the spool file is cut short");
  file_read_ += read;
  if (file_read_ == first.size()) {
    file_bytes_ -= std::exchange(file_read_, 0);
    files_.pop_front();
  }
  return read;
}

}  // namespace holdfast
