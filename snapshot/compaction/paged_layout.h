// The layouts of tables that need little memory while they are open.
//
// RocksDB keeps the whole index and the Bloom filter of an ordinary table in memory. A *paged*
// table has a two-level index, of which only the top stays in memory. Its other blocks are read
// from the page cache like data blocks, and with the options of the read. RocksDB 7.8 would read
// the blocks of a paged filter without those options, so that an I/O thread could wait for the
// disk. A table therefore has a whole filter or none. Every release reads both layouts.
//
// Any thread may use the results. It is private to snapshot/.
#pragma once

#include <rocksdb/table.h>

#include <atomic>
#include <climits>
#include <memory>

namespace holdfast::snapshot {

// Tables of this level and of all deeper ones are written without a filter. Unless it is
// kAllLevelsFiltered, the tables of all levels are written with a two-level index.
using FirstUnfilteredLevel = std::atomic<int>;
inline constexpr int kAllLevelsFiltered = INT_MAX;

// Returns a factory that acts like `ordinary`, but chooses the layout of each new table by `first`.
std::shared_ptr<rocksdb::TableFactory> WithPagedLayout(
    std::shared_ptr<rocksdb::TableFactory> ordinary,
    std::shared_ptr<const FirstUnfilteredLevel> first);

// Returns a factory whose tables read their index anew for each lookup or iterator. Their layout is
// that of `ordinary`. It suits tables that are seldom read through RocksDB.
std::shared_ptr<rocksdb::TableFactory> WithIndexOnDemand(const rocksdb::TableFactory& ordinary);

// The result writes no filters, and does not load those that a table has.
std::shared_ptr<rocksdb::TableFactory> WithoutFilters(const rocksdb::TableFactory& ordinary);

}  // namespace holdfast::snapshot
