// The column family `pieces` in RocksDB: its options, and the reads, rewrites and deletions that go
// through RocksDB. It keeps the PieceTables equal to RocksDB's own list of tables.
//
// Piece numbers only grow, so the family is one sorted run in level 1. It has no filters and no
// tombstones, and RocksDB never compacts it by itself.
//
// The tier's database owns it, and it outlives the rocksdb::DB. Any thread may call it, but only
// one at a time calls Drop or Rewrite. Errors are those of LiveTier. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "holdfast/result.h"
#include "snapshot/pieces/piece_entry.h"
#include "snapshot/pieces/piece_tables.h"

namespace holdfast::snapshot {

class PieceFamily {
 public:
  static constexpr char kName[] = "pieces";  // Stored on disk.

  // It adds its listener to the options of the database. Direct reads keep up to
  // `most_open_files` open, or all of them if that is -1.
  PieceFamily(rocksdb::Options& database, RecordCompressor& compressor, int most_open_files);
  ~PieceFamily();
  PieceFamily(const PieceFamily&) = delete;
  PieceFamily& operator=(const PieceFamily&) = delete;

  rocksdb::ColumnFamilyDescriptor Descriptor() const;
  // Reads the summaries of all tables. It is not called for a checkpoint that lacks the family.
  Status Attach(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* handle);
  rocksdb::ColumnFamilyHandle* handle() const { return handle_; }
  PieceTables& tables() { return tables_; }
  RecordCompressor& compressor() const { return compressor_; }
  // The options for a file that is going to be ingested.
  const rocksdb::Options& options() const { return options_; }

  // RocksDB has just ingested a table with this summary. The caller holds the ingestion lock.
  void NoteIngested(std::string summary);
  // The table with this file name is being replaced with a repaired copy.
  void NoteRepaired(const std::string& name);
  // Returns null if the family does not have the key.
  Result<std::optional<std::string>> Get(const PieceEntryKey& key) const;

  // Removes neighbouring tables that have no live piece.
  Status Drop(std::span<const PieceTables::Table> tables);
  // Replaces neighbouring tables with one that has their live pieces, and returns that table. If
  // none is live, it does nothing and returns null. After an error the old tables are still in use.
  Result<PieceTables::Table> Rewrite(std::span<const PieceTables::Table> tables, bool recompress);
  // From now on a rewrite only copies, so that it ends soon.
  void Cancel() { cancelled_.store(true); }
  bool cancelled() const { return cancelled_.load(); }

  // The input of the running rewrite.
  uint64_t rewriting_bytes() const { return rewriting_bytes_.load(); }

 private:
  class Listener;
  class Filter;

  void MarkLostPieces(std::span<const PieceTables::Table> tables, std::span<const uint64_t> lost);
  std::shared_ptr<const std::string> SharedSummary(const std::string& path, uint64_t number) const;

  RecordCompressor& compressor_;
  std::atomic<bool> cancelled_{false};
  std::atomic<uint64_t> rewriting_bytes_{0};
  const std::shared_ptr<Listener> listener_;
  const std::unique_ptr<Filter> filter_;
  const std::shared_ptr<PieceIndexFactory> indexes_ = std::make_shared<PieceIndexFactory>();
  PieceTables tables_;
  rocksdb::Options options_;
  rocksdb::DB* db_ = nullptr;
  rocksdb::ColumnFamilyHandle* handle_ = nullptr;
};

}  // namespace holdfast::snapshot
