// Temporary storage for the data of a synchronization that cannot be sent or applied yet. One
// thread at a time uses these classes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;

// A file that only grows.
class SpoolFile {
 public:
  SpoolFile(std::unique_ptr<File> file, uint64_t limit) : file_(std::move(file)), limit_(limit) {}
  // The file is in the data directory, or in the system's temporary directory if there is none. It
  // has no name, so a crash leaves nothing behind.
  static Result<SpoolFile> Create(Core& core);
  // Takes over an empty file in `directory`.
  static Result<SpoolFile> Adopt(Core& core, std::unique_ptr<File> file,
                                 const std::string& directory);

  // Fails with kNoSpace beyond the limit that `repl-spool-limit` sets.
  Status Append(std::string_view bytes);
  // Returns the error that Append would return on the way to that size.
  Status CheckSize(uint64_t bytes) const;
  void RemoveLimit() { limit_ = UINT64_MAX; }
  File& file() const { return *file_; }
  uint64_t size() const { return size_; }
  uint64_t limit() const { return limit_; }

 private:
  std::unique_ptr<File> file_;
  uint64_t limit_;
  uint64_t size_ = 0;
};

// A queue of bytes that continues in a series of files once its memory is full. The limit of the
// first file applies to their sum, and each file is freed when it has been read.
class Spool {
 public:
  static constexpr size_t kMemoryBytes = 1 << 20;

  explicit Spool(std::function<Result<SpoolFile>()> create_file)
      : create_file_(std::move(create_file)) {}
  explicit Spool(Core& core) : Spool([&core] { return SpoolFile::Create(core); }) {}

  // It never loses bytes: what the disk does not take stays in memory, and the queue is then full.
  void Push(std::string_view bytes);
  // Moves bytes from the front into `room`, and returns their number.
  Result<size_t> Pop(std::span<char> room);
  bool full() const { return !overflow_.empty(); }
  // Returns the reason if the queue is full.
  Status CheckSpace() const { return full() ? written_ : Status(); }
  uint64_t size() const { return front_.size() + file_bytes_ - file_read_ + overflow_.size(); }
  // The size of the files, which includes what has been read of the first one.
  uint64_t disk_bytes() const { return file_bytes_; }

 private:
  Status Write(std::string_view bytes);

  const std::function<Result<SpoolFile>()> create_file_;
  Status written_;
  uint64_t limit_ = 0;
  // The bytes are in this order.
  std::string front_;
  std::deque<SpoolFile> files_;
  uint64_t file_bytes_ = 0;
  uint64_t file_read_ = 0;  // This much of the first file has been read.
  std::string overflow_;
};

}  // namespace holdfast
