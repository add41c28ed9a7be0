// Gives RocksDB a faster implementation of XXH3, the checksum of its tables. Distributions compile
// it for the oldest x86-64 processors, and it then takes a tenth of the CPU time of a disk cache.
// The dynamic linker prefers the server's function, as it does with the allocator. The results are
// the same, and a RocksDB that binds its own calls or is linked statically keeps its function.
#include <xxhash.h>

#include <cstddef>
#include <cstdint>

#include "server/avx2_hash.h"

// NOLINTNEXTLINE(readability-identifier-naming): this is RocksDB's name of the function
extern "C" [[gnu::weak]] uint64_t ROCKSDB_XXH3_64bits(const void* bytes, size_t size) {
  return __builtin_cpu_supports("avx2") ? holdfast::server::HashWithAvx2(bytes, size)
                                        : XXH3_64bits(bytes, size);
}
