#include "snapshot/rocks/landing.h"

#include <fmt/core.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <mutex>

#include "engine/support/mutex.h"
#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rows/spill_log.h"

namespace holdfast::snapshot {

Status Landing::Run(TierDatabase& database, const std::function<void(Landing&)>& fill, bool urgent,
                    bool has_pieces) {
  std::unique_lock numbering(database.numbering_mutex, std::defer_lock);
  if (has_pieces) numbering.lock();
  Landing landing(database);
  landing.urgent_ = urgent || database.spilling.load();
  Status written;
  const auto build = [&] {
    fill(landing);
    written = landing.Write();
  };
  if (landing.urgent_) {
    build();
  } else {
    database.writer->Run([&] {
      const int64_t before_ns = ThreadCpuNs();
      build();
      database.cpu_ns.fetch_add(ThreadCpuNs() - before_ns);
    });
  }
  HF_TRY_STATUS(written);
  if (!has_pieces && !landing.rows_.changes().empty()) HF_TRY_STATUS(database.spill->AwaitRoom());
  {
    const MutexLock lock(database.ingestion_lock.mutex());
    HF_TRY_STATUS(landing.Ingest());
  }
  if (has_pieces) numbering.unlock();
  database.spill->Report(landing.answered_);
  return {};
}

Status Landing::EraseKeys(TierDatabase& database, Family family,
                          std::span<const std::string> keys) {
  return Run(database, [&](Landing& landing) {
    for (const std::string& key : keys) landing.Erase(family, key);
  });
}

Landing::Landing(TierDatabase& database)
    : database_(database),
      pieces_(*database.pieces, [this](uint64_t id, uint64_t number,
                                       std::string_view bytes) { PutPiece(id, number, bytes); }),
      piece_table_(*database.piece_family) {}

Landing::~Landing() {
  for (const Pending& pending : pending_) {
    if (!pending.path.empty()) static_cast<void>(database_.options.env->DeleteFile(pending.path));
  }
  if (!piece_table_path_.empty())
    static_cast<void>(database_.options.env->DeleteFile(piece_table_path_));
}

void Landing::Put(Family family, std::string_view key, std::string_view value) {
  pending_[family].batch.Add(key).rest = value;
}

void Landing::Erase(Family family, std::string_view key) {
  pending_[family].batch.Add(key).erase = true;
}

// A compaction ends a table only before a key, and a range deletion is none. Without this key, a
// table could reach across many ranges of the RangeCleaner, and would tie them to one job.
void Landing::EraseRange(Family family, std::string from, std::string end) {
  HF_CHECK(from < end);
  Erase(family, from);
  pending_[family].ranges.emplace_back(std::move(from), std::move(end));
}

// A piece whose number would make two piece tables overlap goes to `chunks` instead.
void Landing::PutPiece(uint64_t value_id, uint64_t number, std::string_view bytes) {
  if (piece_table_.Add(value_id, number, bytes)) return;
  Put(kChunks, NumberedPieceKey(value_id, number), bytes);
  has_pieces_in_chunks_ = true;
}

uint64_t Landing::PutString(std::string_view string) {
  HF_CHECK(!string.empty());
  const uint64_t chunks = ChunksOf(string.size());
  const uint64_t value_id = database_.NewStringId(chunks);
  for (uint64_t i = 0; i < chunks; ++i) {
    const std::string_view chunk = string.substr(i * kChunkBytes, kChunkBytes);
    const bool added = piece_table_.Add(ChunkOwnerOf(value_id), value_id + i, chunk);
    HF_CHECK(added);
  }
  string_bytes_ += string.size();
  return value_id;
}

void Landing::PutPieceCounter() {
  HF_CHECK(counter_.empty());
  counter_ = BigEndianKey(database_.pieces->NextNumber());
  Put(kReferences, PieceCounterKey(), counter_);
}

bool Landing::PutPieces(const memtable::CollectionImage& image, uint64_t most_bytes) {
  const uint64_t before = pieces_.bytes();
  const bool complete = pieces_.Add(image, most_bytes);
  written_.push_back({.image = &image, .piece_bytes = pieces_.bytes() - before});
  return complete;
}

std::string Landing::PutCollection(const memtable::CollectionImage& image, ColdHeader& header) {
  HF_CHECK(PutPieces(image, UINT64_MAX));
  std::string roots = PieceWriter::Describe(image, header);
  written_.back().row_bytes = header.payload_bytes;
  return roots;
}

Status Landing::Write() {
  rows_.Sort();
  if (has_pieces_in_chunks_) PutPieceCounter();
  for (size_t family = 0; family < kFamilies; ++family) {
    if (pending_[family].Empty() || (family == kReferences && HasOnlyKnownReferences())) continue;
    HF_TRY_STATUS(WriteFile(static_cast<Family>(family)));
  }
  if (piece_table_.empty()) return {};
  piece_table_path_ = database_.NewLandingPath();
  return piece_table_.Write(piece_table_path_);
}

bool Landing::HasOnlyKnownReferences() const {
  HF_CHECK(pending_[kReferences].ranges.empty());
  return database_.known_references.HasAll(pending_[kReferences].batch);
}

Status Landing::WriteFile(Family family) {
  Pending& pending = pending_[family];
  HF_CHECK(pending.path.empty() && !pending.Empty());
  pending.batch.Sort();
  pending.path = database_.NewLandingPath();
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(database_.options), database_.landing,
                              database_.family(family), false);
  rocksdb::Status status = file.Open(pending.path);
  for (const KeyBatch::Change& change : pending.batch.changes()) {
    if (!status.ok()) break;
    const rocksdb::Slice key = ToSlice(pending.batch.Key(change));
    HF_CHECK(change.value_bytes == 0);
    status = change.erase ? file.Delete(key) : file.Put(key, ToSlice(change.rest));
  }
  for (const auto& [from, end] : pending.ranges) {
    if (status.ok()) status = file.DeleteRange(ToSlice(from), ToSlice(end));
  }
  if (status.ok()) status = file.Finish();
  return FromRocks(status, fmt::format("writing {}", pending.path));
}

