#include "snapshot/env/cached_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/env/machine_disk.h"
#include "snapshot/env/read_ahead_window.h"
#include "snapshot/env/read_batch.h"

namespace holdfast::snapshot {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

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

// All files of one file system share this.
struct SharedDiskState {
  TableOpenings openings;
  ClientWaits client_waits{};
};

// A batch keeps it open, even if RocksDB closes the table meanwhile.
class TableDescriptor final : public BatchedFile {
 public:
  TableDescriptor(int fd, std::shared_ptr<SharedDiskState> disk) : fd_(fd), disk_(std::move(disk)) {
    HF_CHECK(fd_ >= 0 && disk_ != nullptr);
  }
  ~TableDescriptor() override { ::close(fd_); }
  TableDescriptor(const TableDescriptor&) = delete;
  TableDescriptor& operator=(const TableDescriptor&) = delete;

  int fd() const { return fd_; }
  SharedDiskState& disk() const { return *disk_; }

  // Any failure counts as a miss, including that of a file system which lacks RWF_NOWAIT. A
  // blocking read then gets the real error.
  bool ReadCached(uint64_t at, size_t count, char* to) const {
    const iovec part{.iov_base = to, .iov_len = count};
    return ::preadv2(fd_, &part, 1, static_cast<off_t>(at), RWF_NOWAIT) ==
           static_cast<ssize_t>(count);
  }

  // A read with RWF_NOWAIT that misses starts nothing in Linux 6.1. This is advice, so a file
  // system that does not take it has not failed.
  void StartReading(uint64_t at, uint64_t bytes) const override {
    for (const uint64_t end = at + bytes; at < end; at += ReadBatch::kLongestRequest) {
      ::posix_fadvise(fd_, static_cast<off_t>(at),
                      static_cast<off_t>(std::min(end - at, ReadBatch::kLongestRequest)),
                      POSIX_FADV_WILLNEED);
    }
  }
  void WaitFor(uint64_t at) const override {
    char byte = 0;
    while (::pread(fd_, &byte, 1, static_cast<off_t>(at)) < 0 && errno == EINTR) continue;
  }
  const ClientWaits& client_waits() const override { return disk_->client_waits; }

 private:
  const int fd_;
  const std::shared_ptr<SharedDiskState> disk_;
};

// RocksDB's own class does not expose its file descriptor.
class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(std::shared_ptr<const TableDescriptor> file, std::string path)
      : file_(std::move(file)), path_(std::move(path)) {}

  IOStatus Read(uint64_t at, size_t count, const IOOptions& options, rocksdb::Slice* result,
                char* scratch, IODebugContext*) const override {
    HF_CHECK(scratch != nullptr || count == 0);
    *result = {scratch, 0};
    bool is_read = false;
    if (MustNotWait(options)) {
      if (IsBeingOpened()) opening_reads_left_ = 0;  // Only an open table gets such a read.
      if (!IsRequested(at, count)) {
        is_read = file_->ReadCached(at, count, scratch);
        if (!is_read) return Miss(at, count);
      }
    } else if (options.timeout == kTimeoutOfScanningRead && !IsBeingOpened()) {
      is_read = file_->ReadCached(at, count, scratch);
      ReadAhead(at, count, /*missed=*/!is_read);
    }
    if (!is_read) return ReadBlocking(at, count, result, scratch);
    *result = {scratch, count};
    return IOStatus::OK();
  }

  // If it must not wait, it fails like a read of the range would, but copies nothing.
  IOStatus Prefetch(uint64_t at, size_t count, const IOOptions& options, IODebugContext*) override {
    if (MustNotWait(options)) {
      char last = 0;
      const bool is_there =
          count == 0 || IsRequested(at, count) || file_->ReadCached(at + count - 1, 1, &last);
      return is_there ? IOStatus::OK() : Miss(at, count);
    }
    std::optional<TableOpenings::Call> opening;
    if (IsBeingOpened()) opening.emplace(file_->disk().openings);
    file_->StartReading(at, count);
    return IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    ::posix_fadvise(file_->fd(), 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

 private:
  bool IsBeingOpened() const { return opening_reads_left_.load() > 0; }

  bool IsRequested(uint64_t at, size_t count) const {
    const ReadBatch* batch = ReadBatch::Current();
    return batch != nullptr && batch->HasRequested(*file_, at, count);
  }

  IOStatus Miss(uint64_t at, size_t count) const {
    file_->disk().client_waits.NoteMiss();
    if (ReadBatch* batch = ReadBatch::Current()) batch->NoteMiss(file_, at, count);
    return IOStatus::TimedOut();
  }

  IOStatus ReadBlocking(uint64_t at, size_t count, rocksdb::Slice* result, char* scratch) const {
    std::optional<TableOpenings::Call> opening;
    if (IsBeingOpened() && opening_reads_left_.fetch_sub(1) > 0)
      opening.emplace(file_->disk().openings);
    size_t done = 0;
    while (done < count) {
      const ssize_t bytes =
          ::pread(file_->fd(), scratch + done, count - done, static_cast<off_t>(at + done));
      const int error = errno;
      if (bytes == 0) break;  // RocksDB reports a table that is too short.
      if (bytes < 0 && error != EINTR) return SystemError("reading " + path_, error);
      if (bytes > 0) done += static_cast<size_t>(bytes);
    }
    HF_CHECK(done <= count);
    *result = {scratch, done};
    return IOStatus::OK();
  }

  void ReadAhead(uint64_t at, size_t count, bool missed) const {
    ReadAheadWindow::Range ahead;
    {
      const MutexLock lock(window_mutex_);
      ahead = window_.OnRead({.at = at, .bytes = count}, missed);
    }
    file_->StartReading(ahead.at, ahead.bytes);
  }

  const std::shared_ptr<const TableDescriptor> file_;
  const std::string path_;
  mutable std::atomic<int> opening_reads_left_{TableOpenings::kReadsOfOpening};
  mutable Mutex window_mutex_;
  mutable ReadAheadWindow window_ HF_GUARDED_BY(window_mutex_);
};

class CachedReadsDisk final : public rocksdb::FileSystemWrapper {
 public:
  CachedReadsDisk() : FileSystemWrapper(MachineDisk()) {}
  // RocksDB's CheckedCast copies the name, which is too short to need an allocation.
  // NOLINTNEXTLINE(readability-identifier-naming): CheckedCast calls it by this name.
  static const char* kClassName() { return "HfCachedReads"; }
  const char* Name() const override { return kClassName(); }
  const TableOpenings& openings() const { return state_->openings; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext*) override {
    HF_CHECK(!options.use_direct_reads && !options.use_mmap_reads);
    if (MustNotWait(options.io_options)) return IOStatus::TimedOut();
    const TableOpenings::Call opening(state_->openings);
    while (true) {
      const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
      if (fd >= 0) {
        *file = std::make_unique<TableFile>(std::make_shared<TableDescriptor>(fd, state_), path);
        return IOStatus::OK();
      }
      if (const int error = errno; error != EINTR) return SystemError("opening " + path, error);
    }
  }

 private:
  const std::shared_ptr<SharedDiskState> state_ = std::make_shared<SharedDiskState>();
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

}  // namespace holdfast::snapshot
