#include "memtable/codec/rdb_string_reader.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kLzfWindowBytes = 8192;
constexpr size_t kLongestLzfInstruction = 33;

std::unexpected<Error> DamagedLzfString() {
  return MakeError(ErrorCode::kCorruption, "a compressed string is damaged");
}

}  // namespace

Status RdbStringReader::Begin() {
  constexpr uint64_t kCompressedForm = 3;
  constexpr uint64_t kMostExpansion = 88;
  const RdbDecoder::LengthOrForm length = HF_TRY(in_.GetLengthOrForm());
  is_raw_ = !length.special;
  if (is_raw_) {
    left_ = length.value;
  } else if (length.value < kCompressedForm) {
    HF_TRY_STATUS(in_.GetInteger(size_t{1} << length.value, output_));
    left_ = output_.size();
  } else if (length.value == kCompressedForm) {
    unread_input_ = HF_TRY(in_.GetLength());
    left_ = HF_TRY(in_.GetLength());
    if (left_ == 0 || left_ / kMostExpansion > unread_input_) return DamagedLzfString();
  } else {
    return MakeError(ErrorCode::kCorruption, "a string has an unknown encoding");
  }
  return {};
}

Result<std::string_view> RdbStringReader::Read(size_t bytes) {
  bytes = std::min<uint64_t>(bytes, left_);
  left_ -= bytes;
  if (is_raw_) return in_.Take(bytes);
  HF_TRY_STATUS(Decompress(bytes));
  const std::string_view part = std::string_view(output_).substr(output_at_, bytes);
  HF_CHECK(part.size() == bytes);
  output_at_ += bytes;
  const bool has_more =
      output_at_ < output_.size() || input_at_ < input_.size() || unread_input_ > 0;
  if (left_ == 0 && has_more) return DamagedLzfString();
  return part;
}

Status RdbStringReader::Decompress(size_t bytes) {
  constexpr uint64_t kInputBytes = uint64_t{16} << 10;
  if (output_at_ > 2 * kLzfWindowBytes) {
    output_.erase(0, output_at_ - kLzfWindowBytes);
    output_at_ = kLzfWindowBytes;
  }
  while (output_.size() - output_at_ < bytes) {
    if (input_.size() - input_at_ < kLongestLzfInstruction && unread_input_ > 0) {
      const uint64_t more = std::min(unread_input_, kInputBytes);
      input_.erase(0, std::exchange(input_at_, 0));
      input_ += HF_TRY(in_.Take(more));
      unread_input_ -= more;
    }
    HF_TRY_STATUS(DecodeInstruction());
  }
  return {};
}

// The upper three bits of the first byte are 0 for literal bytes. Otherwise they give the length
// of a repetition, and 7 means that another byte adds to it.
Status RdbStringReader::DecodeInstruction() {
  const std::string_view code = std::string_view(input_).substr(input_at_);
  if (code.size() < 2) return DamagedLzfString();
  const auto byte = [code](size_t i) -> size_t { return static_cast<uint8_t>(code[i]); };
  const size_t upper = byte(0) >> 5;
  const size_t lower = byte(0) & 31;
  const size_t code_bytes = upper == 0 ? lower + 2 : upper == 7 ? 3 : 2;
  if (code.size() < code_bytes) return DamagedLzfString();
  input_at_ += code_bytes;
  if (upper == 0) {
    output_ += code.substr(1, lower + 1);
    return {};
  }
  const size_t length = upper + 2 + (upper == 7 ? byte(1) : 0);
  const size_t distance = (lower << 8 | byte(code_bytes - 1)) + 1;
  const size_t end = output_.size();
  if (distance > end) return DamagedLzfString();
  output_.resize(end + length, output_[end - distance]);
  if (distance == 1) return {};
  char* const out = output_.data();
  for (size_t i = end; i < end + length; ++i) out[i] = out[i - distance];
  return {};
}

}  // namespace holdfast::memtable