std::vector<rocksdb::IngestExternalFileArg> Landing::Files() const {
  std::vector<rocksdb::IngestExternalFileArg> files;
  for (size_t family = 0; family < kFamilies; ++family) {
    if (pending_[family].path.empty()) continue;
    files.push_back(FileToIngest(database_.families[family], pending_[family].path));
  }
  if (!piece_table_path_.empty())
    files.push_back(FileToIngest(database_.piece_family->handle(), piece_table_path_));
  return files;
}

Status Landing::Ingest() {
  HF_CHECK(pending_[kRows].batch.changes().size() == pending_[kRows].ranges.size());
  const auto ingest_files = [this] { return IngestFiles(); };
  HF_TRY_STATUS(rows_.changes().empty()
                    ? ingest_files()
                    : database_.spill->Append(rows_, urgent_, ingest_files, answered_));
  NoteRowsLanded();
  database_.hint_buffer.Add(hints_);
  database_.list_read_ahead.Invalidate();
  database_.sweep_debt.NoteErasedRows(
      static_cast<uint64_t>(std::ranges::count_if(rows_.changes(), &KeyBatch::Change::erase)));
  database_.damage.NoteLanded(rows_);
  return {};
}

Status Landing::IngestFiles() {
  // The sweep may have erased one of the references since Write left them out.
  if (pending_[kReferences].path.empty() && !HasOnlyKnownReferences())
    HF_TRY_STATUS(WriteFile(kReferences));
  const auto files = Files();
  HF_CHECK(files.size() <= kFamilies + 1);
  if (files.empty()) return {};
  HF_TRY_STATUS(database_.Ingest(files));
  NoteIngested();
  return {};
}

// The pieces have landed even if the rows then fail to, so a retry does not write them again.
void Landing::NoteIngested() {
  database_.expiry.NoteIngested(pending_[kExpiries].batch);
  if (!pending_[kReferences].path.empty())
    database_.known_references.NoteIngested(pending_[kReferences].batch);
  if (piece_table_path_.empty() && !has_pieces_in_chunks_) return;
  if (!piece_table_path_.empty()) piece_table_.NoteIngested();
  HF_CHECK(string_bytes_ > 0 || (pieces_.bytes() > 0 && !written_.empty()));
  pieces_.MarkLanded();
  database_.piece_bytes_landed.fetch_add(pieces_.bytes());
  database_.piece_and_string_bytes_landed.fetch_add(pieces_.bytes() + string_bytes_);
  for (const Written& written : written_)
    database_.garbage->NotePieces(written.image->pages.hold()->value()->id(), written.piece_bytes);
}

void Landing::NoteRowsLanded() {
  for (const Written& written : written_) {
    const memtable::TreeHold& hold = *written.image->pages.hold();
    if (written.row_bytes == 0) continue;
    const memtable::TreeHold* second = written.image->second.hold().get();
    const uint64_t base_bytes = hold.base().bytes + (second != nullptr ? second->base().bytes : 0);
    database_.garbage->NoteRow(hold.value()->id(), base_bytes, written.row_bytes);
  }
}

}  // namespace holdfast::snapshot
