// Visits the rows of the live tier or of a checkpoint in the order of their keys. It merges the
// spill log with RocksDB. The rows of spaces that were dropped may still appear.
//
// One thread uses a cursor, and the RowStore outlives it. A cursor stops being valid at an error,
// which Finish returns. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "snapshot/format/cold_key.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/names/name_view.h"
#include "snapshot/rows/row_store.h"
#include "snapshot/rows/spill_merge.h"

namespace holdfast::snapshot {

class RowCursor {
 public:
  enum class Reads : uint8_t {
    kRows,
    kCachedRows,  // It fails where it would have to wait for a table.
    kHeaders,     // It reads name lists where it can. Only Seek, Next and Header may be used.
  };

  // The cursor ends before the order `end` of `last_space`. It is not valid before Seek.
  RowCursor(const RowStore& rows, SpaceId last_space, memtable::KeyOrder end,
            Reads reads = Reads::kRows);
  RowCursor(const RowCursor&) = delete;
  RowCursor& operator=(const RowCursor&) = delete;

  void Seek(SpaceId space, memtable::KeyOrder order);
  // Limits the cursor to one order and seeks it, so that it reads no block behind that order.
  void SeekOnly(SpaceId space, memtable::KeyOrder order);
  void Next();
  bool Valid() const { return at_ != At::kEnd; }
  // `doing` begins the message of an error.
  Status Finish(std::string_view doing) const;
  // Returns true if the cursor has failed because of kCachedRows.
  bool HasMissed() const { return stored_ != nullptr && stored_->status().IsTimedOut(); }

  // These results refer to the cursor until it moves.
  std::string_view place() const;
  Result<ColdKey> Key() const;
  Result<ColdRow> Row();
  Result<ColdRow> Header();  // The payload of this result must not be used.
  uint64_t StoredBytes() const;

 private:
  std::string_view Stored() const;  // These are the row's bytes, which may be compressed.
  std::optional<std::string_view> StoredPlace();
  void NextStored() { listed_ ? listed_->Next() : stored_->Next(); }
  void Settle();

  const RowStore& rows_;
  std::string end_;
  rocksdb::Slice bound_;  // The iterator looks at it anew in each seek.
  // The view is taken before the iterator, so a generation that is flushed in between is in both.
  const std::shared_ptr<const SpillView> view_;
  const std::shared_ptr<const NameView> lists_;
  // The cursor reads the tables through one of these two.
  std::optional<NameCursor> listed_;
  std::unique_ptr<rocksdb::Iterator> stored_;
  SpillMerge spilled_;
  enum class At : uint8_t { kEnd, kStored, kSpilled };
  At at_ = At::kEnd;
  std::string scratch_;
};

}  // namespace holdfast::snapshot
