#include "snapshot/compression/row_packer.h"

#include <bitset>

#include "holdfast/check.h"
#include "snapshot/format/row_form.h"

namespace holdfast::snapshot {
namespace {

// Among 64 random bytes about 57 are different, among those of Base64 41, and among those of text
// fewer still.
bool LooksRandom(std::string_view value) {
  constexpr size_t kSampledBytes = 64;
  constexpr size_t kLeastDifferentBytes = 51;
  static_assert(RowPacker::kLeastPackedBytes >= kSampledBytes);
  HF_CHECK(value.size() >= kSampledBytes);
  std::bitset<256> seen;
  for (size_t i = 0; i < kSampledBytes; ++i)
    seen[static_cast<uint8_t>(value[i * value.size() / kSampledBytes])] = true;
  return seen.count() >= kLeastDifferentBytes;
}

// Every read pays for compression, so it has to save an eighth.
size_t MostPackedBytes(const ColdRow& row) { return row.payload.size() - row.payload.size() / 8; }

}  // namespace

std::optional<std::string_view> RowPacker::Pack(std::string_view place, std::string_view stored,
                                                bool hurried) {
  const bool is_packed = IsPackedRow(stored);
  if (!is_packed && (!codec_.uses_zstd() || stored.size() < kLeastPackedBytes)) return std::nullopt;
  if (is_packed && codec_.uses_zstd()) {
    const Result<PackedRow> packed = ParsePackedRow(stored);
    if (hurried || !packed || packed->method == RowMethod::kZstd) return std::nullopt;
  }
  const std::optional<ColdKey> key = DecodeColdKey(place);
  const Result<ColdRow> row = codec_.Decode(stored, scratch_);
  if (!key || !row) return std::nullopt;
  if (codec_.uses_zstd() && Compress(key->space, *row, hurried)) return out_;
  if (!is_packed) return std::nullopt;
  out_.clear();
  if (!row->name.empty()) AppendRowName(out_, row->name);
  AppendColdRow(out_, row->header, row->payload);
  return out_;
}

bool RowPacker::Compress(SpaceId space, const ColdRow& row, bool hurried) {
  if (row.payload.size() < kLeastPackedBytes || !CanBePacked(row.header)) return false;
  HF_CHECK(row.payload.size() == row.header.payload_bytes && row.payload.size() <= kInlineBytes);
  const bool looks_random = LooksRandom(row.payload);
  if (row.payload.size() <= kLargeBytes) return !looks_random && CompressWithZstd(space, row);
  // Random bytes may still repeat. LZ4 finds that out at a small part of zstd's cost.
  if (hurried || looks_random) {
    out_.clear();
    AppendPackedHeader(out_, row, RowMethod::kLz4);
    const bool shrinks = BlockCompressor::AppendLz4(out_, row.payload, MostPackedBytes(row));
    if (shrinks && hurried) return true;
    if (!shrinks && looks_random) return false;
  }
  if (!hurried) return CompressWithZstd(space, row);
  out_.clear();
  AppendPackedHeader(out_, row, RowMethod::kDeferred);
  out_ += row.payload;
  return true;
}

bool RowPacker::CompressWithZstd(SpaceId space, const ColdRow& row) {
  const DictionaryOwner owner{DictionaryOwner::Kind::kRows, space};
  if (!trainer_ || trainer_->owner() != owner)
    trainer_.emplace(codec_.dictionaries(), codec_.blocks(), owner);
  const CompressionDictionary& dictionary = trainer_->current();
  HF_CHECK(codec_.uses_zstd() && (dictionary.id == 0) == (dictionary.digested == nullptr));
  out_.clear();
  AppendPackedHeader(out_, row, RowMethod::kZstd, dictionary.id);
  const size_t header_bytes = out_.size();
  // A small row waits for a dictionary, which a compaction gives it.
  const bool shrinks = (dictionary.id != 0 || row.payload.size() > kLargeBytes) &&
                       codec_.blocks().AppendZstd(out_, row.payload, MostPackedBytes(row),
                                                  dictionary.digested.get());
  HF_CHECK(shrinks == (out_.size() > header_bytes));
  trainer_->Note(row.payload, shrinks ? out_.size() - header_bytes : row.payload.size());
  return shrinks;
}

}  // namespace holdfast::snapshot
