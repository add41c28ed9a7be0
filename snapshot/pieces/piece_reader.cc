#include "snapshot/pieces/piece_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/read_batch.h"

namespace holdfast::snapshot {
namespace {

// Copying so many unwanted bytes costs less than another system call.
constexpr uint64_t kMostBytesBetweenPieces = uint64_t{4} << 10;
constexpr uint64_t kMostBytesOfOneRead = uint64_t{128} << 10;

}  // namespace

Result<std::optional<std::string_view>> PieceReader::Read(
    std::span<const memtable::PieceRef> pieces) {
  HF_CHECK(!pieces.empty());
  const PieceEntryKey key(pieces.front().number, value_id_);
  if (requested_ahead_ > 0) --requested_ahead_;
  if (!UseTableOf(key.number())) return std::nullopt;
  std::optional<std::string_view> record = ReadDirectly(key, pieces.subspan(1));
  if (!record) {
    if (reading_.only_cached) return std::nullopt;
    std::optional<std::string> stored = HF_TRY(family_.Get(key));
    if (!stored) return std::nullopt;
    buffered_ = {};
    buffer_ = *std::move(stored);
    record = CheckedRecord(key, buffer_);
  }
  const Result<std::string_view> plain =
      record ? family_.compressor().Decompress(*record, plain_)
             : MakeError(ErrorCode::kCorruption, "its checksum does not match");
  if (plain) return *plain;
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format("the piece {} of the cold value {} in {} is damaged: {}", key.number(),
                  ValueIdOf(value_id_), table_->path(), plain.error().message));
}

bool PieceReader::Request(std::span<const memtable::PieceRef> pieces) {
  HF_CHECK(reading_.only_cached && ReadBatch::Current() != nullptr);
  rocksdb::IOOptions options;
  options.timeout = kTimeoutOfCachedRead;
  bool has_all = true;
  for (const memtable::PieceRef& piece :
       pieces.first(std::min(pieces.size(), kMostRequestedPieces))) {
    const bool is_open = UseTableOf(piece.number) && reading_.file != nullptr;
    const auto place = is_open ? table_->Find(piece.number, reading_) : std::nullopt;
    if (!place || reading_.file->Prefetch(place->at, place->bytes, options, nullptr).IsTimedOut())
      has_all = false;
  }
  return has_all;
}

bool PieceReader::RequestString(PieceFamily& family, uint64_t value_id, uint64_t chunks) {
  if (family.tables().TableOfString(value_id) == nullptr) return true;
  std::vector<memtable::PieceRef> pieces(std::min<uint64_t>(chunks, kMostRequestedPieces));
  for (size_t i = 0; i < pieces.size(); ++i) pieces[i].number = value_id + i;
  return PieceReader(family, ChunkOwnerOf(value_id), /*only_cached=*/true).Request(pieces);
}

bool PieceReader::FillBuffer(EntryPlace place, std::span<const memtable::PieceRef> following) {
  buffer_.clear();
  buffer_.resize_and_overwrite(place.bytes, [&](char*, size_t) { return place.bytes; });
  if (following.empty() || requested_ahead_ > 0) return reading_.Read(place, buffer_.data());
  if (reading_.only_cached) {
    if (reading_.Read(place, buffer_.data())) return true;
    if (ReadBatch::Current() != nullptr) PieceReader(family_, value_id_, true).Request(following);
    return false;
  }
  ReadBatch batch;
  const PieceTable::Reading cached{.file = reading_.file, .only_cached = true};
  if (cached.Read(place, buffer_.data())) return true;
  PieceReader ahead(family_, value_id_, /*only_cached=*/true);
  std::vector<size_t> items(std::min(following.size(), kMostRequestedPieces));
  std::iota(items.begin(), items.end(), size_t{0});
  requested_ahead_ = items.size() + 1;
  batch.Finish(
      std::move(items), [&](size_t i) { return ahead.Request(following.subspan(i, 1)); },
      [](size_t) {});
  return reading_.Read(place, buffer_.data());
}

bool PieceReader::UseTableOf(uint64_t number) {
  if (table_ != nullptr && number >= table_->first() && number <= table_->last()) return true;
  table_ = family_.tables().Find(number);
  if (table_ == nullptr) return false;
  reading_.file = family_.tables().Open(*table_, reading_.only_cached);
  reading_.segment = nullptr;
  buffered_ = {};
  return true;
}

std::optional<std::string_view> PieceReader::ReadDirectly(
    const PieceEntryKey& key, std::span<const memtable::PieceRef> following) {
  if (reading_.file == nullptr) return std::nullopt;
  const std::optional<EntryPlace> place = table_->Find(key.number(), reading_);
  if (!place) return std::nullopt;
  if (place->at < buffered_.at || place->at + place->bytes > buffered_.at + buffered_.bytes) {
    const EntryPlace wanted = WithNeighbours(*place, following);
    buffered_ = {};
    if (!FillBuffer(wanted, following)) return std::nullopt;
    buffered_ = wanted;
  }
  HF_CHECK(place->at - buffered_.at + place->bytes <= buffer_.size());
  const std::optional<std::string_view> stored =
      ValueOfEntry(key, std::string_view(buffer_).substr(place->at - buffered_.at, place->bytes));
  return stored ? CheckedRecord(key, *stored) : std::nullopt;
}

EntryPlace PieceReader::WithNeighbours(EntryPlace place,
                                       std::span<const memtable::PieceRef> following) {
  for (const memtable::PieceRef& piece : following) {
    const std::optional<EntryPlace> next = table_->Find(piece.number, reading_);
    if (!next) break;
    const uint64_t at = std::min(place.at, next->at);
    const uint64_t bytes = std::max(place.at + place.bytes, next->at + next->bytes) - at;
    if (bytes > std::min(kMostBytesOfOneRead, place.bytes + next->bytes + kMostBytesBetweenPieces))
      break;
    place = {at, bytes};
  }
  return place;
}

}  // namespace holdfast::snapshot
