#include "snapshot/checkpoint/string_audit.h"

#include <rocksdb/sst_file_reader.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>

#include "holdfast/check.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kAuditReadBytes = size_t{1} << 20;

uint64_t HashOfChunk(uint64_t value_id, uint64_t number, uint64_t bytes) {
  const std::array words = {value_id, number, bytes};
  return XXH64(words.data(), sizeof(words), 0);
}

}  // namespace

bool StringAudit::Expect(const ColdHeader& header) {
  const uint64_t id = header.value_id;
  if (id == 0 || IsChunkOwner(id) || header.paged || !IsPlainBytes(header.type) ||
      header.payload_bytes == 0)
    return false;
  PieceTables& tables = database_.piece_family->tables();
  const uint64_t chunks = ChunksOf(header.payload_bytes);
  if (tables.ChunksOfString(id).size() != chunks) return false;
  tables.MarkString(id);
  for (uint64_t i = 0; i < chunks; ++i) {
    const uint64_t bytes = std::min<uint64_t>(kChunkBytes, header.payload_bytes - i * kChunkBytes);
    expected_sum_ += HashOfChunk(id, id + i, bytes);
  }
  expected_chunks_ += chunks;
  return true;
}

Status StringAudit::Scan(const std::string& path) {
  HF_CHECK(expects_strings());
  PieceFamily& family = *database_.piece_family;
  rocksdb::SstFileReader table(database_.options);
  HF_TRY_STATUS(FromRocks(table.Open(path), path));
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.readahead_size = kAuditReadBytes;
  const std::unique_ptr<rocksdb::Iterator> entry(table.NewIterator(options));
  std::string scratch;
  for (entry->SeekToFirst(); entry->Valid(); entry->Next()) {
    const std::optional<PieceEntryKey> key = PieceEntryKey::Parse(ToView(entry->key()));
    if (!key || key->value_id() == PieceEntryKey::kOffsetsId || !IsChunkOwner(key->value_id()))
      continue;
    const uint64_t id = ValueIdOf(key->value_id());
    if (!family.tables().ChunksOfString(id).empty()) continue;  // No row has named it.
    const std::optional<std::string_view> record = CheckedRecord(*key, ToView(entry->value()));
    if (!record) continue;
    const Result<std::string_view> plain = family.compressor().Decompress(*record, scratch);
    if (!plain) continue;
    ++found_chunks_;
    found_sum_ += HashOfChunk(id, key->number(), plain->size());
  }
  return FromRocks(entry->status(), path);
}

}  // namespace holdfast::snapshot
