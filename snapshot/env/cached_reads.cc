#include "snapshot/env/cached_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/env/read_ahead_window.h"

namespace holdfast::snapshot {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr std::chrono::microseconds kTimeoutOfAscendingRead = std::chrono::hours(24);

bool MustNotWait(const IOOptions& options) { return options.timeout == kTimeoutOfCachedRead; }

IOStatus SystemError(const std::string& doing, int error) {
  const std::string reason = std::generic_category().message(error);
  return error == ENOENT ? IOStatus::PathNotFound(doing, reason) : IOStatus::IOError(doing, reason);
}

// RocksDB does not say when it has finished opening a table. So a table counts as being opened
// during the call that opens its file, during the first reads of the file, and briefly after each
// of these.
class TableOpenings {
 public:
  // These read the footer, the list of blocks, the properties, the range deletions, the dictionary,
  // the index and the filter.
  static constexpr int kReadsOfOpening = 7;

  class Call {
   public:
    explicit Call(TableOpenings& openings) : openings_(openings) { ++openings_.calls_; }
    ~Call() {
      openings_.next_call_by_ = Clock::now() + kLongestGap;
      const int calls_before = openings_.calls_--;
      HF_CHECK(calls_before > 0);
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

   private:
    TableOpenings& openings_;
  };

  bool Any() const { return calls_ > 0 || Clock::now() < next_call_by_.load(); }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::microseconds kLongestGap{200};

  std::atomic<int> calls_{0};
  std::atomic<Clock::time_point> next_call_by_{};
};

// RocksDB's own class does not expose its file descriptor.
class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(int fd, std::string path, std::shared_ptr<TableOpenings> openings)
      : fd_(fd), path_(std::move(path)), openings_(std::move(openings)) {
    HF_CHECK(fd_ >= 0 && openings_ != nullptr);
  }
  ~TableFile() override { ::close(fd_); }
  TableFile(const TableFile&) = delete;
  TableFile& operator=(const TableFile&) = delete;

  IOStatus Read(uint64_t at, size_t count, const IOOptions& options, rocksdb::Slice* result,
                char* scratch, IODebugContext*) const override {
    HF_CHECK(scratch != nullptr || count == 0);
    *result = {scratch, 0};
    if (MustNotWait(options)) return ReadCached(at, count, result, scratch);
    if (options.timeout == kTimeoutOfAscendingRead && !IsBeingOpened()) {
      if (ReadCached(at, count, result, scratch).ok()) return IOStatus::OK();
      ReadAhead(at);
    }
    std::optional<TableOpenings::Call> opening;
    if (IsBeingOpened() && opening_reads_left_.fetch_sub(1) > 0) opening.emplace(*openings_);
    size_t done = 0;
    while (done < count) {
      const ssize_t bytes =
          ::pread(fd_, scratch + done, count - done, static_cast<off_t>(at + done));
      const int error = errno;
      if (bytes == 0) break;  // RocksDB reports a table that is too short.
      if (bytes < 0 && error != EINTR) return SystemError("reading " + path_, error);
      if (bytes > 0) done += static_cast<size_t>(bytes);
    }
    HF_CHECK(done <= count);
    *result = {scratch, done};
    return IOStatus::OK();
  }

  IOStatus Prefetch(uint64_t at, size_t count, const IOOptions& options, IODebugContext*) override {
    if (MustNotWait(options)) return IOStatus::OK();
    std::optional<TableOpenings::Call> opening;
    if (IsBeingOpened()) opening.emplace(*openings_);
    // This is advice, so a file system that does not take it has not failed.
    ::readahead(fd_, static_cast<off_t>(at), count);
    return IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    ::posix_fadvise(fd_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

 private:
  bool IsBeingOpened() const { return opening_reads_left_.load() > 0; }

  // Any failure counts as a miss, including that of a file system which lacks RWF_NOWAIT. The
  // caller then repeats the read on a thread that may wait, and gets the real error there.
  IOStatus ReadCached(uint64_t at, size_t count, rocksdb::Slice* result, char* scratch) const {
    if (IsBeingOpened()) opening_reads_left_ = 0;  // Only an open table gets such a read.
    const iovec part{.iov_base = scratch, .iov_len = count};
    if (::preadv2(fd_, &part, 1, static_cast<off_t>(at), RWF_NOWAIT) != static_cast<ssize_t>(count))
      return IOStatus::TimedOut();
    *result = {scratch, count};
    return IOStatus::OK();
  }

  void ReadAhead(uint64_t at) const {
    const MutexLock lock(window_mutex_);
    if (const uint64_t bytes = window_.OnMiss(at); bytes != 0)
      ::readahead(fd_, static_cast<off_t>(at), bytes);
  }

  const int fd_;
  const std::string path_;
  const std::shared_ptr<TableOpenings> openings_;
  mutable std::atomic<int> opening_reads_left_{TableOpenings::kReadsOfOpening};
  mutable Mutex window_mutex_;
  mutable ReadAheadWindow window_ HF_GUARDED_BY(window_mutex_);
};

class CachedReadsDisk final : public rocksdb::FileSystemWrapper {
 public:
  CachedReadsDisk() : FileSystemWrapper(FileSystem::Default()) {}
  // RocksDB's CheckedCast copies the name, which is too short to need an allocation.
  // NOLINTNEXTLINE(readability-identifier-naming): CheckedCast calls it by this name.
  static const char* kClassName() { return "HfCachedReads"; }
  const char* Name() const override { return kClassName(); }
  const TableOpenings& openings() const { return *openings_; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext*) override {
    HF_CHECK(!options.use_direct_reads && !options.use_mmap_reads);
    if (MustNotWait(options.io_options)) return IOStatus::TimedOut();
    const TableOpenings::Call opening(*openings_);
    while (true) {
      const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
      if (fd >= 0) {
        *file = std::make_unique<TableFile>(fd, path, openings_);
        return IOStatus::OK();
      }
      if (const int error = errno; error != EINTR) return SystemError("opening " + path, error);
    }
  }

 private:
  const std::shared_ptr<TableOpenings> openings_ = std::make_shared<TableOpenings>();
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> DiskWithCachedReads() {
  return std::make_shared<CachedReadsDisk>();
}

bool IsOpeningTable(const rocksdb::FileSystem& disk) {
  const auto* own = disk.CheckedCast<CachedReadsDisk>();
  return own != nullptr && own->openings().Any();
}

rocksdb::ReadOptions OnlyCached() {
  rocksdb::ReadOptions options;
  options.io_timeout = kTimeoutOfCachedRead;
  return options;
}

rocksdb::ReadOptions Ascending() {
  rocksdb::ReadOptions options;
  options.io_timeout = kTimeoutOfAscendingRead;
  return options;
}

}  // namespace holdfast::snapshot
