// A tier with small tables of each kind, and ways to damage their files. A test compares the tier
// with a map of the entries that it has written.
#pragma once

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/random.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/pieces/piece_landing.h"
#include "snapshot/repair/table_repairs.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/sstable/table_layout.h"
#include "tests/unit/snapshot/faulty_disk.h"
#include "tests/unit/snapshot/rocks/tier_database_fixture.h"

namespace holdfast::snapshot {

class TableDamageTest : public TierDatabaseFixture {
 protected:
  using Entries = std::map<std::string, std::string>;

  TableRepairs& repairs() { return *database_->repairs; }

  // Zstd and LZ4 both shorten such text.
  std::string Text(size_t size) {
    std::string bytes;
    while (bytes.size() < size) bytes += fmt::format("value {:08x} ", random_.Next() >> 32);
    return bytes.substr(0, size);
  }
  // Rows of another version have the same keys.
  Entries MakeEntries(Family family, uint64_t count) {
    Entries entries;
    for (uint64_t i = 1; i <= count; ++i) {
      const std::string name = fmt::format("key:{}", i);
      const std::string place =
          EncodeColdKey({1, memtable::MakeKeyRef({1, 2}, name).order(), name});
      if (family == kRows) {
        AppendColdRow(entries[place], {.size = 80, .payload_bytes = 80}, Text(80));
      } else if (family == kChunks) {
        entries[BigEndianKey(1 + i / 4, BigEndianKey(i % 4))] = Text(100);
      } else {
        entries[BigEndianKey(i, place)];
      }
    }
    return entries;
  }
  // Returns the facts of the new table. An empty value in `default` is a deletion.
  TableFacts Ingest(Family family, const Entries& entries, bool has_two_levels = false,
                    const std::vector<LostSpan>& deleted_ranges = {}) {
    rocksdb::Options options = database_->landing;
    auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    table.block_size = 2048;
    if (has_two_levels) {
      table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
      table.metadata_block_size = 48;
      table.filter_policy = nullptr;
    }
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    options.compression = compression_;
    const std::string path = database_->NewLandingPath();
    rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, database_->family(family));
    EXPECT_TRUE(file.Open(path).ok());
    for (const auto& [key, value] : entries)
      EXPECT_TRUE(
          (family == kRows && value.empty() ? file.Delete(key) : file.Put(key, value)).ok());
    for (const auto& [from, end] : deleted_ranges) EXPECT_TRUE(file.DeleteRange(from, end).ok());
    EXPECT_TRUE(file.Finish().ok());
    EXPECT_TRUE(database_->Ingest({FileToIngest(database_->family(family), path)}));
    return NewestTable();
  }
  // Each value has three pieces. The entries have the plain pieces.
  Entries MakePieces(uint64_t count) {
    Entries entries;
    for (uint64_t i = 0; i < count; ++i)
      entries[std::string(PieceEntryKey(1 + i, 1 + i / 3).view())] = Text(3000);
    return entries;
  }
  TableFacts IngestPieces(const Entries& entries) {
    PieceLanding landing(*database_->piece_family);
    for (const auto& [bytes, piece] : entries) {
      const PieceEntryKey key = *PieceEntryKey::Parse(bytes);
      EXPECT_TRUE(landing.Add(key.value_id(), key.number(), piece));
    }
    const std::string path = database_->NewLandingPath();
    EXPECT_TRUE(landing.Write(path));
    const MutexLock lock(database_->ingestion_lock.mutex());
    EXPECT_TRUE(database_->Ingest({FileToIngest(database_->piece_family->handle(), path)}));
    landing.NoteIngested();
    return NewestTable();
  }
  rocksdb::Status Compact(Family family) {
    rocksdb::CompactRangeOptions options;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    return database_->db->CompactRange(options, database_->family(family), nullptr, nullptr);
  }
  TableFacts NewestTable() const {
    return std::ranges::max(ListTables(*database_->db), {}, &TableFacts::name);
  }
  std::string PathOf(const TableFacts& table) const {
    return options_.directory + '/' + table.name;
  }

  static std::string ReadFile(const std::string& path) {
    std::ostringstream bytes;
    bytes << std::ifstream(path, std::ios::binary).rdbuf();
    return std::move(bytes).str();
  }
  // It keeps the inode, as damage does.
  static void Overwrite(const std::string& path, uint64_t at, const std::string& bytes) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(static_cast<std::streamoff>(at));
    ASSERT_TRUE(file << bytes);
  }
  static void Flip(const std::string& path, uint64_t at) {
    Overwrite(path, at, std::string(1, static_cast<char>(ReadFile(path).at(at) ^ (1 << at % 8))));
  }
  TableLayout LayoutOf(const TableFacts& table) {
    return ReadTableLayout(*TableBytes::Open(*disk_, PathOf(table)), table);
  }

  rocksdb::CompressionType compression_ = rocksdb::kLZ4Compression;
  SeededRandom random_{1};
};

}  // namespace holdfast::snapshot
