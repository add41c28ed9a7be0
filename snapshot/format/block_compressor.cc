#include "snapshot/format/block_compressor.h"

#include <lz4.h>
#include <zstd.h>

#include <array>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

// zstd's stable interface works only with whole frames, whose headers would be a fifth of a short
// row. RFC 8878 defines them, so they are cut off after compression and put back before
// decompression.
constexpr size_t kFrameMagicBytes = 4;
constexpr size_t kBlockHeaderBytes = 3;
constexpr uint8_t kSingleSegment = 0x20;
constexpr uint8_t kFourByteContentSize = 0x80;
constexpr uint64_t kLastCompressedBlock = 5;
// Stored on disk: input up to this length is one block, which is stored without its header.
constexpr size_t kOneBlockBytes = size_t{64} << 10;

// A pool keeps so many idle contexts, and none that a long input has enlarged.
constexpr size_t kMostIdleContexts = 8;
constexpr size_t kMostIdleContextBytes = size_t{1} << 20;

size_t FrameHeaderBytes(std::string_view frame) {
  constexpr std::array<size_t, 4> kDictionaryIdBytes = {0, 1, 2, 4};
  constexpr std::array<size_t, 4> kContentSizeBytes = {0, 2, 4, 8};
  HF_CHECK(frame.size() > kFrameMagicBytes);
  const auto descriptor = static_cast<uint8_t>(frame[kFrameMagicBytes]);
  const size_t content_size = kContentSizeBytes[descriptor >> 6];
  // This byte is the window size, or else the shortest form of the content size.
  const bool one_more = (descriptor & kSingleSegment) == 0 || content_size == 0;
  return kFrameMagicBytes + 1 + kDictionaryIdBytes[descriptor & 3] + content_size +
         (one_more ? 1 : 0);
}

// Lets `fill` write up to `room` bytes behind the end of `out`, and keeps as many as it returns.
template <typename Fill>
size_t AppendFilled(std::string& out, size_t room, const Fill& fill) {
  const size_t before = out.size();
  out.resize_and_overwrite(before + room,
                           [&](char* bytes, size_t) { return before + fill(bytes + before); });
  HF_CHECK(out.size() >= before && out.size() - before <= room);
  return out.size() - before;
}

}  // namespace

struct BlockCompressor::Encoder {
  size_t MemoryBytes() const { return ZSTD_sizeof_CCtx(context.get()) + frame.capacity(); }

  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context{ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::string frame;
};

struct BlockCompressor::Decoder {
  size_t MemoryBytes() const { return ZSTD_sizeof_DCtx(context.get()) + frame.capacity(); }

  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context{ZSTD_createDCtx(), ZSTD_freeDCtx};
  std::string frame;
};

template <typename Context>
class BlockCompressor::Pool {
 public:
  // Calls `use` with a context that no other thread has, and returns its result.
  template <typename Use>
  bool With(const Use& use) {
    std::unique_ptr<Context> taken = Take();
    HF_CHECK(taken->context != nullptr);
    taken->frame.clear();
    const bool result = use(taken->context.get(), taken->frame);
    if (taken->MemoryBytes() > kMostIdleContextBytes) return result;
    const MutexLock lock(mutex_);
    if (idle_.size() < kMostIdleContexts) idle_.push_back(std::move(taken));
    return result;
  }

  uint64_t MemoryBytes() const {
    const MutexLock lock(mutex_);
    uint64_t bytes = 0;
    for (const std::unique_ptr<Context>& context : idle_) bytes += context->MemoryBytes();
    return bytes;
  }

 private:
  std::unique_ptr<Context> Take() {
    {
      const MutexLock lock(mutex_);
      if (!idle_.empty()) {
        std::unique_ptr<Context> taken = std::move(idle_.back());
        idle_.pop_back();
        return taken;
      }
    }
    return std::make_unique<Context>();
  }

