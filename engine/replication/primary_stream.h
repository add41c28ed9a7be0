// Parses the replication stream of a primary, which arrives in pieces of any size, into whole
// groups: single commands and transactions. It trusts no byte, and knows neither sockets nor the
// store. The primary has already run the commands, so the limits for clients do not apply to them.
// One thread uses it.
//
//   stream.Added(HF_TRY(link.Read(stream.Room(), wait)));
//   while (HF_TRY(stream.Next(batch))) Apply(batch);
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "aof/read/log_batch.h"
#include "holdfast/result.h"

namespace holdfast {

class PrimaryStream {
 public:
  static constexpr size_t kReadBytes = 128 << 10;

  // The first byte follows `offset`, where the stream has selected `database`.
  PrimaryStream(uint64_t offset, uint32_t database) : offset_(offset), database_(database) {}

  // Returns room for more bytes. The views of the last batch become invalid.
  std::span<char> Room();
  void Added(size_t bytes);
  // Replaces `batch` by the next whole groups. LogGroup::offset is the offset before a group. It
  // returns false if no further bytes could be taken. An error (kCorruption, or kUnsupported for a
  // group that the system has no memory for) comes only after all groups before it.
  Result<bool> Next(aof::LogBatch& batch);
  // Whether Next is worth calling although more input is at hand. A long transaction would
  // otherwise be parsed again after each piece.
  bool HasGrown() const { return unparsed_bytes() >= parse_again_at_; }

  // These two describe the end of the last batch.
  uint64_t offset() const { return offset_; }
  uint32_t database() const { return database_; }
  // Returns the bytes of the last batch, which began after `start`.
  std::string_view BytesAfter(uint64_t start) const {
    return {buffer_.data() + begin_ - (offset_ - start), offset_ - start};
  }
  size_t unparsed_bytes() const { return end_ - begin_; }

 private:
  void Consume(size_t bytes);

  uint64_t offset_;
  uint32_t database_;
  std::string buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t parse_again_at_ = 0;
};

}  // namespace holdfast
