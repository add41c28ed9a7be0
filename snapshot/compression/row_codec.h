// Converts the bytes that a table stores for a row, plain or packed, into a cold row. It also owns
// what all compression in a tier shares: the dictionaries and zstd's contexts. RowPacker does the
// opposite conversion.
//
// The tier's database owns it. Any thread may call it. Decoding trusts no byte, and fails as
// DecodeColdRow does. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "snapshot/compression/dictionary_set.h"
#include "snapshot/compression/record_compressor.h"
#include "snapshot/format/block_compressor.h"
#include "snapshot/format/cold_row.h"

namespace rocksdb {
class Env;
}

namespace holdfast::snapshot {

class RowCodec {
 public:
  // These two come before all other calls. Without the first, no dictionary is trained.
  // `memory_limit` is that of the store, or 0.
  void Configure(bool uses_zstd, uint64_t memory_limit);
  // One sound copy is enough, and a checkpoint may have no dictionaries at all.
  Status ReadDictionaries(rocksdb::Env& env, const std::string& checkpoint);
  // Call it after the tables have been linked, so that it writes all that they use. After an error
  // the checkpoint has been removed, as far as the disk allows.
  Status WriteDictionaries(rocksdb::Env& env, const std::string& checkpoint) const;

  // The result refers to `stored` or to `scratch`, which must be different bytes.
  Result<ColdRow> Decode(std::string_view stored, std::string& scratch) const;
  // The same, but the payload of the result must not be used. It decompresses nothing.
  Result<ColdRow> DecodeHeader(std::string_view stored, std::string& scratch) const;

  bool uses_zstd() const { return uses_zstd_; }
  BlockCompressor& blocks() { return blocks_; }
  DictionarySet& dictionaries() { return dictionaries_; }
  RecordCompressor& pieces() { return pieces_; }
  uint64_t MemoryBytes() const;

 private:
  bool uses_zstd_ = true;
  mutable BlockCompressor blocks_;
  DictionarySet dictionaries_;
  RecordCompressor pieces_{blocks_, dictionaries_};
};

}  // namespace holdfast::snapshot
