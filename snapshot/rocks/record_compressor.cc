#include "snapshot/rocks/record_compressor.h"

#include "holdfast/check.h"
#include "snapshot/rocks/byte_coding.h"

namespace holdfast::snapshot {

RecordMethod RecordCompressor::Compress(std::string_view record, RecordMethod method,
                                        std::string& out, size_t group) {
  constexpr size_t kLeastBytes = 64;
  HF_CHECK(group < kGroups);
  const size_t start = out.size();
  if (method != RecordMethod::kPlain && record.size() >= kLeastBytes) {
    const size_t most_bytes = record.size() - record.size() / 8;
    out.push_back(static_cast<char>(method));
    AppendVarint(out, record.size());
    if (method == RecordMethod::kZstd) AppendVarint(out, 0);
    if (method == RecordMethod::kLz4 ? BlockCompressor::AppendLz4(out, record, most_bytes)
                                     : blocks_.AppendZstd(out, record, most_bytes, nullptr))
      return method;
    out.resize(start);
  }
  out.push_back(static_cast<char>(RecordMethod::kPlain));
  out += record;
  return RecordMethod::kPlain;
}

Result<std::string_view> RecordCompressor::Decompress(std::string_view stored, std::string& scratch,
                                                      size_t most_bytes) const {
  const std::optional<RecordMethod> method = MethodOf(stored);
  if (!method) return MakeError(ErrorCode::kCorruption, "a record has an unknown compression");
  if (*method == RecordMethod::kPlain) return stored.substr(1);
  ByteParser parser(stored.substr(1));
  uint64_t bytes = 0;
  uint64_t dictionary = 0;
  scratch.clear();
  const bool restored = parser.Varint(bytes) && bytes <= most_bytes &&
                        (*method == RecordMethod::kLz4
                             ? BlockCompressor::AppendFromLz4(scratch, parser.rest(), bytes)
                             : parser.Varint(dictionary) && dictionary == 0 &&
                                   blocks_.AppendFromZstd(scratch, parser.rest(), bytes, nullptr));
  if (!restored) return MakeError(ErrorCode::kCorruption, "a record cannot be decompressed");
  return scratch;
}

std::optional<RecordMethod> RecordCompressor::MethodOf(std::string_view stored) {
  if (stored.empty()) return std::nullopt;
  const auto method = static_cast<RecordMethod>(stored.front());
  if (method > RecordMethod::kZstd) return std::nullopt;
  return method;
}

}  // namespace holdfast::snapshot