  mutable Mutex mutex_;
  std::vector<std::unique_ptr<Context>> idle_ HF_GUARDED_BY(mutex_);
};

BlockCompressor::BlockCompressor()
    : encoders_(std::make_unique<Pool<Encoder>>()), decoders_(std::make_unique<Pool<Decoder>>()) {}
BlockCompressor::~BlockCompressor() = default;

bool BlockCompressor::AppendLz4(std::string& out, std::string_view plain, size_t most_bytes) {
  constexpr int kAcceleration = 2;
  if (plain.empty() || plain.size() > kMostBytes) return false;
  const int size = static_cast<int>(plain.size());
  // With room for the worst case, LZ4 does not check the bounds of its output.
  const int room = LZ4_compressBound(size);
  HF_CHECK(room > size);
  return AppendFilled(out, static_cast<size_t>(room), [&](char* to) {
           const auto bytes =
               static_cast<size_t>(LZ4_compress_fast(plain.data(), to, size, room, kAcceleration));
           return bytes <= most_bytes ? bytes : 0;
         }) != 0;
}

bool BlockCompressor::AppendFromLz4(std::string& out, std::string_view packed, size_t plain_bytes) {
  if (packed.size() >= plain_bytes || plain_bytes > kMostBytes) return false;
  return AppendFilled(out, plain_bytes, [&](char* to) {
           const int size = static_cast<int>(plain_bytes);
           const int made =
               LZ4_decompress_safe(packed.data(), to, static_cast<int>(packed.size()), size);
           return made == size ? plain_bytes : 0;
         }) != 0;
}

bool BlockCompressor::AppendZstd(std::string& out, std::string_view plain, size_t most_bytes,
                                 const ZSTD_CDict* dictionary) {
  if (plain.empty() || plain.size() > kMostBytes) return false;
  return encoders_->With([&](ZSTD_CCtx* context, std::string& frame) {
    const size_t room = ZSTD_compressBound(plain.size());
    AppendFilled(frame, room, [&](char* to) {
      const size_t bytes =
          dictionary != nullptr
              ? ZSTD_compress_usingCDict(context, to, room, plain.data(), plain.size(), dictionary)
              : ZSTD_compressCCtx(context, to, room, plain.data(), plain.size(), kZstdLevel);
      return ZSTD_isError(bytes) != 0 ? 0 : bytes;
    });
    if (frame.empty()) return false;
    HF_CHECK(FrameHeaderBytes(frame) + kBlockHeaderBytes <= frame.size());
    ByteParser blocks(std::string_view(frame).substr(FrameHeaderBytes(frame)));
    uint64_t header = 0;
    if (plain.size() <= kOneBlockBytes &&
        (!blocks.Fixed(header, kBlockHeaderBytes) ||
         header != (blocks.rest().size() << 3 | kLastCompressedBlock)))
      return false;
    if (blocks.rest().size() > most_bytes) return false;
    out += blocks.rest();
    return true;
  });
}

bool BlockCompressor::AppendFromZstd(std::string& out, std::string_view packed, size_t plain_bytes,
                                     const ZSTD_DDict* dictionary) {
  if (packed.size() >= plain_bytes || plain_bytes > kMostBytes) return false;
  return decoders_->With([&](ZSTD_DCtx* context, std::string& frame) {
    AppendFixed(frame, ZSTD_MAGICNUMBER, kFrameMagicBytes);
    AppendFixed(frame, kSingleSegment | kFourByteContentSize, 1);
    AppendFixed(frame, plain_bytes, sizeof(uint32_t));
    if (plain_bytes <= kOneBlockBytes)
      AppendFixed(frame, packed.size() << 3 | kLastCompressedBlock, kBlockHeaderBytes);
    frame += packed;
    return AppendFilled(out, plain_bytes, [&](char* to) {
             const size_t made = ZSTD_decompress_usingDDict(context, to, plain_bytes, frame.data(),
                                                            frame.size(), dictionary);
             return made == plain_bytes ? made : 0;
           }) != 0;
  });
}

uint64_t BlockCompressor::MemoryBytes() const {
  return encoders_->MemoryBytes() + decoders_->MemoryBytes();
}

}  // namespace holdfast::snapshot
