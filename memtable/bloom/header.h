// The header of a Bloom filter, and the sizes of its layers (formats.md, "Bloom filters"). A filter
// is its header, followed by the bits of each layer. The header is also the first chunk of
// BF.SCANDUMP, byte for byte as in Redis.
//
// These are plain values and functions that any thread may use. Only Header::Check accepts bytes
// that may be invalid.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/check.h"

namespace holdfast::memtable::bloom {

// Stored on disk: never renumber. New filters always have kExactSize and kWideHash.
enum Option : uint32_t {
  kExactSize = 1,        // Without it, the bits of a layer are rounded up to a power of two.
  kCapacityIsPower = 2,  // No command of Redis sets it. Such a filter cannot grow here.
  kWideHash = 4,         // Without it, hashes have 32 bits.
  kNonScaling = 8,
  kPaged = 1 << 16,  // All bits of an item lie in one page of the layer. Redis refuses it.
};

// Stored on disk: never change. With its headers, a full page fits an allocation of 4 KiB.
inline constexpr uint64_t kPageBytes = 4000;

inline constexpr uint64_t kMostFilterBytes = uint64_t{64} << 30;
inline constexpr uint64_t kMostItems = INT64_MAX;
// Each layer halves the error rate and adds a hash, and a double can be halved only 1,074 times.
inline constexpr uint32_t kMostLayers = 1100;
inline constexpr uint32_t kMostHashes = 1100;

struct Layer {
  uint64_t bytes = 0;
  uint64_t items = 0;
  double error_rate = 0;
  double bits_per_item = 0;
  uint32_t hashes = 0;
  uint64_t capacity = 0;
  uint8_t power = 0;  // If it is not 0, only the first 2^power bits are used.

  uint64_t bits() const { return bytes * 8; }
};

// Returns nothing if the capacity or the error rate is 0. A layer that is too large gets more than
// kMostFilterBytes.
std::optional<Layer> SizeLayer(uint64_t capacity, double error_rate, uint32_t options);
bool IsValidLayer(const Layer& layer, uint32_t options);

// A view of a valid header, whose bytes outlive it.
class Header {
 public:
  static constexpr size_t kFixedBytes = 20;
  static constexpr size_t kLayerBytes = 53;

  // `filter` begins with the header.
  explicit Header(std::string_view filter) : bytes_(filter.data()) {
    HF_DCHECK(filter.size() >= kFixedBytes && filter.size() >= size());
  }
  // Returns nothing unless `filter` begins with a valid header. It allocates no memory.
  static std::optional<Header> Check(std::string_view filter);

  // Returns a header without layers, which is not valid yet.
  static std::string Begin(uint32_t options, uint32_t expansion);
  // Writes kLayerBytes behind the header, and counts the layer and its items.
  static void AppendLayer(char* header, const Layer& layer);
  static void AppendLayer(std::string& header, const Layer& layer);
  // Counts a new item of the last layer.
  static void CountItem(char* header);

  uint64_t items() const { return Load<uint64_t>(kItemsAt); }
  uint32_t layers() const { return Load<uint32_t>(kLayersAt); }
  uint32_t options() const { return Load<uint32_t>(kOptionsAt); }
  uint32_t expansion() const { return Load<uint32_t>(kExpansionAt); }
  bool Has(Option option) const { return (options() & option) != 0; }
  Layer layer(size_t index) const {
    HF_DCHECK(index < layers());
    const size_t at = kFixedBytes + index * kLayerBytes;
    return {.bytes = Load<uint64_t>(at + kLayerBytesAt),
            .items = Load<uint64_t>(at + kLayerItemsAt),
            .error_rate = Load<double>(at + kErrorRateAt),
            .bits_per_item = Load<double>(at + kBitsPerItemAt),
            .hashes = Load<uint32_t>(at + kHashesAt),
            .capacity = Load<uint64_t>(at + kCapacityAt),
            .power = Load<uint8_t>(at + kPowerAt)};
  }
  Layer last_layer() const { return layer(layers() - 1); }

  size_t size() const { return kFixedBytes + layers() * kLayerBytes; }
  std::string_view bytes() const { return {bytes_, size()}; }
  // The size of the header and of all layers.
  uint64_t FilterBytes() const;
  // Returns the layer by which the filter grows next, or nothing if it can have no more.
  std::optional<Layer> NextLayer() const;

 private:
  // Stored on disk: never change.
  static constexpr size_t kItemsAt = 0;
  static constexpr size_t kLayersAt = 8;
  static constexpr size_t kOptionsAt = 12;
  static constexpr size_t kExpansionAt = 16;
  // These count from the beginning of a layer's description.
  static constexpr size_t kLayerBytesAt = 0;
  static constexpr size_t kLayerBitsAt = 8;
  static constexpr size_t kLayerItemsAt = 16;
  static constexpr size_t kErrorRateAt = 24;
  static constexpr size_t kBitsPerItemAt = 32;
  static constexpr size_t kHashesAt = 40;
  static constexpr size_t kCapacityAt = 44;
  static constexpr size_t kPowerAt = 52;

  explicit Header(const char* bytes) : bytes_(bytes) {}

  template <typename T>
  T Load(size_t at) const {
    T value;
    std::memcpy(&value, bytes_ + at, sizeof(value));
    return value;
  }

  const char* bytes_;
};

// What a client chooses for a new filter.
struct Settings {
  uint64_t capacity = 0;
  double error_rate = 0;
  uint32_t expansion = 0;
  bool scales = true;
  bool paged = false;
};

// Returns the header of an empty filter, or nothing if SizeLayer does. It is valid unless the
// filter would have more than kMostFilterBytes.
std::optional<std::string> NewHeader(const Settings& settings);

}  // namespace holdfast::memtable::bloom
