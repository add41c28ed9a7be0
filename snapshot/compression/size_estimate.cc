#include "snapshot/compression/size_estimate.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "holdfast/check.h"
#include "snapshot/format/block_compressor.h"

namespace holdfast::snapshot {

Result<uint64_t> EstimateCompressedBytes(File& file, uint64_t file_bytes) {
  constexpr size_t kSampleBytes = 64 << 10;
  constexpr uint64_t kMostSamples = 64;
  const uint64_t stride = std::max<uint64_t>(file_bytes / kMostSamples, kSampleBytes);
  BlockCompressor compressor;
  std::string buffer(kSampleBytes, '\0');
  std::string packed;
  double estimate = 0;
  for (uint64_t at = 0; at < file_bytes; at += stride) {
    const std::string_view sample(buffer.data(), HF_TRY(file.ReadAt(at, buffer)));
    HF_CHECK(sample.size() <= stride);
    packed.clear();
    const bool shrinks =
        !sample.empty() && compressor.AppendZstd(packed, sample, sample.size(), nullptr);
    const double share =
        shrinks ? static_cast<double>(packed.size()) / static_cast<double>(sample.size()) : 1;
    HF_DCHECK(share > 0);
    estimate += share * static_cast<double>(std::min(stride, file_bytes - at));
  }
  return static_cast<uint64_t>(estimate);
}

}  // namespace holdfast::snapshot
