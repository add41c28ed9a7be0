// The loaders of Bloom filters. The input is taken as the first chunk of BF.LOADCHUNK, and as a
// payload of RESTORE without its footer. A filter that loads must accept items, and must survive a
// round trip through its payload and through its commands. Files under test:
// memtable/bloom/header.cc memtable/bloom/rdb.cc memtable/bloom/pages.cc memtable/bloom/filter.cc
// memtable/bloom/located_bits.cc memtable/bloom/bloom_codec.cc memtable/codec/rdb_string_reader.cc
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/bloom/filter.h"
#include "memtable/rdb/payload.h"
#include "memtable/rdb/type_codec.h"

namespace holdfast::memtable {
namespace {

// The round trips would take too long for larger filters.
constexpr uint64_t kMostCopiedBytes = uint64_t{1} << 20;

void AddSomeItems(CollectionEditor& editor) {
  for (const std::string_view item : {"", "a", "another item"}) {
    const bloom::Filter filter(editor.view());
    const bloom::ItemHash hash = filter.Hash(item);
    bloom::Insertion insertion(hash);
    const bool is_needed = insertion.IsNeeded(filter);
    HF_CHECK(is_needed != filter.Contains(hash));
    if (!is_needed || filter.header().items() == bloom::kMostItems) continue;
    if (item == "a" && !filter.header().Has(bloom::kNonScaling)) {
      const auto next = filter.header().NextLayer();
      if (next && editor.view().size() + bloom::Header::kLayerBytes + next->bytes <=
                      bloom::kMostFilterBytes)
        bloom::AppendLayer(editor, *next);
    }
    insertion.Apply(editor);
    HF_CHECK(bloom::Filter(editor.view()).Contains(hash));
  }
  HF_CHECK(bloom::ReadHeader(editor.view()).has_value());
}

Result<CollectionValue> LoadPayload(std::string_view payload) {
  const DecodedValue decoded = HF_TRY(DecodePayload(payload));
  if (decoded.type != ValueType::kBloom) return MakeError(ErrorCode::kUnsupported, "another type");
  return DecodeModuleValue(decoded);
}

CollectionView ViewOf(const CollectionValue& value) {
  return value.object != nullptr ? CollectionView(*value.object)
                                 : CollectionView(value.block->view());
}

void CheckRoundTrips(const CollectionView& filter) {
  if (filter.size() > kMostCopiedBytes) return;
  const auto payload = EncodeModulePayload(ValueType::kBloom, filter);
  HF_CHECK(payload.has_value());
  const auto loaded = LoadPayload(*payload);
  HF_CHECK(loaded && EncodeModulePayload(ValueType::kBloom, ViewOf(*loaded)).value() == *payload);
  Collection copy;
  CollectionEditor editor(copy, PageOrder::Of(ValueType::kBloom, {}));
  const Status rewritten =
      BloomCodec().rewrite("key", filter, [&editor](std::span<const std::string_view> args) {
        const auto end = static_cast<uint64_t>(ParseInteger(args[2]).value() - 1);
        if (end == 0) {
          bloom::Create(editor, bloom::Header(args[3]));
        } else {
          const size_t header_bytes = bloom::HeaderOf(editor.view()).size();
          bloom::WriteBytes(editor, header_bytes + end - args[3].size(), args[3]);
        }
        return Status();
      });
  HF_CHECK(rewritten && EncodeModulePayload(ValueType::kBloom, editor.view()).value() == *payload);
}

void CheckHeader(std::string_view input) {
  const auto header = bloom::Header::Check(input);
  if (!header) return;
  Collection filter;
  CollectionEditor editor(filter, PageOrder::Of(ValueType::kBloom, {}));
  bloom::Create(editor, *header);
  AddSomeItems(editor);
  CheckRoundTrips(editor.view());
}

void CheckPayload(std::string_view input) {
  std::string payload(input);
  RdbEncoder encoder(payload);
  encoder.PutLittleEndian(kPayloadVersion, 2);
  encoder.PutLittleEndian(Crc64(0, payload), 8);
  const auto value = LoadPayload(payload);
  if (!value) return;
  HF_CHECK(value->object != nullptr || bloom::IsValidRun(value->block->view()));
  CheckRoundTrips(ViewOf(*value));
}

}  // namespace
}  // namespace holdfast::memtable

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  holdfast::memtable::CheckHeader(input);
  holdfast::memtable::CheckPayload(input);
  return 0;
}
