#include "snapshot/rocks/value_reader.h"

#include <fmt/core.h>
#include <rocksdb/snapshot.h>

#include <algorithm>
#include <utility>

#include "engine/support/no_memory.h"
#include "holdfast/check.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/pieces/chunk_tree.h"
#include "snapshot/pieces/piece_reader.h"
#include "snapshot/pieces/placed_pieces.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

// No value is so long; what says so is not believed.
constexpr uint64_t kMostPayloadBytes = uint64_t{8} << 30;

}  // namespace

Result<std::vector<std::optional<ColdValue>>> ValueReader::Read(std::span<const ColdKey> keys,
                                                                ReadDepth depth) {
  auto values = HF_TRY(rows_.Read(keys, depth != ReadDepth::kHeader));
  if (depth == ReadDepth::kHeader) return values;
  // A paged row must go through ReadBehindRow only once.
  std::vector<bool> is_read(keys.size());
  Status status;
  const auto read = [&](size_t i) {
    if (status && !is_read[i]) status = ReadBehindRow(keys[i], depth, values[i]);
    is_read[i] = true;
  };
  const auto names_value = [](const auto& row) { return row && row->header.value_id != 0; };
  if (std::ranges::count_if(values, names_value) > 1) {
    ReadTogether(
        keys.size(),
        [&](size_t i) { return !names_value(values[i]) || TryBehindRow(*values[i], depth); }, read);
  }
  for (size_t i = 0; i < keys.size(); ++i) read(i);
  HF_TRY_STATUS(status);
  return values;
}

// Returns true if ReadBehindRow has nothing more to request from the disk.
bool ValueReader::TryBehindRow(ColdValue& row, ReadDepth depth) {
  if (IsShortAndSeparate(row.header))
    return MoveValueIntoRow(row, /*only_cached=*/true).has_value();
  if (!row.header.paged) return depth != ReadDepth::kValue || RequestString(row.header);
  const Result<TreeRoots> roots = DecodeRoots(row.payload);
  if (!roots) return true;
  return PieceReader(*database_.piece_family, row.header.value_id, /*only_cached=*/true)
      .Request(std::span(*roots).first((*roots)[1].number != 0 ? 2 : 1));
}

bool ValueReader::RequestString(const ColdHeader& header) {
  return header.value_id == 0 || header.paged ||
         PieceReader::RequestString(*database_.piece_family, header.value_id,
                                    ChunksOf(header.payload_bytes));
}

// A batch leaves out a value whose table is closed, or that is the only one to be missing.
bool ValueReader::StartReading(std::span<const ColdHeader> headers) {
  bool were_cached = true;
  const auto request = [&](size_t i) {
    const bool is_requested = RequestString(headers[i]);
    were_cached &= is_requested;
    return is_requested;
  };
  ReadTogether(headers.size(), request, [&](size_t i) {
    PieceTables& tables = database_.piece_family->tables();
    if (const PieceTables::Table table = tables.TableOfString(headers[i].value_id))
      tables.Open(*table, /*only_cached=*/false);
    ReadBatch alone;
    RequestString(headers[i]);
    alone.Start();
  });
  return were_cached;
}

std::vector<Result<std::optional<ColdValue>>> ValueReader::ReadCached(std::span<const ColdKey> keys,
                                                                      uint64_t long_bytes) {
  std::vector<Result<std::optional<ColdValue>>> rows = rows_.ReadCached(keys);
  for (Result<std::optional<ColdValue>>& row : rows) {
    if (row && *row && !ReadCachedBehindRow(**row, long_bytes)) row = NotCached();
  }
  return rows;
}

Status ValueReader::ReadCachedBehindRow(ColdValue& row, uint64_t& long_bytes) {
  ColdHeader& header = row.header;
  if (header.value_id == 0) return {};
  if (IsShortAndSeparate(header)) return MoveValueIntoRow(row, /*only_cached=*/true);
  if (header.paged || !IsPlainBytes(header.type) || header.payload_bytes > long_bytes)
    return NotCached();
  long_bytes -= header.payload_bytes;
  row.block = HF_TRY(ReadValue(header, /*only_cached=*/true));
  header.value_id = 0;
  return {};
}

Status ValueReader::MoveValueIntoRow(ColdValue& row, bool only_cached) {
  HF_CHECK(row.payload.empty());
  row.payload = HF_TRY(database_.ReadIntoRow(row.header, only_cached));
  return {};
}

