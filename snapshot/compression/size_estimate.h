// Estimates how small the cold tier can make the contents of a file, by compressing samples of it.
//
// Any thread may call it. Its errors are those of reading the file.
#pragma once

#include <cstdint>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::snapshot {

Result<uint64_t> EstimateCompressedBytes(File& file, uint64_t file_bytes);

}  // namespace holdfast::snapshot
