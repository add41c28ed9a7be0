// An RdbOutput writes an RDB file to disk. It buffers the bytes, compresses long strings in pieces,
// and lets the caller fill in bytes later that are not known yet, such as a count.
//
// It is owned by an RdbWriter and used by one thread. It holds about a megabyte. The first error is
// remembered: nothing is written after it, and every method that returns a Status returns it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "memtable/codec/rdb_encoding.h"

namespace holdfast::snapshot {

// A part is a piece of a long string, or a page of a large collection.
using TakePart = std::function<Status(std::string_view part)>;
// Calls `take` for each part of a value in order, until it fails. It may be called several times.
using EachPart = std::function<Status(const TakePart& take)>;

// Appends a length in its widest form, which always has the same size.
void AppendWideLength(std::string& out, uint64_t length);
inline constexpr uint64_t kWideLengthBytes = 9;

class RdbOutput {
 public:
  // `file` is empty. `on_progress` may be null; an error that it returns ends the writing.
  RdbOutput(File& file, bool compress, std::function<Status()> on_progress);
  RdbOutput(const RdbOutput&) = delete;
  RdbOutput& operator=(const RdbOutput&) = delete;

  void PutByte(uint8_t byte) { encoder_.PutByte(byte); }
  void PutLength(uint64_t length) { encoder_.PutLength(length); }
  void PutFixed64(uint64_t value) { encoder_.PutLittleEndian(value, sizeof(value)); }
  void PutBytes(std::string_view bytes) { buffer_ += bytes; }
  void PutString(std::string_view bytes);
  Status PutLongString(uint64_t size, const EachPart& each);

  // Appends zeros for Overwrite to replace, and returns their offset.
  uint64_t Reserve(uint64_t bytes);
  void Overwrite(uint64_t offset, std::string_view bytes);
  // Fills in kWideLengthBytes that were reserved.
  void OverwriteLength(uint64_t offset, uint64_t length);

  // Writes the buffer if it is full, and reports progress. Call it after each key and each page.
  Status Proceed();
  // Appends the checksum of all bytes, and returns the size of the file. It does not sync the file.
  Result<uint64_t> Finish();

  bool compresses() const { return compress_; }

 private:
  uint64_t size() const { return flushed_ + buffer_.size(); }
  void Flush();
  void Write(uint64_t offset, std::string_view bytes);

  File& file_;
  const bool compress_;
  const std::function<Status()> on_progress_;
  std::string buffer_;
  memtable::RdbEncoder encoder_{buffer_};
  uint64_t flushed_ = 0;
  Status status_;
};

}  // namespace holdfast::snapshot
