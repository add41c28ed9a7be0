// Include nothing else here. The linker could choose this file's copy of an inline function for
// the whole program, which would then need AVX2.
#include "server/avx2_hash.h"

#include <xxhash.h>

namespace holdfast::server {

uint64_t HashWithAvx2(const void* bytes, size_t size) { return XXH3_64bits(bytes, size); }

}  // namespace holdfast::server
