// A Landing is one atomic write to the cold tier. Its rows are appended to the spill log, and their
// expiry hints to the HintBuffer. Its other changes are sorted into one file for each column
// family, and RocksDB ingests these files together before the rows become visible (N7). Files that
// were not ingested are removed.
//
// One thread at a time uses a Landing, and the database outlives it. Errors are those of LiveTier.
// It is private to snapshot/.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/format/key_batch.h"
#include "snapshot/pieces/piece_landing.h"
#include "snapshot/pieces/piece_writer.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/spill_probes.h"

namespace holdfast::snapshot {

class Landing {
 public:
  // Fills, writes and ingests a landing. A thread of low priority builds the files, unless they are
  // urgent or the store is spilling. Landings that have pieces run one at a time (N1). Their caller
  // waits for room in the spill log beforehand, because a flush may need a shard's lock.
  static Status Run(TierDatabase& database, const std::function<void(Landing&)>& fill,
                    bool urgent = false, bool has_pieces = false);
  // Runs a landing that only erases these keys.
  static Status EraseKeys(TierDatabase& database, Family family, std::span<const std::string> keys);

  explicit Landing(TierDatabase& database);
  ~Landing();
  Landing(const Landing&) = delete;
  Landing& operator=(const Landing&) = delete;

  KeyBatch& rows() { return rows_; }
  // The expiry hints of the rows go to the HintBuffer.
  KeyBatch& hints() { return hints_; }
  // Keys are copied, but a value must stay where it is until the landing is over.
  void Put(Family family, std::string_view key, std::string_view value = {});
  // Keeps a value that has no other owner until the landing is over.
  std::string_view Keep(std::string value) { return kept_.emplace_back(std::move(value)); }
  void Erase(Family family, std::string_view key);
  // Nothing else of this landing may lie in the range.
  void EraseRange(Family family, std::string from, std::string end);
  // N7: stores the next piece number.
  void PutPieceCounter();
  // Puts a separate string, and returns its value id. The landing must be one that has pieces.
  uint64_t PutString(std::string_view string);
  // See PieceWriter::Add.
  bool PutPieces(const memtable::CollectionImage& image, uint64_t most_bytes);
  // Puts the pieces, completes the header, and returns the payload of the row.
  std::string PutCollection(const memtable::CollectionImage& image, ColdHeader& header);

  // Builds the files.
  Status Write();
  // The caller holds the database's ingestion lock.
  Status Ingest();

 private:
  struct Written {
    const memtable::CollectionImage* image = nullptr;
    uint64_t piece_bytes = 0;
    uint64_t row_bytes = 0;  // It is 0 if the row lands later.
  };
  struct Pending {
    KeyBatch batch;
    std::vector<std::pair<std::string, std::string>> ranges;
    std::string path;

    bool Empty() const { return batch.changes().empty() && ranges.empty(); }
  };

  void PutPiece(uint64_t value_id, uint64_t number, std::string_view bytes);
  bool HasOnlyKnownReferences() const;
  Status WriteFile(Family family);
  std::vector<rocksdb::IngestExternalFileArg> Files() const;
  Status IngestFiles();
  void NoteIngested();
  void NoteRowsLanded();

  TierDatabase& database_;
  std::array<Pending, kFamilies> pending_;
  KeyBatch rows_;
  KeyBatch hints_;
  std::deque<std::string> kept_;
  bool urgent_ = false;
  ProbeTally answered_;
  PieceWriter pieces_;
  PieceLanding piece_table_;
  std::string piece_table_path_;
  bool has_pieces_in_chunks_ = false;
  uint64_t string_bytes_ = 0;
  std::vector<Written> written_;
  std::string counter_;
};

}  // namespace holdfast::snapshot
