#include "snapshot/checkpoint/checkpoint_values.h"

#include <algorithm>
#include <iterator>

#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint_tables.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/pieces/chunk_tree.h"
#include "snapshot/pieces/piece_reader.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kChunksPerRequest = CheckpointValues::kMostRequestedBytes / kChunkBytes;
// The pages below the nodes of one read take less than this, unless their items are very long.
constexpr uint64_t kMostPageBytesAhead = uint64_t{2} << 20;
// A batch keeps its files open, and the reader of a checkpoint may have only a few dozen.
constexpr size_t kMostTablesOfBatch = 32;

}  // namespace

CheckpointValues::CheckpointValues(TierDatabase& database, const CheckpointTables& tables)
    : PieceStore(database.pieces->NextNumber()), database_(database), tables_(tables) {}

// ---- requests

void CheckpointValues::Request(std::span<const ColdRow> rows) {
  std::vector<WantedPiece> chunks;
  std::vector<TreePieces> trees;
  for (const ColdRow& row : rows) {
    const ColdHeader& header = row.header;
    const uint64_t id = header.value_id;
    HF_CHECK(id != 0);
    if (header.paged) {
      for (const auto& hold : Hold(header, row.payload).value_or(RootHolds())) {
        if (hold != nullptr && !IsUnchanged(id, hold->base()))
          trees.push_back({hold, {hold->base()}});
      }
    }
    const bool may_have_chunks = IsPlainBytes(header.type) || header.separate_run;
    if (!may_have_chunks || tables_.AreChunksUnchanged(id)) continue;
    if (database_.piece_family->tables().TableOfString(id) == nullptr) {
      RequestLongString(id, 0);
      continue;
    }
    for (uint64_t i = 0; i < std::min(ChunksOf(header.payload_bytes), kChunksPerRequest); ++i)
      chunks.push_back({ChunkOwnerOf(id), {.number = id + i}});
  }
  RequestPieces(chunks);
  RequestTrees(std::move(trees));
}

// Each round requests one level of all trees, and waits for its nodes. Of a large tree, it gets
// only the root's children.
void CheckpointValues::RequestTrees(std::vector<TreePieces> trees) {
  while (!trees.empty()) {
    std::vector<WantedPiece> wanted;
    for (const TreePieces& tree : trees) {
      for (const memtable::PieceRef& piece : tree.pieces)
        wanted.push_back({tree.hold->value()->id(), piece});
    }
    RequestPieces(wanted);
    std::vector<TreePieces> below;
    for (const TreePieces& tree : trees) {
      HF_CHECK(!tree.pieces.empty());
      const memtable::PieceRef& root = tree.hold->base();
      const uint8_t height = tree.pieces.front().height;
      if (height == 0 || (root.bytes > kMostRequestedBytes && height < root.height)) continue;
      const auto nodes = PieceStore::Read(*tree.hold, tree.pieces, memtable::ReadExtent::kPiece);
      if (!nodes) continue;
      TreePieces children{tree.hold, {}};
      for (const memtable::TreePart& node : *nodes)
        std::ranges::copy(ChangedChildren(*tree.hold, node), std::back_inserter(children.pieces));
      const bool has_long_pages = height == 1 && root.bytes > kMostRequestedBytes;
      if (!children.pieces.empty() && !has_long_pages) below.push_back(std::move(children));
    }
    trees = std::move(below);
  }
}

void CheckpointValues::RequestPieces(std::span<const WantedPiece> wanted) {
  PieceFamily& family = *database_.piece_family;
  const size_t most =
      family.tables().All()->size() > kMostTablesOfBatch ? kMostTablesOfBatch : wanted.size();
  for (size_t first = 0; first < wanted.size(); first += most) {
    const auto some = wanted.subspan(first, std::min(most, wanted.size() - first));
    const auto request = [&](size_t i) {
      const PieceTables::Table table = family.tables().Find(some[i].piece.number);
      if (table == nullptr || family.tables().Open(*table, /*only_cached=*/false) == nullptr)
        return true;
      return PieceReader(family, some[i].owner, /*only_cached=*/true).Request({&some[i].piece, 1});
    };
    ReadTogether(some.size(), request, [](size_t) {});
  }
}

// A lookup that does not miss has read its chunk in vain, so the first one ends the request.
void CheckpointValues::RequestLongString(uint64_t value_id, uint64_t first_chunk) {
  ReadBatch batch;
  for (uint64_t index = first_chunk; index < first_chunk + kChunksPerRequest; ++index) {
    rocksdb::PinnableSlice unused;
    const std::string key = BigEndianKey(value_id, BigEndianKey(index));
    if (!database_.db->Get(OnlyCached(), database_.family(kChunks), key, &unused).IsTimedOut())
      break;
  }
  batch.Start();
}

// ---- reads

Result<std::shared_ptr<memtable::Collection>> CheckpointValues::OpenTrees(const ColdRow& row) {
  HF_CHECK(row.header.paged);
  return Open(row.header, HF_TRY(Hold(row.header, row.payload)));
}

