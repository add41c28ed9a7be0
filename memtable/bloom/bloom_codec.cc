// The codec of Bloom filters. No command creates such a value yet, so it converts none.
#include "memtable/rdb/type_codec.h"

namespace holdfast::memtable {

const TypeCodec& BloomCodec() {
  static constexpr TypeCodec kCodec{};
  return kCodec;
}

}  // namespace holdfast::memtable
