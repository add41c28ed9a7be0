// The pieces of a collection whose row has version 2: each page is a row of `chunks` under the
// value id and the page's place (formats.md, "Pieces of version 2"). They are still read, but
// no longer written.
//
// These are plain functions for any thread. They are private to snapshot/.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/tree/page_tree.h"
#include "memtable/value_type.h"
#include "snapshot/format/live_tier_types.h"

namespace rocksdb {
class Snapshot;
}  // namespace rocksdb

namespace holdfast::snapshot {

struct RocksHandles;

// Stored on disk: never renumber. The byte behind the value id; of a string's chunks it is 0. What
// else a later version adds is none of the value's.
inline constexpr char kPagePiece = 1;

// What a piece's key has behind the value id.
std::string PieceKey(uint64_t place);
// The checksums of all pieces are added up: `key` is that of PieceKey.
uint64_t ChecksumOfPiece(std::string_view key, std::string_view page);
// Calls `take` with the place and the bytes of each page. It fails with kCorruption if they are not
// the pages that the header describes. Without a `moment`, it reads the current state.
using TakePlacedPage = std::function<Status(uint64_t place, std::string_view page)>;
Status ReadPlacedPieces(const RocksHandles& rocks, const ColdHeader& header,
                        const TakePlacedPage& take, const rocksdb::Snapshot* moment = nullptr);
// Of pieces that are read, in the order of their places, a tree is made again.
void AppendPiece(memtable::PageTree& pages, memtable::ValueType type, uint64_t place,
                 std::string_view page);

}  // namespace holdfast::snapshot
