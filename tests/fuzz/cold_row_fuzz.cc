// Rows of the live tier: the input as a whole one, and, behind a byte that chooses the type, as the
// run of a small collection, for which a right row is made. What is not refused can be walked,
// dumped and written again. Files under test: snapshot/rocks/cold_row.cc memtable/run.cc
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/tier/cold_reads.h"
#include "holdfast/check.h"
#include "memtable/collection.h"
#include "memtable/rdb/payload.h"
#include "memtable/run.h"
#include "snapshot/rocks/cold_row.h"

namespace {

using holdfast::memtable::CollectionView;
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
  const bool known = row->header.type >= ValueType::kList && row->header.type <= ValueType::kHash;
  if (known && row->header.value_id == 0) CheckCollection(*row);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  CheckRow(input);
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
