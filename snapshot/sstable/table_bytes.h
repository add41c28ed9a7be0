// The bytes of a table file that may be damaged. What is missing or lies in a bad sector reads as
// zeros, so that only the blocks in that place fail their checksums.
//
// One thread uses an object. Other errors than bad sectors are kept in `failure`, and whoever draws
// a conclusion from the bytes checks that first. It is private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class TableBytes {
 public:
  using File = std::shared_ptr<rocksdb::FSRandomAccessFile>;

  // A file that does not exist has no bytes.
  static std::unique_ptr<TableBytes> Open(rocksdb::FileSystem& disk, const std::string& path);
  // Its reads bypass the page cache. The result is null if the file cannot be read in that way.
  static std::unique_ptr<TableBytes> OpenDirect(const std::string& path);
  TableBytes(File file, uint64_t size) : file_(std::move(file)), size_(size) {}

  // The result has `count` bytes, and is valid until the next call.
  std::string_view Read(uint64_t at, uint64_t count);
  // Returns true if the last read has fetched the bytes up to `end`.
  bool HasInMemory(uint64_t end) const { return end <= window_at_ + window_.size(); }
  // Each read of the file fetches at least so many bytes.
  void SetReadAhead(uint64_t bytes) { read_ahead_bytes_ = bytes; }

  uint64_t size() const { return size_; }
  bool is_missing() const { return is_missing_; }
  bool has_bad_sectors() const { return !bad_pages_.empty(); }
  // Reads some of the bad sectors again. Returns false if one of them has recovered.
  bool SectorsAreStillBad();
  const Status& failure() const { return failure_; }
  uint64_t bytes_read() const { return bytes_read_; }

 private:
  void Fill(uint64_t at, uint64_t end);
  bool ReadPages(uint64_t at, uint64_t count, char* to);
  void NoteFailure(const rocksdb::Status& status);

  const File file_;  // It is null if the file could not be opened.
  uint64_t size_;
  bool is_missing_ = false;
  uint64_t read_ahead_bytes_ = 0;
  std::vector<char> buffer_;
  std::string_view window_;  // This part of the buffer has the bytes from `window_at_` on.
  uint64_t window_at_ = 0;
  std::set<uint64_t> bad_pages_;
  uint64_t bytes_read_ = 0;
  Status failure_;
};

}  // namespace holdfast::snapshot