// The sweep may remove the pieces of a row that is replaced before they are held or read. So the
// row is read again after that, until it is still the same.
Status ValueReader::ReadBehindRow(const ColdKey& key, ReadDepth depth,
                                  std::optional<ColdValue>& row) {
  while (row && (row->header.paged || IsShortAndSeparate(row->header))) {
    if (!row->header.paged) {
      Status read = MoveValueIntoRow(*row, /*only_cached=*/false);
      if (read || read.error().code != ErrorCode::kCorruption) return read;
      const uint64_t value_id = row->header.value_id;
      row = HF_TRY(rows_.Read({&key, 1}, true))[0];
      if (!row || row->header.value_id != value_id) continue;
      return std::unexpected(WithKey(std::move(read).error(), key));
    }
    const RootHolds holds = HF_TRY(database_.pieces->Hold(row->header, row->payload));
    const ColdValue held = *std::exchange(row, HF_TRY(rows_.Read({&key, 1}, true))[0]);
    if (!row || row->header.value_id != held.header.value_id || row->payload != held.payload)
      continue;
    row->payload.clear();
    row->collection = HF_TRY(PieceStore::Open(row->header, holds));
    return {};
  }
  if (row && depth == ReadDepth::kValue && row->header.value_id != 0)
    row = HF_TRY(ReadLong(key, row->header));
  return {};
}

// A row may go, and then its chunks, while they are read: only a row that still names them makes
// that an error.
Result<std::optional<ColdValue>> ValueReader::ReadLong(const ColdKey& key,
                                                       const ColdHeader& header) {
  if (header.paged) return HF_TRY(Read({&key, 1}, ReadDepth::kValue))[0];
  if (IsShortAndSeparate(header)) {
    std::optional<ColdValue> row = ColdValue{.header = header, .payload = {}};
    HF_TRY_STATUS(ReadBehindRow(key, ReadDepth::kValue, row));
    return row;
  }
  if (!IsPlainBytes(header.type)) return ReadCollection(key);
  for (ColdHeader named = header;;) {
    auto block = ReadValue(named);
    if (block) return ColdValue{.header = named, .payload = {}, .block = *std::move(block)};
    if (block.error().code != ErrorCode::kCorruption)
      return std::unexpected(WithKey(std::move(block).error(), key));
    std::optional<ColdValue> now = HF_TRY(Read({&key, 1}, ReadDepth::kRow))[0];
    if (!now || now->header.value_id == 0 || now->header.paged) return now;
    if (!IsPlainBytes(now->header.type)) return ReadLong(key, now->header);
    if (now->header.value_id == named.value_id)
      return std::unexpected(WithKey(std::move(block).error(), key));
    named = now->header;
  }
}

// Pieces of version 2 are only ever removed. So if a row names them after the snapshot was taken,
// the snapshot has them.
Result<std::optional<ColdValue>> ValueReader::ReadCollection(const ColdKey& key) {
  rocksdb::ManagedSnapshot moment(database_.db);
  std::optional<ColdValue> value = std::move(HF_TRY(rows_.Read({&key, 1}, true))[0]);
  if (!value || value->header.value_id == 0) return value;
  if (value->header.paged || value->header.separate_run || IsPlainBytes(value->header.type))
    return ReadLong(key, value->header);
  auto pages = ReadPages(value->header, moment.snapshot());
  if (!pages) return std::unexpected(WithKey(std::move(pages).error(), key));
  value->pages = *std::move(pages);
  return value;
}

// Straight into the block that memory will hold: a long value is never there twice.
Result<BlockRef> ValueReader::ReadValue(const ColdHeader& header, bool only_cached) {
  if (IsMarker(header)) return memtable::DamagedKey();
  if (header.payload_bytes > kMostPayloadBytes)
    return MakeError(
        ErrorCode::kCorruption,
        fmt::format("a cold value has an invalid length of {} bytes", header.payload_bytes));
  BlockRef block = BlockRef::Adopt(CountedBlock::TryCreate(header.payload_bytes));
  if (!block) return NoMemoryForValue();
  uint64_t& size = block->size;
  const auto take = [&](std::string_view piece) -> Status {
    HF_CHECK(size + piece.size() <= block->capacity);
    piece.copy(block->data() + size, piece.size());
    size += piece.size();
    return {};
  };
  HF_TRY_STATUS(database_.ReadPieces(header, take, only_cached));
  return block;
}

Result<memtable::PageTree> ValueReader::ReadPages(const ColdHeader& header,
                                                  const rocksdb::Snapshot* moment) {
  memtable::PageTree pages;
  const auto take = [&](uint64_t place, std::string_view page) -> Status {
    AppendPiece(pages, header.type, place, page);
    return {};
  };
  HF_TRY_STATUS(ReadPlacedPieces(database_, header, take, moment));
  return pages;
}

}  // namespace holdfast::snapshot
