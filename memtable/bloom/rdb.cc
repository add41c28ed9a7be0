#include "memtable/bloom/rdb.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/bloom/pages.h"

namespace holdfast::memtable::bloom {
namespace {

// Stored on disk: never renumber. These are the versions of Redis's encoding.
constexpr uint32_t kOldestRdbVersion = 1;
constexpr uint32_t kRdbVersionWithOptions = 2;
constexpr uint32_t kRdbVersionWithExpansion = 4;
// A paged filter has the fields of Redis's version 4.
constexpr uint32_t kPagedRdbVersion = 1;

std::unexpected<Error> InvalidRdbFilter() {
  return MakeError(ErrorCode::kCorruption, "a Bloom filter is invalid or too large");
}

Result<uint64_t> GetAtMost(ModuleReader& in, uint64_t most) {
  const uint64_t value = HF_TRY(in.GetUnsigned());
  if (value > most) return InvalidRdbFilter();
  return value;
}

// A short string gets the same encoding as in Redis.
Status WriteLayerBits(const CollectionView& filter, uint64_t first, uint64_t size,
                      ModuleWriter& out) {
  if (size > kChunkBytes) {
    return out.PutLongString(
        size, [&](const TakePart& take) { return ForEachChunk(filter, first, size, take); });
  }
  return ForEachChunk(filter, first, size, [&out](std::string_view bytes) {
    out.PutString(bytes);
    return Status();
  });
}

}  // namespace

Status WriteToRdb(const CollectionView& filter, ModuleWriter& out) {
  const std::string header_bytes = HF_TRY(ReadHeader(filter));
  const Header header(header_bytes);
  out.Begin(header.Has(kPaged) ? ModuleId{std::string(kPagedTypeName), kPagedRdbVersion}
                               : ModuleId{std::string(kRedisTypeName), kRdbVersionWithExpansion});
  out.PutUnsigned(header.items());
  out.PutUnsigned(header.layers());
  out.PutUnsigned(header.options());
  out.PutUnsigned(header.expansion());
  uint64_t first = header.size();
  for (size_t i = 0; i < header.layers(); ++i) {
    const Layer layer = header.layer(i);
    out.PutUnsigned(layer.capacity);
    out.PutDouble(layer.error_rate);
    out.PutUnsigned(layer.hashes);
    out.PutDouble(layer.bits_per_item);
    out.PutUnsigned(layer.bits());
    out.PutUnsigned(layer.power);
    HF_TRY_STATUS(WriteLayerBits(filter, first, layer.bytes, out));
    out.PutUnsigned(layer.items);
    first += layer.bytes;
  }
  HF_CHECK(first == filter.size());
  return {};
}

Result<std::string_view> RdbChunks::Next() {
  if (layer_left_ == 0) {
    if (header_.empty()) {
      HF_TRY_STATUS(ReadBeginning());
    } else if (layers_left_ > 0) {
      HF_TRY_STATUS(EndLayer());
    }
    if (layers_left_ == 0) return std::string_view();
    HF_TRY_STATUS(BeginLayer());
  }
  const size_t size = std::min(layer_left_, kChunkBytes);
  const std::string_view chunk = HF_TRY(in_.GetPart(size));
  HF_CHECK(size > 0 && chunk.size() == size);
  layer_left_ -= size;
  offset_ += size;
  return chunk;
}

Status RdbChunks::ReadBeginning() {
  const bool paged = id_.name == kPagedTypeName;
  if (paged ? id_.version != kPagedRdbVersion
            : id_.version < kOldestRdbVersion || id_.version > kRdbVersionWithExpansion) {
    return MakeError(ErrorCode::kUnsupported, "version " + std::to_string(id_.version) +
                                                  " of the type " + id_.name + " is not supported");
  }
  const uint32_t version = paged ? kRdbVersionWithExpansion : id_.version;
  items_ = HF_TRY(GetAtMost(in_, kMostItems));
  layers_left_ = HF_TRY(GetAtMost(in_, kMostLayers));
  uint64_t options = 0;
  uint64_t expansion = 2;
  if (version >= kRdbVersionWithOptions) options = HF_TRY(GetAtMost(in_, UINT32_MAX));
  if (version >= kRdbVersionWithExpansion) expansion = HF_TRY(GetAtMost(in_, UINT32_MAX));
  if (layers_left_ == 0 || paged != ((options & kPaged) != 0)) return InvalidRdbFilter();
  header_ = Header::Begin(static_cast<uint32_t>(options), static_cast<uint32_t>(expansion));
  return {};
}

Status RdbChunks::BeginLayer() {
  layer_.capacity = HF_TRY(in_.GetUnsigned());
  layer_.error_rate = HF_TRY(in_.GetDouble());
  layer_.hashes = static_cast<uint32_t>(HF_TRY(GetAtMost(in_, kMostHashes)));
  layer_.bits_per_item = HF_TRY(in_.GetDouble());
  const uint64_t bits = HF_TRY(in_.GetUnsigned());
  layer_.power = static_cast<uint8_t>(HF_TRY(GetAtMost(in_, UINT8_MAX)));
  layer_.bytes = HF_TRY(in_.BeginString());
  if (!IsValidLayer(layer_, Header(header_).options()) || bits != layer_.bits() ||
      offset_ + layer_.bytes > kMostFilterBytes)
    return InvalidRdbFilter();
  layer_left_ = layer_.bytes;
  return {};
}

Status RdbChunks::EndLayer() {
  HF_CHECK(layers_left_ > 0 && layer_left_ == 0);
  layer_.items = HF_TRY(GetAtMost(in_, kMostItems));
  Header::AppendLayer(header_, layer_);
  if (--layers_left_ > 0) return {};
  if (!Header::Check(header_) || Header(header_).items() != items_) return InvalidRdbFilter();
  return {};
}

}  // namespace holdfast::memtable::bloom
