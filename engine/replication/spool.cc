#include "engine/replication/spool.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "engine/core/nameless_file.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

size_t TakeFront(std::string& bytes, std::span<char> room) {
  const size_t taken = bytes.copy(room.data(), room.size());
  bytes.erase(0, taken);
  return taken;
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

Status SpoolFile::CheckSize(uint64_t bytes) const {
  if (bytes <= limit_) return {};
  return MakeError(ErrorCode::kNoSpace,
                   fmt::format("it is larger than the {} bytes that 'repl-spool-limit' allows, "
                               "which is half of the free disk space by default",
                               limit_));
}

Status SpoolFile::Append(std::string_view bytes) {
  HF_TRY_STATUS(CheckSize(size_ + bytes.size()));
  HF_TRY_STATUS(file_->WriteAt(size_, {&bytes, 1}));
  size_ += bytes.size();
  return {};
}

void Spool::Push(std::string_view bytes) {
  if (file_ == nullptr && !full() && front_.size() + bytes.size() <= kMemoryBytes) {
    front_ += bytes;
    return;
  }
  if (file_ == nullptr && !full()) {
    HF_CHECK(file_read_ == 0);
    if (Result<SpoolFile> created = SpoolFile::Create(core_))
      file_ = std::make_unique<SpoolFile>(*std::move(created));
  }
  if (full() || file_ == nullptr || !file_->Append(bytes)) overflow_ += bytes;
}

Result<size_t> Spool::Pop(std::span<char> room) {
  if (!front_.empty()) return TakeFront(front_, room);
  if (file_ != nullptr && file_read_ < file_->size()) {
    room = room.first(std::min<uint64_t>(room.size(), file_->size() - file_read_));
    const size_t read = HF_TRY(file_->file().ReadAt(file_read_, room));
    if (read != room.size()) return MakeError(ErrorCode::kIoError, "the spool file is cut short");
    file_read_ += read;
    if (file_read_ == file_->size()) {
      file_.reset();
      file_read_ = 0;
    }
    return read;
  }
  file_.reset();
  return TakeFront(overflow_, room);
}

uint64_t Spool::size() const {
  HF_DCHECK(file_ != nullptr ? file_read_ <= file_->size() : file_read_ == 0);
  return front_.size() + (file_ == nullptr ? 0 : file_->size() - file_read_) + overflow_.size();
}

}  // namespace holdfast
