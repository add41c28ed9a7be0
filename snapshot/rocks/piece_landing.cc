#include "snapshot/rocks/piece_landing.h"

#include <fmt/core.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/rocks/piece_family.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {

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
  PieceIndexBuilder index(plain_bytes, /*recompressed=*/false);
  const auto indexes = std::make_shared<PieceIndexFactory>();
  indexes->Use(&index);
  rocksdb::Options options = family_.options();
  options.table_properties_collector_factories = {indexes};
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, family_.handle(), false);
  rocksdb::Status status = file.Open(path);
  std::string stored;
  for (const Piece& piece : pieces_) {
    if (!status.ok()) break;
    const PieceEntryKey key(piece.number, piece.value_id);
    StorePiece(family_.compressor(), key, piece.bytes, RecordMethod::kLz4, stored);
    status = file.Put(ToSlice(key.view()), stored);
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
