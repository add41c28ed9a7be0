// Copies the short names, strings and numbers of JSON documents without a call of memcpy, which
// would cost more than the copy. It is a plain function for any thread, and cannot fail.
#pragma once

#include <cstddef>
#include <cstring>

namespace holdfast::memtable::json {

// The ranges must not overlap. Returns the end of the copy.
[[gnu::always_inline]] inline char* CopyBytes(char* out, const char* bytes, size_t size) {
  if (size < 4) {
    if (size == 0) return out;
    out[0] = bytes[0];
    out[size / 2] = bytes[size / 2];
    out[size - 1] = bytes[size - 1];
  } else if (size < 8) {
    std::memcpy(out, bytes, 4);
    std::memcpy(out + size - 4, bytes + size - 4, 4);
  } else if (size <= 16) {
    std::memcpy(out, bytes, 8);
    std::memcpy(out + size - 8, bytes + size - 8, 8);
  } else {
    std::memcpy(out, bytes, size);
  }
  return out + size;
}

}  // namespace holdfast::memtable::json
