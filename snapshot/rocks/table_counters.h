// These functions recover the next value id and piece number of a cold tier with damaged tables.
// They err on the high side, because a reused number could make a reader return the wrong bytes.
//
// One thread calls them, on an open database. It is private to snapshot/.
#pragma once

#include <cstdint>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class IngestionLock;
class RocksPieces;
struct RocksHandles;

// Returns an id above all those in the tables of chunks and references. It reads no table.
uint64_t ValueIdAboveTables(const RocksHandles& rocks);
// Returns a number above those of the pieces in `chunks`, which takes the place of a lost counter.
uint64_t PieceNumberAboveChunks(const RocksHandles& rocks);
// Stores the counter again, so that the next start does not depend on a damaged table for it.
Status StorePieceCounter(RocksHandles& rocks, const RocksPieces& pieces,
                         IngestionLock& ingestion_lock);

}  // namespace holdfast::snapshot
