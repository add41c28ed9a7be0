#include "snapshot/compression/record_compressor.h"

#include <memory>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {

RecordMethod RecordCompressor::Compress(std::string_view record, RecordMethod method,
                                        std::string& out, size_t group) {
  constexpr size_t kLeastBytes = 64;
  HF_CHECK(group < kGroups);
  if (method == RecordMethod::kZstd && !uses_zstd_) method = RecordMethod::kLz4;
  const size_t start = out.size();
  if (method != RecordMethod::kPlain && record.size() >= kLeastBytes) {
    const size_t most_bytes = record.size() - record.size() / 8;
    out.push_back(static_cast<char>(method));
    AppendVarint(out, record.size());
    if (method == RecordMethod::kLz4 ? BlockCompressor::AppendLz4(out, record, most_bytes)
                                     : AppendZstd(out, record, most_bytes, group)) {
      HF_CHECK(out.size() - start <= record.size());
      return method;
    }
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
  scratch.clear();
  const bool restored =
      parser.Varint(bytes) && bytes <= most_bytes &&
      (*method == RecordMethod::kLz4 ? BlockCompressor::AppendFromLz4(scratch, parser.rest(), bytes)
                                     : AppendFromZstd(scratch, parser.rest(), bytes));
  if (!restored) return MakeError(ErrorCode::kCorruption, "a record cannot be decompressed");
  HF_CHECK(scratch.size() == bytes);
  return scratch;
}

std::optional<RecordMethod> RecordCompressor::MethodOf(std::string_view stored) {
  if (stored.empty()) return std::nullopt;
  const auto method = static_cast<RecordMethod>(stored.front());
  if (method > RecordMethod::kZstd) return std::nullopt;
  return method;
}

DictionaryTrainer& RecordCompressor::TrainerOf(size_t group) {
  std::optional<DictionaryTrainer>& trainer = trainers_[group];
  const DictionaryOwner owner{DictionaryOwner::Kind::kPieces, static_cast<uint32_t>(group)};
  return trainer ? *trainer : trainer.emplace(dictionaries_, blocks_, owner);
}

bool RecordCompressor::AppendZstd(std::string& out, std::string_view record, size_t most_bytes,
                                  size_t group) {
  CompressionDictionary dictionary;
  {
    const MutexLock lock(mutex_);
    dictionary = TrainerOf(group).current();
  }
  HF_CHECK(uses_zstd_ && (dictionary.id == 0) == (dictionary.digested == nullptr));
  AppendVarint(out, dictionary.id);
  const size_t start = out.size();
  const bool shrinks = blocks_.AppendZstd(out, record, most_bytes, dictionary.digested.get());
  const MutexLock lock(mutex_);
  TrainerOf(group).Note(record, shrinks ? out.size() - start : record.size());
  return shrinks;
}

bool RecordCompressor::AppendFromZstd(std::string& out, std::string_view packed,
                                      size_t record_bytes) const {
  ByteParser parser(packed);
  uint64_t id = 0;
  if (!parser.Varint(id)) return false;
  if (id == 0) return blocks_.AppendFromZstd(out, parser.rest(), record_bytes, nullptr);
  const std::shared_ptr<const Dictionary> dictionary = dictionaries_.Find(id);
  return dictionary != nullptr && dictionary->ForDecompression() != nullptr &&
         blocks_.AppendFromZstd(out, parser.rest(), record_bytes, dictionary->ForDecompression());
}

uint64_t RecordCompressor::MemoryBytes() const {
  const MutexLock lock(mutex_);
  uint64_t bytes = 0;
  for (const std::optional<DictionaryTrainer>& trainer : trainers_)
    bytes += trainer ? trainer->MemoryBytes() : 0;
  return bytes;
}

}  // namespace holdfast::snapshot
