// Rows of the live tier: the input as a whole one, and, behind a byte that chooses the type, as the
// run of a small collection, for which a right row is made. What is not refused can be walked,
// dumped and written again. The input is also tried as the roots of a paged row and, behind a byte
// that chooses the kind of tree, as a node and as a page. Finally it is tried as a packed row, a
// compressed record and, with a checksum added, a file of dictionaries.
// Files under test: snapshot/format/cold_row.cc snapshot/format/piece_format.cc memtable/run.cc
// snapshot/format/row_form.cc snapshot/compression/row_codec.cc snapshot/format/block_compressor.cc
// snapshot/compression/record_compressor.cc snapshot/format/dictionary_file.cc
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>

#include "aof/format/crc32c.h"
#include "engine/tier/cold_reads.h"
#include "holdfast/check.h"
#include "memtable/rdb/payload.h"
#include "memtable/run.h"
#include "memtable/stream/stream_record.h"
#include "memtable/tree/collection.h"
#include "snapshot/compression/row_codec.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/format/piece_format.h"

namespace {

using holdfast::memtable::CollectionView;
using holdfast::memtable::PieceRef;
using holdfast::memtable::TreeKind;
using holdfast::memtable::ValueType;

constexpr holdfast::memtable::HashSeed kSeed{1, 2};

CollectionView ViewOf(const holdfast::keyspace::ColdValue& value) {
  if (value.collection != nullptr) return CollectionView(*value.collection);
  return CollectionView(value.block ? value.block->view() : std::string_view(value.bytes));
}

void CheckCollection(const holdfast::snapshot::ColdRow& row) {
  holdfast::snapshot::ColdValue stored{.header = row.header, .payload = std::string(row.payload)};
  const auto value = holdfast::ValueOf(stored, kSeed);
  if (!value) {
    HF_CHECK(value.error().code == holdfast::ErrorCode::kCorruption);
    return;
  }
  const CollectionView view = ViewOf(*value);
  HF_CHECK(view.size() == row.header.size);
  if (IsModuleType(row.header.type)) return;  // Only the type's own code interprets its items.
  const auto order = holdfast::memtable::PageOrder::Of(row.header.type, kSeed);
  uint64_t items = 0;
  std::string run = holdfast::memtable::EmptyRun(view.shape());
  view.ForEachItem(order, [&](const char* item) {
    ++items;
    run.append(item, holdfast::memtable::NextItem(item, order.kind));
  });
  HF_CHECK(items == view.size());
  holdfast::memtable::PutItemsOfRun(run.data(), items);
  HF_CHECK(holdfast::memtable::CheckRun(run, order.kind));
  const std::string payload = holdfast::memtable::EncodePayload(view, order, row.header.type);
  HF_CHECK(holdfast::memtable::DecodePayload(payload).has_value());
}

void CheckRoots(std::string_view bytes) {
  const auto roots = holdfast::snapshot::DecodeRoots(bytes);
  HF_CHECK(roots ? holdfast::snapshot::EncodeRoots(*roots) == bytes
                 : roots.error().code == holdfast::ErrorCode::kCorruption);
}

// What a search does with a page or a fence must stay within its bytes.
void WalkItems(std::string_view run, TreeKind kind) {
  const auto of_items = holdfast::memtable::KindOf(kind.second ? ValueType::kHash : kind.type);
  size_t items = 0;
  const char* end = run.data() + holdfast::memtable::kRunHeaderBytes;
  for (const char* item : holdfast::memtable::ItemsIn(run, of_items)) {
    ++items;
    end = holdfast::memtable::NextItem(item, of_items);
    HF_CHECK(end <= run.data() + run.size());
    if (kind.type != ValueType::kStream) continue;
    const std::string_view record = holdfast::memtable::RecordOf(item);
    HF_CHECK(holdfast::memtable::RecordKey::Of(record).Compare(record) == 0);
  }
  HF_CHECK(items == holdfast::memtable::ItemsOfRun(run) && end == run.data() + run.size());
}

// The input begins with what the parent says: the items, the bytes below the node, and the tally.
void CheckNode(std::string_view input, TreeKind kind) {
  holdfast::snapshot::ByteParser parser(input);
  PieceRef piece{.number = 1, .height = 1};
  if (!parser.Varint(piece.items) || !parser.Varint(piece.bytes) || !parser.Varint(piece.tally))
    return;
  piece.bytes += parser.rest().size();
  const auto children = holdfast::snapshot::DecodeNode(parser.rest(), piece, kind);
  if (!children) {
    HF_CHECK(children.error().code == holdfast::ErrorCode::kCorruption);
    return;
  }
  HF_CHECK(children->size() <= holdfast::memtable::kMostTreeChildren);
  std::string again;
  for (const holdfast::snapshot::StoredChild& child : *children) {
    holdfast::snapshot::AppendChild(again, child, kind);
    if (!child.fence.empty()) WalkItems(child.fence, kind);
  }
  HF_CHECK(again == parser.rest());
}

// The parent agrees with the page, so that only the page's own bytes decide.
void CheckPagePiece(std::string_view run, TreeKind kind) {
  PieceRef piece{.number = 1, .items = 1, .bytes = run.size()};
  if (run.size() >= holdfast::memtable::kRunHeaderBytes)
    piece.items = holdfast::memtable::ItemsOfRun(run);
  if (piece.items == 0) return;  // No parent says that.
  if (kind.type == ValueType::kStream &&
      holdfast::memtable::CheckRun(run, holdfast::memtable::KindOf(kind.type)))
    piece.tally = holdfast::memtable::EntriesInRun(run);
  if (holdfast::snapshot::CheckPage(run, piece, kind)) WalkItems(run, kind);
}

void CheckPiece(uint8_t choice, std::string_view bytes) {
  constexpr TreeKind kKinds[] = {{ValueType::kList},      {ValueType::kSet},
                                 {ValueType::kSortedSet}, {ValueType::kHash},
                                 {ValueType::kStream},    {ValueType::kSortedSet, true},
                                 {ValueType::kHash, true}};
  const TreeKind kind = kKinds[choice % std::size(kKinds)];
  CheckNode(bytes, kind);
  CheckPagePiece(bytes, kind);
}

void CheckRow(std::string_view bytes) {
  const auto row = holdfast::snapshot::DecodeColdRow(bytes);
  if (!row) {
    HF_CHECK(!row.error().message.empty());
    return;
  }
  std::string again;
  holdfast::snapshot::AppendColdRow(again, row->header, row->payload);
  const auto second = holdfast::snapshot::DecodeColdRow(again);
  HF_CHECK(second && second->header == row->header && second->payload == row->payload);
  if (row->header.paged) CheckRoots(row->payload);
  const bool known = row->header.type >= ValueType::kList && row->header.type <= ValueType::kHash;
  if (known && row->header.value_id == 0) CheckCollection(*row);
}

void CheckCompressedForms(std::string_view bytes) {
  holdfast::snapshot::RowCodec codec;
  std::string scratch;
  if (const auto row = codec.Decode(bytes, scratch)) {
    std::string plain;
    HF_CHECK(codec.DecodeHeader(bytes, plain).value().header == row->header);
    holdfast::snapshot::AppendColdRow(plain, row->header, row->payload);
    HF_CHECK(holdfast::snapshot::DecodeColdRow(plain).value().header == row->header);
  }
  constexpr size_t kMostRecordBytes = size_t{1} << 20;
  const auto record = codec.pieces().Decompress(bytes, scratch, kMostRecordBytes);
  HF_CHECK(!record || record->size() <= std::max(kMostRecordBytes, bytes.size()));
  std::string file(bytes);
  holdfast::snapshot::AppendFixed(file, holdfast::aof::Crc32c(0, file), sizeof(uint32_t));
  if (const auto dictionaries = holdfast::snapshot::ParseDictionaries(file))
    HF_CHECK(holdfast::snapshot::FormatDictionaries(*dictionaries) == file);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  CheckRow(input);
  CheckRoots(input);
  CheckCompressedForms(input);
  if (size > 0) CheckPiece(data[0], input.substr(1));
  if (size <= holdfast::memtable::kRunHeaderBytes) return 0;
  const std::string_view run = input.substr(1);
  const uint16_t items = holdfast::memtable::ItemsOfRun(run);
  if (items == 0 || run.size() > holdfast::snapshot::kInlineBytes) return 0;
  std::string row;
  holdfast::snapshot::AppendColdRow(
      row,
      {.type = static_cast<ValueType>(1 + data[0] % 4), .size = items, .payload_bytes = run.size()},
      run);
  CheckRow(row);
  return 0;
}
