#include "memtable/bloom/header.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "holdfast/bytes.h"
#include "memtable/bloom/logarithm.h"

namespace holdfast::memtable::bloom {
namespace {

static_assert(std::endian::native == std::endian::little);

// Sizes must equal those of Redis, which uses these constants with 15 decimals.
constexpr double kRoundedLogOfTwo = 0.693147180559945;
constexpr double kRoundedSquareOfLog = 0.480453013918201;
constexpr uint32_t kAllOptions = kExactSize | kCapacityIsPower | kWideHash | kNonScaling | kPaged;

template <typename T>
void StoreField(char* at, T value) {
  std::memcpy(at, &value, sizeof(value));
}

uint64_t RoundUpTo(uint64_t value, uint64_t unit) { return (value + unit - 1) / unit * unit; }

double HashesFor(double bits_per_item) { return std::ceil(kRoundedLogOfTwo * bits_per_item); }

// Old versions of Redis rounded the size up, and gave the extra bits to the capacity.
uint64_t RoundToPower(double needed_bits, Layer& layer) {
  layer.power = static_cast<uint8_t>(std::ilogb(std::max(needed_bits, 1.0)) + 1);
  const uint64_t bits = uint64_t{1} << layer.power;
  const double extra_bits = std::floor(static_cast<double>(bits) - needed_bits);
  layer.capacity += static_cast<uint64_t>(extra_bits / layer.bits_per_item);
  return bits;
}

}  // namespace

std::optional<Layer> SizeLayer(uint64_t capacity, double error_rate, uint32_t options) {
  HF_CHECK(error_rate >= 0 && error_rate <= 0.5);
  if (capacity == 0 || error_rate == 0) return std::nullopt;
  Layer layer{.error_rate = error_rate,
              .bits_per_item = -Logarithm(error_rate) / kRoundedSquareOfLog,
              .capacity = capacity};
  layer.hashes = static_cast<uint32_t>(HashesFor(layer.bits_per_item));
  const double needed_bits = std::min(static_cast<double>(capacity) * layer.bits_per_item,
                                      static_cast<double>(kMostFilterBytes) * 16);
  const uint64_t bits = (options & kExactSize) != 0 ? static_cast<uint64_t>(needed_bits)
                                                    : RoundToPower(needed_bits, layer);
  layer.bytes = RoundUpTo(bits, 64) / 8;
  if ((options & kPaged) != 0 && layer.bytes > kPageBytes)
    layer.bytes = RoundUpTo(layer.bytes, kPageBytes);
  HF_CHECK(layer.bytes > kMostFilterBytes || IsValidLayer(layer, options));
  return layer;
}

// The comparisons are false for NaN.
bool IsValidLayer(const Layer& layer, uint32_t options) {
  if (layer.bytes == 0 || layer.bytes > kMostFilterBytes) return false;
  if (layer.power > 63 || (uint64_t{1} << layer.power) > layer.bits()) return false;
  if ((options & kPaged) != 0 &&
      (layer.power != 0 || (layer.bytes > kPageBytes && layer.bytes % kPageBytes != 0)))
    return false;
  return layer.error_rate > 0 && layer.error_rate < 1 && layer.hashes > 0 &&
         layer.hashes <= kMostHashes && layer.hashes == HashesFor(layer.bits_per_item);
}

std::optional<Header> Header::Check(std::string_view filter) {
  if (filter.size() < kFixedBytes) return std::nullopt;
  const Header header(filter.data());
  if (header.layers() == 0 || header.layers() > kMostLayers || filter.size() < header.size())
    return std::nullopt;
  if ((header.options() & ~kAllOptions) != 0 || header.items() > kMostItems) return std::nullopt;
  if (header.Has(kPaged) && !(header.Has(kExactSize) && header.Has(kWideHash))) return std::nullopt;
  uint64_t items_left = header.items();
  for (size_t i = 0; i < header.layers(); ++i) {
    const Layer layer = header.layer(i);
    const auto bits = header.Load<uint64_t>(kFixedBytes + i * kLayerBytes + kLayerBitsAt);
    if (!IsValidLayer(layer, header.options()) || bits != layer.bits() || layer.items > items_left)
      return std::nullopt;
    items_left -= layer.items;
  }
  if (items_left != 0 || header.FilterBytes() > kMostFilterBytes) return std::nullopt;
  return header;
}

std::string Header::Begin(uint32_t options, uint32_t expansion) {
  std::string header(kFixedBytes, '\0');
  StoreField(header.data() + kOptionsAt, options);
  StoreField(header.data() + kExpansionAt, expansion);
  return header;
}

void Header::AppendLayer(char* header, const Layer& layer) {
  const Header before(header);
  HF_CHECK(before.layers() < kMostLayers);
  char* at = header + before.size();
  StoreField(at + kLayerBytesAt, layer.bytes);
  StoreField(at + kLayerBitsAt, layer.bits());
  StoreField(at + kLayerItemsAt, layer.items);
  StoreField(at + kErrorRateAt, layer.error_rate);
  StoreField(at + kBitsPerItemAt, layer.bits_per_item);
  StoreField(at + kHashesAt, layer.hashes);
  StoreField(at + kCapacityAt, layer.capacity);
  StoreField(at + kPowerAt, layer.power);
  StoreField(header + kItemsAt, before.items() + layer.items);
  StoreField(header + kLayersAt, before.layers() + 1);
}

void Header::AppendLayer(std::string& header, const Layer& layer) {
  HF_CHECK(header.size() == Header(header.data()).size());
  header.resize(header.size() + kLayerBytes);
  AppendLayer(header.data(), layer);
}

void Header::CountItem(char* header) {
  const Header before(header);
  HF_CHECK(before.items() < kMostItems);
  const size_t at = before.size() - kLayerBytes + kLayerItemsAt;
  StoreField(header + at, before.Load<uint64_t>(at) + 1);
  StoreField(header + kItemsAt, before.items() + 1);
}

uint64_t Header::FilterBytes() const {
  uint64_t sum = size();
  for (size_t i = 0; i < layers(); ++i) sum += layer(i).bytes;
  return sum;
}

std::optional<Layer> Header::NextLayer() const {
  HF_CHECK(!Has(kNonScaling));
  if (layers() == kMostLayers || Has(kCapacityIsPower)) return std::nullopt;
  const Layer last = last_layer();
  const uint64_t capacity = CheckedMul<uint64_t>(last.capacity, expansion()).value_or(UINT64_MAX);
  return SizeLayer(capacity, last.error_rate / 2, options());
}

// The error rates of a scaling filter's layers add up to less than the one that was asked for.
std::optional<std::string> NewHeader(const Settings& settings) {
  uint32_t options = kExactSize | kWideHash;
  if (!settings.scales) options |= kNonScaling;
  if (settings.paged) options |= kPaged;
  const double error_rate = settings.scales ? settings.error_rate / 2 : settings.error_rate;
  const std::optional<Layer> layer = SizeLayer(settings.capacity, error_rate, options);
  if (!layer) return std::nullopt;
  std::string header = Header::Begin(options, settings.expansion);
  Header::AppendLayer(header, *layer);
  return header;
}

}  // namespace holdfast::memtable::bloom
