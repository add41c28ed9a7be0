// Temporary storage for what a primary has sent and the store has not applied yet. One thread uses
// these classes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "engine/core/core.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

// A file that only grows.
class SpoolFile {
 public:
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
  File& file() const { return *file_; }
  uint64_t size() const { return size_; }

 private:
  SpoolFile(std::unique_ptr<File> file, uint64_t limit) : file_(std::move(file)), limit_(limit) {}

  std::unique_ptr<File> file_;
  uint64_t limit_;
  uint64_t size_ = 0;
};

// A queue of bytes that continues in a SpoolFile once its memory is full.
class Spool {
 public:
  static constexpr size_t kMemoryBytes = 1 << 20;

  explicit Spool(Core& core) : core_(core) {}

  // It never loses bytes: what the disk does not take stays in memory, and the queue is then full.
  void Push(std::string_view bytes);
  // Moves bytes from the front into `room`, and returns their number.
  Result<size_t> Pop(std::span<char> room);
  bool full() const { return !overflow_.empty(); }
  uint64_t size() const;

 private:
  Core& core_;
  // The bytes are in this order.
  std::string front_;
  std::unique_ptr<SpoolFile> file_;
  uint64_t file_read_ = 0;
  std::string overflow_;
};

}  // namespace holdfast
