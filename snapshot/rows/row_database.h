// The part of the tier's database that reads and writes rows: RocksDB, the spill log in front of
// it, the name lists, the codec and the ledger of damage.
//
// TierDatabase extends it, and sets the members when it opens the tier. Any thread may use them. It
// is private to snapshot/.
#pragma once

#include <memory>

#include "snapshot/compression/row_codec.h"
#include "snapshot/compression/row_compression.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/rows/damage_ledger.h"

namespace holdfast::snapshot {

class IndexMemory;
class NameLists;
class SpillLog;

// These decide how rows and their tables are encoded. RocksDB's options and threads refer to them.
struct RowEncoding {
  std::shared_ptr<RowCodec> codec = std::make_shared<RowCodec>();
  std::shared_ptr<RowCompression> row_compression;  // It is null in a database that is only read.
  std::shared_ptr<IndexMemory> index_memory;        // So is this.
};

// RowEncoding comes first, so that it outlives the options and the environment.
struct RowDatabase : RowEncoding, RocksHandles {
  // It is null in a database that is only read. TierDatabase destroys it before all else.
  std::unique_ptr<SpillLog> spill;
  std::shared_ptr<NameLists> name_lists;  // It is null in a database that is only read.
  DamageLedger damage;
};

}  // namespace holdfast::snapshot
