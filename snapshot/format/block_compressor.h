// Compresses bytes with LZ4 or zstd into a form without any framing, and restores them. The caller
// stores the original length, the method and the dictionary (formats.md, "Compressed bytes").
//
// It owns a pool of zstd contexts, so any thread may call it. Decompression trusts no byte. It is
// private to snapshot/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

// NOLINTBEGIN(readability-identifier-naming): these are zstd's names.
struct ZSTD_CDict_s;
struct ZSTD_DDict_s;
// NOLINTEND(readability-identifier-naming)

namespace holdfast::snapshot {

inline constexpr int kZstdLevel = 1;

class BlockCompressor {
 public:
  // Longer input is not compressed.
  static constexpr size_t kMostBytes = size_t{1} << 30;

  BlockCompressor();
  ~BlockCompressor();
  BlockCompressor(const BlockCompressor&) = delete;
  BlockCompressor& operator=(const BlockCompressor&) = delete;

  // These append at most `most_bytes` to `out`. If the result would be longer, they append nothing
  // and return false. The dictionary may be null.
  static bool AppendLz4(std::string& out, std::string_view plain, size_t most_bytes);
  bool AppendZstd(std::string& out, std::string_view plain, size_t most_bytes,
                  const ZSTD_CDict_s* dictionary);

  // These append exactly `plain_bytes` to `out`, or append nothing and return false. `packed` must
  // not refer to `out`.
  static bool AppendFromLz4(std::string& out, std::string_view packed, size_t plain_bytes);
  bool AppendFromZstd(std::string& out, std::string_view packed, size_t plain_bytes,
                      const ZSTD_DDict_s* dictionary);

  // The memory of the contexts that are not in use.
  uint64_t MemoryBytes() const;

 private:
  struct Encoder;
  struct Decoder;
  template <typename Context>
  class Pool;

  const std::unique_ptr<Pool<Encoder>> encoders_;
  const std::unique_ptr<Pool<Decoder>> decoders_;
};

}  // namespace holdfast::snapshot
