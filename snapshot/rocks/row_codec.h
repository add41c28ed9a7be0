// Converts between a cold row and the bytes that a table stores for it.
//
// The tier's database owns it. Any thread may call it. Decoding trusts no byte, and fails as
// DecodeColdRow does. It is private to snapshot/.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "snapshot/rocks/block_compressor.h"
#include "snapshot/rocks/cold_row.h"
#include "snapshot/rocks/record_compressor.h"

namespace holdfast::snapshot {

class RowCodec {
 public:
  // The result refers to `stored` or to `scratch`.
  Result<ColdRow> Decode(std::string_view stored, std::string& scratch) const;
  // The same, but the payload of the result must not be used.
  Result<ColdRow> DecodeHeader(std::string_view stored, std::string& scratch) const;

  RecordCompressor& pieces() { return pieces_; }

 private:
  BlockCompressor blocks_;
  RecordCompressor pieces_{blocks_};
};

}  // namespace holdfast::snapshot
