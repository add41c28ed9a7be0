#include "snapshot/compression/row_codec.h"

#include <fmt/core.h>
#include <rocksdb/env.h>

#include <optional>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "memtable/run.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/format/row_form.h"

namespace holdfast::snapshot {
namespace {

// The result is null if the file does not exist.
Result<std::optional<std::vector<StoredDictionary>>> ReadDictionaryCopy(rocksdb::Env& env,
                                                                        const std::string& path) {
  if (env.FileExists(path).IsNotFound()) return std::nullopt;
  uint64_t size = 0;
  HF_TRY_STATUS(FromRocks(env.GetFileSize(path, &size), "reading " + path));
  if (size > kMostDictionaryFileBytes)
    return MakeError(ErrorCode::kCorruption, path + " is too long");
  std::string bytes;
  HF_TRY_STATUS(FromRocks(rocksdb::ReadFileToString(&env, path, &bytes), "reading " + path));
  auto parsed = ParseDictionaries(bytes);
  if (!parsed) return MakeError(parsed.error().code, path + " " + parsed.error().message);
  return *std::move(parsed);
}

void RemoveLinkedCheckpoint(rocksdb::Env& env, const std::string& checkpoint) {
  std::vector<std::string> names;
  env.GetChildren(checkpoint, &names).PermitUncheckedError();
  for (const std::string& name : names)
    env.DeleteFile(fmt::format("{}/{}", checkpoint, name)).PermitUncheckedError();
  env.DeleteDir(checkpoint).PermitUncheckedError();
}

}  // namespace

void RowCodec::Configure(bool uses_zstd, uint64_t memory_limit) {
  uses_zstd_ = uses_zstd;
  pieces_.SetUsesZstd(uses_zstd);
  dictionaries_.SetMemoryLimit(memory_limit);
}

Status RowCodec::ReadDictionaries(rocksdb::Env& env, const std::string& checkpoint) {
  HF_CHECK(!checkpoint.empty());
  Status failure;
  for (const std::string_view name : kDictionaryFiles) {
    auto copy = ReadDictionaryCopy(env, fmt::format("{}/{}", checkpoint, name));
    if (copy && *copy) {
      dictionaries_.Load(**std::move(copy));
      return {};
    }
    if (!copy) failure = std::unexpected(std::move(copy).error());
  }
  return failure;
}

Status RowCodec::WriteDictionaries(rocksdb::Env& env, const std::string& checkpoint) const {
  const std::vector<StoredDictionary> stored = dictionaries_.Stored();
  if (stored.empty()) return {};
  const std::string bytes = FormatDictionaries(stored);
  HF_CHECK(bytes.size() <= kMostDictionaryFileBytes);
  // No row could be read without them, so what cannot be read back must not be written.
  HF_CHECK(ParseDictionaries(bytes).has_value());
  for (const std::string_view name : kDictionaryFiles) {
    const std::string path = fmt::format("{}/{}", checkpoint, name);
    Status written = FromRocks(rocksdb::WriteStringToFile(&env, bytes, path), "writing " + path);
    if (written) continue;
    RemoveLinkedCheckpoint(env, checkpoint);
    return written;
  }
  return {};
}

Result<ColdRow> RowCodec::Decode(std::string_view stored, std::string& scratch) const {
  if (!IsPackedRow(stored)) return DecodeColdRow(stored);
  auto [row, method, dictionary_id] = HF_TRY(ParsePackedRow(stored));
  std::shared_ptr<const Dictionary> dictionary;
  if (dictionary_id != 0) {
    dictionary = dictionaries_.Find(dictionary_id);
    if (dictionary == nullptr || dictionary->ForDecompression() == nullptr) {
      return MakeError(ErrorCode::kCorruption,
                       fmt::format("a cold row needs the missing dictionary {}", dictionary_id));
    }
  }
  if (method != RowMethod::kDeferred) {
    scratch.clear();
    const size_t bytes = row.header.payload_bytes;
    const bool restored =
        method == RowMethod::kLz4
            ? BlockCompressor::AppendFromLz4(scratch, row.payload, bytes)
            : blocks_.AppendFromZstd(scratch, row.payload, bytes,
                                     dictionary ? dictionary->ForDecompression() : nullptr);
    if (!restored) return MakeError(ErrorCode::kCorruption, "a cold row cannot be decompressed");
    row.payload = scratch;
  }
  HF_CHECK(row.payload.size() == row.header.payload_bytes);
  if (row.header.type == memtable::ValueType::kHash &&
      row.header.fields_expire !=
          ((memtable::ShapeOfRun(row.payload) & memtable::kFieldsExpire) != 0))
    return MakeError(ErrorCode::kCorruption, "a cold row has flags that do not match its value");
  return row;
}

Result<ColdRow> RowCodec::DecodeHeader(std::string_view stored, std::string&) const {
  if (!IsPackedRow(stored)) return DecodeColdRow(stored);
  ColdRow row = HF_TRY(ParsePackedRow(stored)).row;
  row.payload = {};
  return row;
}

uint64_t RowCodec::MemoryBytes() const {
  return blocks_.MemoryBytes() + dictionaries_.MemoryBytes() + pieces_.MemoryBytes();
}

}  // namespace holdfast::snapshot
