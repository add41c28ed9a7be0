#include "snapshot/pieces/piece_landing.h"

#include <fmt/core.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/pieces/piece_family.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kPiecesPerSample = 128;
constexpr size_t kLeastPieceSamples = 4;
constexpr uint64_t kLeastZstdSavingPercent = 8;

// A page may soon be replaced, so it gets LZ4 at first. A string is written only once, so it gets
// zstd at once. After a chunk that did not shrink, the faster LZ4 finds the next one that does.
class FirstCompression {
 public:
  explicit FirstCompression(RecordCompressor& compressor) : compressor_(compressor) {}

  // The result is valid until the next call.
  const std::string& Store(const PieceEntryKey& key, std::string_view piece) {
    constexpr uint64_t kChunksPerZstdTrial = 32;  // Only zstd shrinks texts such as Base64.
    const bool is_chunk = IsChunkOwner(key.value_id());
    if (!is_chunk || incompressible_chunks_ % kChunksPerZstdTrial != 0) {
      StorePiece(compressor_, key, piece, RecordMethod::kLz4, stored_);
      if (!is_chunk) return stored_;
      if (HasShrunk()) incompressible_chunks_ = 0;
    }
    if (incompressible_chunks_ % kChunksPerZstdTrial == 0)
      StorePiece(compressor_, key, piece, RecordMethod::kZstd, stored_);
    incompressible_chunks_ = HasShrunk() ? 0 : incompressible_chunks_ + 1;
    return stored_;
  }

 private:
  bool HasShrunk() const { return RecordCompressor::MethodOf(stored_) != RecordMethod::kPlain; }

  RecordCompressor& compressor_;
  uint64_t incompressible_chunks_ = 0;  // So many have not shrunk since the last one that did.
  std::string stored_;
};

}  // namespace

// Recompressing a table of encrypted or compressed values would only write it a second time.
bool PieceLanding::GainsFromZstd() const {
  if (std::ranges::all_of(pieces_, IsChunkOwner, &Piece::value_id)) return false;
  if (pieces_.size() < kLeastPieceSamples * kPiecesPerSample) return true;
  uint64_t lz4_bytes = 0;
  uint64_t zstd_bytes = 0;
  std::string stored;
  for (size_t i = kPiecesPerSample / 2; i < pieces_.size(); i += kPiecesPerSample) {
    const PieceEntryKey key(pieces_[i].number, pieces_[i].value_id);
    StorePiece(family_.compressor(), key, pieces_[i].bytes, RecordMethod::kLz4, stored);
    lz4_bytes += stored.size();
    StorePiece(family_.compressor(), key, pieces_[i].bytes, RecordMethod::kZstd, stored);
    zstd_bytes += stored.size();
  }
  return 100 * zstd_bytes <= (100 - kLeastZstdSavingPercent) * lz4_bytes;
}

bool PieceLanding::Add(uint64_t value_id, uint64_t number, std::string_view bytes) {
  HF_CHECK(value_id != 0 && number != 0 && summary_.empty());
  if (number <= family_.tables().last_number()) return false;
  pieces_.push_back({number, value_id, bytes});
  return true;
}

Status PieceLanding::Write(const std::string& path) {
  HF_CHECK(!pieces_.empty());
  // A retried part that two images share is added twice.
  std::ranges::sort(pieces_, {}, &Piece::number);
  pieces_.erase(std::ranges::unique(pieces_, {}, &Piece::number).begin(), pieces_.end());
  uint64_t plain_bytes = 0;
  HF_CHECK(pieces_.front().number > family_.tables().last_number());
  for (const Piece& piece : pieces_) plain_bytes += piece.bytes.size();
  PieceIndexBuilder index(plain_bytes, /*recompressed=*/!GainsFromZstd());
  const auto indexes = std::make_shared<PieceIndexFactory>();
  indexes->Use(&index);
  rocksdb::Options options = family_.options();
  options.table_properties_collector_factories = {indexes};
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, family_.handle(), false);
  rocksdb::Status status = file.Open(path);
  FirstCompression compression(family_.compressor());
  for (const Piece& piece : pieces_) {
    if (!status.ok()) break;
    const PieceEntryKey key(piece.number, piece.value_id);
    status = file.Put(ToSlice(key.view()), compression.Store(key, piece.bytes));
  }
  const PieceEntryKey last(pieces_.back().number, PieceEntryKey::kOffsetsId);
  if (status.ok()) status = file.Put(ToSlice(last.view()), index.EncodeOffsets());
  if (status.ok()) status = file.Finish();
  HF_TRY_STATUS(FromRocks(status, fmt::format("writing {}", path)));
  summary_ = index.summary();
  return {};
}

void PieceLanding::NoteIngested() {
  HF_CHECK(!summary_.empty());
  family_.NoteIngested(std::exchange(summary_, {}));
}

}  // namespace holdfast::snapshot
