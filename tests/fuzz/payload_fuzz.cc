// RESTORE's payload: as it comes, and with a right footer put on, so that the bytes behind the
// checksum are reached. What decodes must survive a round trip, a collection in each form in which
// it is written, and so must the input's first bytes as a length. Files under test:
// memtable/rdb/payload.cc memtable/codec/rdb_encoding.cc memtable/rdb/rdb_collection.cc
// memtable/codec/listpack.cc memtable/rdb/quicklist_writer.cc memtable/rdb/stream_rdb.cc
// memtable/rdb/module_data.cc
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/check.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/rdb/payload.h"
#include "memtable/rdb/rdb_collection.h"
#include "memtable/rdb/stream_rdb.h"
#include "memtable/stream/stream_items.h"

namespace {

using holdfast::memtable::DecodePayload;

struct Item {
  std::string name;
  std::string value;
  double score;
  holdfast::UnixMs expiry_ms;
  bool operator==(const Item&) const = default;
};

holdfast::Result<std::vector<Item>> Items(const holdfast::memtable::DecodedValue& value) {
  std::vector<Item> items;
  holdfast::memtable::RdbDecoder in(value.value);
  HF_TRY_STATUS(holdfast::memtable::DecodeCollection(
      value.rdb_type, in,
      [&](const auto& item) -> holdfast::Status {
        HF_CHECK(item.score == item.score);
        items.push_back(
            {std::string(item.name), std::string(item.value), item.score, item.expiry_ms});
        return {};
      },
      value.of_valkey));
  HF_CHECK(!items.empty());
  return items;
}

void CheckCollection(const holdfast::memtable::DecodedValue& value) {
  using holdfast::memtable::RdbType;
  using holdfast::memtable::ValueType;
  const auto items = Items(value);
  if (!items) {
    HF_CHECK(!items.error().message.empty());
    return;
  }
  const auto each = [&items](const holdfast::memtable::TakeItem& take) {
    for (const Item& item : *items) (void)take({item.name, item.value, item.score, item.expiry_ms});
  };
  holdfast::UnixMs first_ms = holdfast::memtable::kNoExpiry;
  for (const Item& item : *items) {
    if (item.expiry_ms == holdfast::memtable::kNoExpiry) continue;
    if (first_ms == holdfast::memtable::kNoExpiry || item.expiry_ms < first_ms)
      first_ms = item.expiry_ms;
  }
  const bool integers = value.rdb_type == static_cast<uint8_t>(RdbType::kSetIntset);
  for (const bool large : {true, false}) {
    const std::string payload = holdfast::memtable::EncodeCollectionPayload(
        {value.type, large, integers, items->size(), first_ms}, each, large);
    const auto again = DecodePayload(payload);
    HF_CHECK(again.has_value() && again->type == value.type);
    auto found = Items(*again);
    HF_CHECK(found.has_value());
    // A large one is written from its end.
    if (value.type == ValueType::kSortedSet && large) std::ranges::reverse(*found);
    HF_CHECK(*found == *items);
  }
}

std::unique_ptr<holdfast::memtable::Collection> StreamOf(
    const holdfast::memtable::DecodedValue& value) {
  using holdfast::memtable::Collection;
  const auto order = holdfast::memtable::PageOrder::Of(holdfast::memtable::ValueType::kStream,
                                                       holdfast::memtable::HashSeed());
  auto stream = Collection::Of(holdfast::memtable::EmptyStreamRun(), order);
  holdfast::memtable::CollectionEditor editor(*stream, order);
  holdfast::memtable::RdbDecoder in(value.value);
  const holdfast::Status read = holdfast::memtable::DecodeStream(value.rdb_type, in, editor);
  if (read) return stream;
  HF_CHECK(!read.error().message.empty());
  return nullptr;
}

void CheckStream(const holdfast::memtable::DecodedValue& value) {
  using holdfast::memtable::CollectionView;
  using holdfast::memtable::EncodeWholeStream;
  const auto stream = StreamOf(value);
  if (stream == nullptr) return;
  const std::string payload = EncodeWholeStream(CollectionView(*stream));
  const auto again = DecodePayload(payload);
  HF_CHECK(again.has_value() && again->type == value.type);
  const auto same = StreamOf(*again);
  HF_CHECK(same != nullptr && EncodeWholeStream(CollectionView(*same)) == payload);
}

void Check(std::string_view payload) {
  const auto value = DecodePayload(payload);
  if (!value) {
    HF_CHECK(!value.error().message.empty());
    return;
  }
  if (value->type == holdfast::memtable::ValueType::kStream) return CheckStream(*value);
  if (value->type != holdfast::memtable::ValueType::kString) return CheckCollection(*value);
  for (const bool compress : {true, false}) {
    const auto again =
        DecodePayload(holdfast::memtable::EncodeStringPayload(value->bytes, compress));
    HF_CHECK(again.has_value() && again->bytes == value->bytes);
  }
}

void CheckLength(std::string_view input) {
  uint64_t length = 0;
  for (const char byte : input.substr(0, sizeof(length))) {
    length = length << 8 | static_cast<uint8_t>(byte);
  }
  std::string encoded;
  holdfast::memtable::RdbEncoder(encoded).PutLength(length);
  holdfast::memtable::RdbDecoder decoder(encoded);
  HF_CHECK(decoder.GetLength() == length && decoder.left() == 0);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  Check(input);
  CheckLength(input);
  std::string footed(input);
  const char version = size == 0 ? 0 : static_cast<char>(data[size - 1] % 14);
  footed += {version, '\0'};
  const uint64_t crc = holdfast::memtable::Crc64(0, footed);
  for (int i = 0; i < 8; ++i) footed.push_back(static_cast<char>(crc >> (8 * i)));
  Check(footed);
  return 0;
}
