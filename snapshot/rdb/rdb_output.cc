#include "snapshot/rdb/rdb_output.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "holdfast/check.h"
#include "memtable/codec/lzf_pieces.h"
#include "memtable/rdb/payload.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kOutputBufferBytes = size_t{1} << 20;
constexpr size_t kStringPieceBytes = size_t{64} << 10;
// Older readers keep both lengths of a compressed string in 32 bits.
constexpr uint64_t kLongestCompressedBytes = uint64_t{1} << 31;

// Stored on disk: never renumber.
constexpr uint8_t kWideLengthMarker = 0x81;
constexpr uint8_t kCompressedStringMarker = 0xc3;

// Pieces that do not compress grow a little, so the first one has to promise a real gain.
bool CompressesWell(std::string_view piece) {
  std::string compressed;
  memtable::AppendLzfPiece(compressed, piece);
  return compressed.size() < piece.size() - piece.size() / 16;
}

}  // namespace

void AppendWideLength(std::string& out, uint64_t length) {
  out += static_cast<char>(kWideLengthMarker);
  for (int shift = 56; shift >= 0; shift -= 8) out += static_cast<char>(length >> shift);
}

RdbOutput::RdbOutput(File& file, bool compress, std::function<Status()> on_progress)
    : file_(file), compress_(compress), on_progress_(std::move(on_progress)) {}

void RdbOutput::PutString(std::string_view bytes) {
  if (bytes.size() <= kStringPieceBytes) return encoder_.PutString(bytes, compress_);
  status_ = PutLongString(bytes.size(), [bytes](const TakePart& take) -> Status {
    for (size_t at = 0; at < bytes.size(); at += kStringPieceBytes)
      HF_TRY_STATUS(take(bytes.substr(at, kStringPieceBytes)));
    return {};
  });
}

Status RdbOutput::PutLongString(uint64_t size, const EachPart& each) {
  std::optional<uint64_t> compressed_length_at;
  uint64_t start = 0;
  uint64_t taken = 0;
  HF_TRY_STATUS(each([&](std::string_view piece) {
    if (piece.empty()) return Status();
    if (taken == 0) {
      if (compress_ && size <= kLongestCompressedBytes && CompressesWell(piece)) {
        PutByte(kCompressedStringMarker);
        compressed_length_at = Reserve(kWideLengthBytes);
      }
      PutLength(size);
      start = this->size();
    }
    taken += piece.size();
    if (compressed_length_at) {
      memtable::AppendLzfPiece(buffer_, piece);
    } else {
      PutBytes(piece);
    }
    return Proceed();
  }));
  if (taken != size)
    return MakeError(ErrorCode::kCorruption, "a long string does not have its recorded length");
  if (size == 0) PutLength(0);
  if (compressed_length_at) OverwriteLength(*compressed_length_at, this->size() - start);
  return status_;
}

uint64_t RdbOutput::Reserve(uint64_t bytes) {
  const uint64_t offset = size();
  while (bytes > kOutputBufferBytes) {
    buffer_.append(kOutputBufferBytes, '\0');
    bytes -= kOutputBufferBytes;
    static_cast<void>(Proceed());
  }
  buffer_.append(bytes, '\0');
  return offset;
}

void RdbOutput::Overwrite(uint64_t offset, std::string_view bytes) {
  HF_CHECK(offset + bytes.size() <= size());
  if (offset >= flushed_) {
    std::ranges::copy(bytes, buffer_.data() + (offset - flushed_));
    return;
  }
  if (offset + bytes.size() > flushed_) Flush();
  Write(offset, bytes);
}

void RdbOutput::OverwriteLength(uint64_t offset, uint64_t length) {
  std::string bytes;
  AppendWideLength(bytes, length);
  HF_DCHECK(bytes.size() == kWideLengthBytes);
  Overwrite(offset, bytes);
}

Status RdbOutput::Proceed() {
  if (buffer_.size() >= kOutputBufferBytes) Flush();
  if (status_ && on_progress_) status_ = on_progress_();
  return status_;
}

void RdbOutput::Flush() {
  Write(flushed_, buffer_);
  flushed_ += buffer_.size();
  buffer_.clear();
}

void RdbOutput::Write(uint64_t offset, std::string_view bytes) {
  if (status_ && !bytes.empty()) status_ = file_.WriteAt(offset, {&bytes, 1});
}

// The checksum cannot be computed on the way, because earlier bytes change until the end.
Result<uint64_t> RdbOutput::Finish() {
  Flush();
  uint64_t checksum = 0;
  std::string piece;
  for (uint64_t at = 0; at < flushed_; at += piece.size()) {
    HF_TRY_STATUS(Proceed());
    piece.resize(std::min<uint64_t>(kOutputBufferBytes, flushed_ - at));
    if (HF_TRY(file_.ReadAt(at, piece)) != piece.size())
      return MakeError(ErrorCode::kIoError, "the RDB file was truncated while it was written");
    checksum = memtable::Crc64(checksum, piece);
  }
  HF_CHECK(buffer_.empty());
  PutFixed64(checksum);
  Flush();
  HF_TRY_STATUS(status_);
  return flushed_;
}

}  // namespace holdfast::snapshot
