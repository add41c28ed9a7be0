#include "snapshot/sstable/table_bytes.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "aof/posix_file_system.h"
#include "holdfast/check.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

// Direct reads need this alignment, and a bad sector makes so much unreadable.
constexpr uint64_t kTablePageBytes = 4096;

uint64_t RoundUpToTablePage(uint64_t bytes) {
  return (bytes + kTablePageBytes - 1) / kTablePageBytes * kTablePageBytes;
}

// RocksDB passes on only the text of an error. Disks and file systems with checksums of their own
// report damage with these.
bool MeansBadSector(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  return std::ranges::any_of(std::array{EIO, EBADMSG, EUCLEAN, ENODATA, EILSEQ}, [&](int error) {
    return text.contains(std::generic_category().message(error));
  });
}

}  // namespace

std::unique_ptr<TableBytes> TableBytes::Open(rocksdb::FileSystem& disk, const std::string& path) {
  aof::KeepStandardDescriptors();
  uint64_t size = 0;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  rocksdb::IOStatus opened = disk.GetFileSize(path, {}, &size, nullptr);
  if (opened.ok()) opened = disk.NewRandomAccessFile(path, {}, &file, nullptr);
  if (opened.ok()) return std::make_unique<TableBytes>(std::move(file), size);
  auto bytes = std::make_unique<TableBytes>(nullptr, 0);
  bytes->is_missing_ = opened.IsPathNotFound() || opened.IsNotFound();
  if (MeansBadSector(opened)) bytes->bad_pages_.insert(0);
  if (!bytes->is_missing_) bytes->NoteFailure(opened);
  return bytes;
}

// Some file systems accept O_DIRECT and then refuse the reads.
std::unique_ptr<TableBytes> TableBytes::OpenDirect(const std::string& path) {
  aof::KeepStandardDescriptors();
  rocksdb::FileSystem& disk = *rocksdb::FileSystem::Default();
  rocksdb::FileOptions options;
  options.use_direct_reads = true;
  uint64_t size = 0;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  if (!disk.GetFileSize(path, {}, &size, nullptr).ok() ||
      !disk.NewRandomAccessFile(path, options, &file, nullptr).ok() ||
      kTablePageBytes % file->GetRequiredBufferAlignment() != 0)
    return nullptr;
  auto bytes = std::make_unique<TableBytes>(std::move(file), size);
  bytes->Read(0, 1);
  return bytes->failure() ? std::move(bytes) : nullptr;
}

std::string_view TableBytes::Read(uint64_t at, uint64_t count) {
  if (at < window_at_ || at + count > window_at_ + window_.size()) {
    const uint64_t ahead = std::min(at + read_ahead_bytes_, size_);
    Fill(at - at % kTablePageBytes, RoundUpToTablePage(std::max(at + count, ahead)));
  }
  HF_CHECK(at >= window_at_ && at - window_at_ + count <= window_.size());
  return window_.substr(at - window_at_, count);
}

void TableBytes::Fill(uint64_t at, uint64_t end) {
  HF_CHECK(at <= end && at % kTablePageBytes == 0 && end % kTablePageBytes == 0);
  buffer_.assign(end - at + kTablePageBytes, '\0');
  const auto address = reinterpret_cast<uintptr_t>(buffer_.data());
  char* const to = buffer_.data() + (RoundUpToTablePage(address) - address);
  HF_CHECK(to + (end - at) <= buffer_.data() + buffer_.size());
  window_ = {to, end - at};
  window_at_ = at;
  end = std::min(end, RoundUpToTablePage(size_));
  if (at >= end || !failure_) return;
  const bool known_bad = bad_pages_.lower_bound(at) != bad_pages_.lower_bound(end);
  if (!known_bad && ReadPages(at, end - at, to)) return;
  for (uint64_t page = at; page < end && failure_; page += kTablePageBytes) {
    if (!bad_pages_.contains(page) && !ReadPages(page, kTablePageBytes, to + (page - at)))
      bad_pages_.insert(page);
  }
}

bool TableBytes::ReadPages(uint64_t at, uint64_t count, char* to) {
  HF_CHECK(file_ != nullptr && at % kTablePageBytes == 0);
  rocksdb::Slice read;
  const rocksdb::IOStatus status = file_->Read(at, count, {}, &read, to, nullptr);
  if (!status.ok()) {
    std::memset(to, 0, count);
    NoteFailure(status);
    return false;
  }
  HF_CHECK(read.size() <= count);
  if (read.data() != to) std::memmove(to, read.data(), read.size());
  if (read.size() < count) size_ = std::min(size_, at + read.size());
  bytes_read_ += read.size();
  return true;
}

void TableBytes::NoteFailure(const rocksdb::Status& status) {
  if (failure_ && !MeansBadSector(status)) failure_ = FromRocks(status, "reading a table");
}

bool TableBytes::SectorsAreStillBad() {
  constexpr size_t kMostRetriedPages = 16;
  if (file_ == nullptr) return true;
  const std::vector<uint64_t> pages(bad_pages_.begin(), bad_pages_.end());
  for (size_t i = 0; i < pages.size(); i += pages.size() / kMostRetriedPages + 1) {
    bad_pages_.erase(pages[i]);
    Fill(pages[i], pages[i] + kTablePageBytes);
    if (!bad_pages_.contains(pages[i])) return false;
  }
  return failure_.has_value();
}

}  // namespace holdfast::snapshot
