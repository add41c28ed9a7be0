#include "snapshot/env/landing_files.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// A block is longer than this only if a key's name is.
constexpr size_t kFirstBytes = size_t{128} << 10;
// The last block, and behind it filter and index.
constexpr size_t kLastBytes = size_t{1} << 20;

}  // namespace

class LandingFiles::Ends {
 public:
  void Append(std::string_view bytes) {
    const std::lock_guard lock(mutex_);
    first_ += bytes.substr(0, kFirstBytes - first_.size());
    if (size_ + bytes.size() > kFirstBytes) last_.reserve(kLastBytes);
    while (!bytes.empty()) {
      const std::string_view part = bytes.substr(0, kLastBytes - size_ % kLastBytes);
      last_.replace(size_ % kLastBytes, part.size(), part);
      size_ += part.size();
      bytes.remove_prefix(part.size());
    }
    HF_CHECK(first_.size() <= kFirstBytes && last_.size() == std::min<uint64_t>(size_, kLastBytes));
  }
  // False: it is not all there.
  bool Read(uint64_t at, size_t count, char* to, rocksdb::Slice* result) const {
    const std::lock_guard lock(mutex_);
    const uint64_t last_at = size_ - last_.size();
    if (at >= last_at && at <= size_) {
      count = std::min<uint64_t>(count, size_ - at);
      const size_t copied = last_.copy(to, count, at % kLastBytes);
      *result = {to, copied + last_.copy(to + copied, count - copied)};
      return true;
    }
    if (at + count > first_.size()) return false;
    *result = {to, first_.copy(to, count, at)};
    return true;
  }
  void Note(const IOStatus& met) {
    const std::lock_guard lock(mutex_);
    if (met_.ok()) met_ = met;
  }
  IOStatus met() const {
    const std::lock_guard lock(mutex_);
    return met_;
  }

 private:
  mutable std::mutex mutex_;  // guards what follows
  std::string first_;
  std::string last_;  // It is a ring buffer, indexed by the position in the file.
  uint64_t size_ = 0;
  IOStatus met_;
};

namespace {

using Ends = LandingFiles::Ends;

class Writer final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  Writer(std::unique_ptr<rocksdb::FSWritableFile> file, std::shared_ptr<Ends> ends)
      : FSWritableFileOwnerWrapper(std::move(file)), ends_(std::move(ends)) {}
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    IOStatus written = FSWritableFileOwnerWrapper::Append(data, options, context);
    if (written.ok()) ends_->Append({data.data(), data.size()});
    return written;
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* context) override {
    return Append(data, options, context);
  }

 private:
  const std::shared_ptr<Ends> ends_;
};

class Reader final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  Reader(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::shared_ptr<Ends> ends)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), ends_(std::move(ends)) {}
  IOStatus Read(uint64_t at, size_t count, const IOOptions& options, rocksdb::Slice* result,
                char* scratch, IODebugContext* context) const override {
    if (ends_->Read(at, count, scratch, result)) return IOStatus::OK();
    IOStatus read =
        FSRandomAccessFileOwnerWrapper::Read(at, count, options, result, scratch, context);
    if (!read.ok()) ends_->Note(read);
    return read;
  }

 private:
  const std::shared_ptr<Ends> ends_;
};

}  // namespace

bool LandingFiles::Own(std::string_view path) {
  return path.substr(path.rfind('/') + 1).starts_with(kLandingName);
}

std::shared_ptr<Ends> LandingFiles::Find(const std::string& path) const {
  HF_CHECK(Own(path));
  const std::lock_guard lock(mutex_);
  const auto found = files_.find(path);
  return found == files_.end() ? nullptr : found->second;
}

std::unique_ptr<rocksdb::FSWritableFile> LandingFiles::Written(
    const std::string& path, std::unique_ptr<rocksdb::FSWritableFile> file) {
  HF_CHECK(Own(path) && file != nullptr);
  auto ends = std::make_shared<Ends>();
  const std::lock_guard lock(mutex_);
  files_.insert_or_assign(path, ends);
  return std::make_unique<Writer>(std::move(file), std::move(ends));
}

std::unique_ptr<rocksdb::FSRandomAccessFile> LandingFiles::Read(
    const std::string& path, std::unique_ptr<rocksdb::FSRandomAccessFile> file) {
  std::shared_ptr<Ends> ends = Find(path);
  if (ends == nullptr) return file;
  return std::make_unique<Reader>(std::move(file), std::move(ends));
}

IOStatus LandingFiles::Met(const std::string& path) const {
  const std::shared_ptr<Ends> ends = Find(path);
  return ends == nullptr ? IOStatus::OK() : ends->met();
}

void LandingFiles::Forget(const std::string& path) {
  HF_CHECK(Own(path));
  const std::lock_guard lock(mutex_);
  files_.erase(path);
}

}  // namespace holdfast::snapshot
