// Compresses a piece by itself, so that the blocks of its table need no compression. The result
// names its method and its dictionary (formats.md, "Compressed record").
//
// RowCodec owns it. Any thread may call it, and no call uses the disk. Decompression trusts no
// byte, but a record has no checksum: damage may give wrong bytes instead of an error. It is
// private to snapshot/.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/compression/dictionary_trainer.h"
#include "snapshot/format/block_compressor.h"

namespace holdfast::snapshot {

// Stored on disk: never renumber.
enum class RecordMethod : uint8_t { kPlain = 0, kLz4 = 1, kZstd = 2 };

class RecordCompressor {
 public:
  // Records of one group resemble each other, and share a dictionary.
  static constexpr size_t kGroups = 4;

  RecordCompressor(BlockCompressor& blocks, DictionarySet& dictionaries)
      : blocks_(blocks), dictionaries_(dictionaries) {}
  // It comes before all other calls.
  void SetUsesZstd(bool uses_zstd) { uses_zstd_ = uses_zstd; }

  // Appends the stored form of `record` to `out`, which grows by at most one byte more than the
  // record has. Returns the method that it used: kPlain if compression saves too little, and kLz4
  // instead of kZstd under `cold-compression lz4`.
  RecordMethod Compress(std::string_view record, RecordMethod method, std::string& out,
                        size_t group = 0);
  // The result refers to `stored` or to `scratch`, which must be different bytes. The error is
  // kCorruption, also for a record that claims to be longer than `most_bytes`.
  Result<std::string_view> Decompress(std::string_view stored, std::string& scratch,
                                      size_t most_bytes = BlockCompressor::kMostBytes) const;
  // Returns null if `stored` is no record.
  static std::optional<RecordMethod> MethodOf(std::string_view stored);
  uint64_t MemoryBytes() const;

 private:
  bool AppendZstd(std::string& out, std::string_view record, size_t most_bytes, size_t group);
  bool AppendFromZstd(std::string& out, std::string_view packed, size_t record_bytes) const;
  DictionaryTrainer& TrainerOf(size_t group) HF_REQUIRES(mutex_);

  BlockCompressor& blocks_;
  DictionarySet& dictionaries_;
  bool uses_zstd_ = true;
  mutable Mutex mutex_;
  std::array<std::optional<DictionaryTrainer>, kGroups> trainers_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
