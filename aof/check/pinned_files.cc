#include "aof/check/pinned_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <ranges>
#include <string_view>
#include <thread>
#include <utility>

#include "aof/format/frame.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr uint64_t kPinnedScanBytes = uint64_t{64} << 10;
constexpr uint64_t kLongestZeroScanBytes = uint64_t{2} << 20;
constexpr std::chrono::milliseconds kWaitForRunningWrite(50);

class FrozenFile final : public File {
 public:
  FrozenFile(std::shared_ptr<File> file, uint64_t size) : file_(std::move(file)), size_(size) {}

  Result<size_t> ReadAt(uint64_t offset, std::span<char> buffer) override {
    if (offset >= size_) return size_t{0};
    return file_->ReadAt(offset, buffer.first(std::min<uint64_t>(buffer.size(), size_ - offset)));
  }
  Result<uint64_t> Size() override { return size_; }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override { return {}; }
  Status Sync() override { return {}; }
  Status Truncate(uint64_t) override { return {}; }

 private:
  const std::shared_ptr<File> file_;
  const uint64_t size_;
};

// Returns an offset after which the file has only holes. Most file systems count the space that a
// log has preallocated as one, which saves reading up to 56 MB of zeros.
uint64_t OffsetOfLastHole(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return UINT64_MAX;
  off_t end = 0;
  for (off_t data = 0; end >= 0 && (data = ::lseek(fd, end, SEEK_DATA)) >= 0;)
    end = ::lseek(fd, data, SEEK_HOLE);
  const bool is_known = end > 0 && errno == ENXIO;
  ::close(fd);
  return is_known ? static_cast<uint64_t>(end) : UINT64_MAX;
}

Result<uint64_t> WrittenSize(const std::shared_ptr<File>& file, const std::string& path) {
  FrozenFile data(file, std::min(HF_TRY(file->Size()), OffsetOfLastHole(path)));
  return SizeWithoutZeros(data);
}

// The present end may lie inside a write. The header of a later frame shows where that write ends.
Result<uint64_t> SizeAfterRunningWrite(const std::shared_ptr<File>& file, const std::string& path,
                                       uint64_t file_id) {
  const uint64_t begin = HF_TRY(WrittenSize(file, path));
  std::this_thread::sleep_for(kWaitForRunningWrite);
  const uint64_t end = HF_TRY(WrittenSize(file, path));
  std::string piece;
  for (uint64_t offset = begin; offset < end; offset += kPinnedScanBytes) {
    piece.resize(kPinnedScanBytes + kMaxAnnotationBytes);
    const std::string_view text(piece.data(), HF_TRY(file->ReadAt(offset, piece)));
    for (size_t at = 0; (at = text.find(kAnnotationPrefix, at)) != std::string_view::npos; ++at) {
      if (ParseFrameHeader(text.substr(at), file_id)) return offset + at;
    }
  }
  return end;
}

}  // namespace

Result<uint64_t> SizeWithoutZeros(File& file) {
  std::string piece;
  uint64_t step = kPinnedScanBytes;
  for (uint64_t end = HF_TRY(file.Size()); end > 0;) {
    const uint64_t begin = end - std::min(end, step);
    step = std::min(2 * step, kLongestZeroScanBytes);
    piece.resize(end - begin);
    piece.resize(HF_TRY(file.ReadAt(begin, piece)));
    const size_t last = piece.find_last_not_of('\0');
    HF_CHECK(piece.size() <= end - begin);
    if (last != std::string::npos) return begin + last + 1;
    end = begin;
  }
  return uint64_t{0};
}

std::unique_ptr<File> FreezeFile(std::shared_ptr<File> file, uint64_t size) {
  HF_CHECK(file != nullptr);
  return std::make_unique<FrozenFile>(std::move(file), size);
}

Status PinnedFiles::Pin(const std::string& path) {
  if (pinned_.contains(path)) return {};
  auto file = files_.Open(path, {});
  if (!file && file.error().code == ErrorCode::kNotFound) return {};
  if (!file) return std::unexpected(std::move(file).error());
  const uint64_t size = HF_TRY((*file)->Size());
  pinned_[path] = {*std::move(file), size};
  return {};
}

// The newest file is measured first. If it has a frame by then, the older ones are complete.
Status PinnedFiles::PinLog(std::span<const LogSource> sources) {
  for (const LogSource& source : sources) HF_TRY_STATUS(Pin(source.path));
  bool has_listed_successor = false;
  for (const LogSource& source : std::views::reverse(sources)) {
    const bool complete = std::exchange(has_listed_successor, source.listed);
    const auto found = pinned_.find(source.path);
    if (found == pinned_.end() || source.base) continue;
    auto& [file, size] = found->second;
    std::string head(kMaxAnnotationBytes, '\0');
    head.resize(HF_TRY(file->ReadAt(0, head)));
    if (const auto parsed = ParseFileHeader(head)) {
      size = HF_TRY(complete ? WrittenSize(file, source.path)
                             : SizeAfterRunningWrite(file, source.path, parsed->header.file_id));
    } else if (!source.listed && head.find_first_not_of('\0') == std::string::npos) {
      size = 0;  // The server is just creating this file.
    }
  }
  return {};
}

Result<std::unique_ptr<File>> PinnedFiles::Open(const std::string& path, OpenMode mode) {
  const auto found = pinned_.find(path);
  if (found == pinned_.end() || mode.write) return files_.Open(path, mode);
  return FreezeFile(found->second.file, found->second.size);
}

}  // namespace holdfast::aof
