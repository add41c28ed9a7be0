// These types build and parse a piece table's metadata: its summary, which is a table property, and
// the offsets of its pieces, which are its last entry (formats.md, "Piece tables").
//
// One thread uses a builder. Parsing trusts no byte. It is private to snapshot/.
#pragma once

#include <rocksdb/table_properties.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "snapshot/pieces/piece_entry.h"
#include "snapshot/pieces/piece_marks.h"

namespace holdfast::snapshot {

// Stored on disk: the name of the property, and the number of pieces in a segment of the offsets.
inline constexpr char kPieceSummaryName[] = "holdfast.pieces";
inline constexpr uint64_t kPiecesPerSegment = 64;

struct PieceSummary {
  struct Segment {
    uint64_t first = 0;  // This is the number of its first piece.
    uint64_t end = 0;    // It ends so many bytes after `offsets_at`.
  };
  // `ranges` refers to the bytes.
  static std::optional<PieceSummary> Parse(std::string_view bytes);

  uint64_t last = 0;  // The table's keys end with this number. The piece itself may be gone.
  bool recompressed = false;
  uint64_t plain_bytes = 0;  // This is about the size of the pieces before compression.
  uint64_t offsets_at = 0;
  std::vector<Segment> segments;
  std::string_view ranges;
};

// The bytes of a table that contain an entry.
struct EntryPlace {
  uint64_t at = 0;
  uint64_t bytes = 0;
};

// Looks for a piece in a segment of the offsets whose first number is `first`.
std::optional<EntryPlace> FindInSegment(std::string_view segment, uint64_t first, uint64_t number);

// It sees the entries of one table while RocksDB writes them.
class PieceIndexBuilder {
 public:
  PieceIndexBuilder(uint64_t plain_bytes, bool recompressed)
      : plain_bytes_(plain_bytes), recompressed_(recompressed) {}

  // The entry is part of the block that begins at `block_at`.
  void Add(const PieceEntryKey& key, uint64_t value_bytes, uint64_t block_at);
  // After all pieces have been added, this returns the value of the last entry.
  std::string EncodeOffsets();
  // It is empty until the last entry has been added.
  const std::string& summary() const { return summary_; }
  void set_recompressed(bool recompressed) { recompressed_ = recompressed; }

 private:
  void Summarize(uint64_t last, uint64_t offsets_at);

  const uint64_t plain_bytes_;
  bool recompressed_;
  uint64_t block_at_ = 0;
  uint64_t next_at_ = 0;
  std::vector<ListedPiece> pieces_;
  std::vector<uint64_t> positions_;
  std::vector<PieceSummary::Segment> segments_;
  std::string summary_;
};

// Connects the next table that RocksDB writes with a builder.
class PieceIndexFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  // The builder outlives the writing of the table.
  void Use(PieceIndexBuilder* builder) { builder_ = builder; }

  const char* Name() const override { return "holdfast.PieceIndex"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override;

 private:
  PieceIndexBuilder* builder_ = nullptr;
};

}  // namespace holdfast::snapshot
