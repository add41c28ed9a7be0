// Reads one string of an RDB file or a payload in parts, so that it may be larger than memory. It
// decompresses LZF as it goes.
//
// A reader belongs to one thread, and its decoder outlives it. Nothing else uses the decoder until
// all of the string has been read. Invalid input is kCorruption.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/codec/rdb_encoding.h"

namespace holdfast::memtable {

class RdbStringReader {
 public:
  explicit RdbStringReader(RdbDecoder& in) : in_(in) {}

  // Reads the length. It is called once, before the other functions.
  Status Begin();
  // The input claims that so many bytes have not been read yet.
  uint64_t left() const { return left_; }
  // Returns that many bytes, or all that are left. They are valid until the next call.
  Result<std::string_view> Read(size_t bytes);

 private:
  Status Decompress(size_t bytes);
  Status DecodeInstruction();

  RdbDecoder& in_;
  uint64_t left_ = 0;
  bool is_raw_ = true;
  // The bytes before `output_at_` have been returned. LZF may still refer to them.
  std::string output_;
  size_t output_at_ = 0;
  std::string input_;
  size_t input_at_ = 0;
  uint64_t unread_input_ = 0;
};

}  // namespace holdfast::memtable