Status CheckpointValues::ReadString(const ColdHeader& header,
                                    const std::function<Status(std::string_view)>& take) {
  HF_CHECK(IsPlainBytes(header.type) && !header.paged);
  uint64_t index = 0;
  return database_.ReadPieces(header, [&](std::string_view chunk) -> Status {
    const uint64_t ahead = index++ + kChunksPerRequest;
    if (ahead % kChunksPerRequest == 0 && ahead < ChunksOf(header.payload_bytes))
      RequestLongString(header.value_id, ahead);
    HF_TRY_STATUS(NoteRead(chunk.size()));
    return take(chunk);
  });
}

Result<ColdRow> CheckpointValues::WithShortValue(const ColdRow& row, std::string& buffer) {
  if (IsShortAndSeparate(row.header)) HF_TRY_STATUS(NoteRead(row.header.payload_bytes));
  return database_.WithShortValue(row, buffer);
}

// A walk reads neighbouring nodes together, and then the pages of one node after the other.
Result<std::vector<memtable::TreePart>> CheckpointValues::Read(
    const memtable::TreeHold& hold, std::span<const memtable::PieceRef> pieces,
    memtable::ReadExtent extent) {
  std::vector<memtable::TreePart> parts = HF_TRY(PieceStore::Read(hold, pieces, extent));
  HF_CHECK(parts.size() == pieces.size());
  // Request has asked for all of a smaller tree.
  const bool is_large = hold.base().bytes > kMostRequestedBytes;
  std::vector<WantedPiece> pages;
  uint64_t page_bytes = 0;
  uint64_t read_bytes = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (parts[i].height() == 0) read_bytes += pieces[i].bytes;
    if (parts[i].height() != 1 || !is_large || extent != memtable::ReadExtent::kPiece) continue;
    for (const memtable::PieceRef& page : ChangedChildren(hold, parts[i])) {
      page_bytes += page.bytes;
      if (page_bytes <= kMostPageBytesAhead) pages.push_back({hold.value()->id(), page});
    }
  }
  RequestPieces(pages);
  HF_TRY_STATUS(NoteRead(read_bytes));
  return parts;
}

Status CheckpointValues::Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                             const TakeBytes& take) {
  return database_.pieces->Get(value_id, pieces, take);
}

Result<std::string> CheckpointValues::GetChunk(uint64_t value_id, uint64_t index) {
  if (index % kChunksPerRequest == 0) RequestLongString(value_id, index + kChunksPerRequest);
  return database_.pieces->GetChunk(value_id, index);
}

// ---- what has changed

// A node is written after all that lies below it, so that is no newer than the node.
bool CheckpointValues::IsUnchanged(uint64_t value_id, const memtable::PieceRef& piece) const {
  return IsImplied(piece) ? tables_.AreChunksUnchanged(value_id)
                          : tables_.IsPieceUnchanged(piece.number);
}

bool CheckpointValues::IsUnchanged(const ColdRow& row) const {
  const uint64_t id = row.header.value_id;
  HF_CHECK(id != 0);
  if (!tables_.is_compared()) return false;
  if (!row.header.paged) return tables_.AreChunksUnchanged(id);
  const Result<TreeRoots> roots = DecodeRoots(row.payload);
  return roots && std::ranges::all_of(*roots, [&](const memtable::PieceRef& root) {
           return root.number == 0 || IsUnchanged(id, root);
         });
}

std::vector<memtable::PieceRef> CheckpointValues::ChangedChildren(
    const memtable::TreeHold& hold, const memtable::TreePart& part) const {
  std::vector<memtable::PieceRef> children;
  if (part.height() == 0) return children;
  for (const memtable::TreeChild& child : part.node().all()) {
    HF_CHECK(child.cold());
    const memtable::PieceRef piece = memtable::RefOf(child, part.node().level, hold.kind());
    if (!IsUnchanged(hold.value()->id(), piece)) children.push_back(piece);
  }
  return children;
}

Status CheckpointValues::VerifyChangedPieces(const ColdRow& paged_row) {
  HF_CHECK(paged_row.header.paged && tables_.is_compared());
  for (const auto& hold : HF_TRY(Hold(paged_row.header, paged_row.payload))) {
    if (hold != nullptr && !IsUnchanged(hold->value()->id(), hold->base()))
      HF_TRY_STATUS(VerifyChanged(*hold, {&hold->base(), 1}));
  }
  return {};
}

// The read checks each piece against what its parent says about it.
Status CheckpointValues::VerifyChanged(const memtable::TreeHold& hold,
                                       std::span<const memtable::PieceRef> pieces) {
  if (pieces.empty()) return {};
  const auto parts = HF_TRY(Read(hold, pieces, memtable::ReadExtent::kPiece));
  HF_CHECK(parts.size() == pieces.size());
  for (const memtable::TreePart& part : parts)
    HF_TRY_STATUS(VerifyChanged(hold, ChangedChildren(hold, part)));
  return {};
}

}  // namespace holdfast::snapshot
