// XXH3, compiled for AVX2. It exists only on x86-64, and the caller must have checked that the
// processor has those instructions. Any thread may call it, and it cannot fail.
#pragma once

#include <cstddef>
#include <cstdint>

namespace holdfast::server {

uint64_t HashWithAvx2(const void* bytes, size_t size);

}  // namespace holdfast::server
