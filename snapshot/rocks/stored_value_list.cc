#include "snapshot/rocks/stored_value_list.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "holdfast/check.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

// A queue that is being drained begins with the deletions of all its consumed pieces. A plain seek
// would read all of them, and the pieces under them, until a compaction has removed both.
constexpr uint64_t kMostSkippedChunks = 16;

// Returns the id of the first value that has a chunk or a piece from this key on, or 0 if there is
// none. A run of deleted pieces counts too, if the iterator gives up in it.
Result<uint64_t> SeekValue(rocksdb::Iterator& chunks, std::string_view from) {
  chunks.Seek(ToSlice(from));
  if (chunks.Valid()) return FromBigEndian(ToView(chunks.key()));
  std::string deleted;
  const rocksdb::Status status = chunks.status().IsIncomplete()
                                     ? chunks.GetProperty("rocksdb.iterator.internal-key", &deleted)
                                     : chunks.status();
  HF_TRY_STATUS(FromRocks(status, "looking for unreferenced long values"));
  return deleted.empty() ? 0 : FromBigEndian(deleted);
}

}  // namespace

StoredValueList::StoredValueList(TierDatabase& database) : database_(database) {
  rocksdb::ReadOptions options = database_.read;
  options.max_skippable_internal_keys = kMostSkippedChunks;
  chunks_.reset(database_.db->NewIterator(options, database_.family(kChunks)));
}

// Ids have gaps of any size, so the steps past a block that cannot be read grow.
uint64_t StoredValueList::NextInChunks(uint64_t from) {
  constexpr uint64_t kSingleSteps = 64;
  const uint64_t end = database_.next_value_id.load();
  Result<uint64_t> sought = SeekValue(*chunks_, BigEndianKey(from));
  if (!sought) database_.errors->Note(sought.error());
  for (uint64_t skipped = 1; !sought && from + skipped < end; skipped += 1 + skipped / kSingleSteps)
    sought = SeekValue(*chunks_, BigEndianKey(from + skipped));
  return sought.value_or(0);
}

// Each of the three sources is asked again only when its next value has been passed.
uint64_t StoredValueList::Append(uint64_t from, size_t at_most, std::vector<Value>& values) {
  const PieceTables& tables = database_.piece_family->tables();
  const auto or_none = [](uint64_t id) { return id != 0 ? id : UINT64_MAX; };
  uint64_t in_chunks = or_none(NextInChunks(from));
  uint64_t with_pages = or_none(tables.NextValue(from));
  uint64_t separate = or_none(tables.NextString(from));
  for (; at_most > 0; --at_most) {
    const uint64_t id = std::min({in_chunks, with_pages, separate});
    // The deletions that a freed value has left in `chunks` do not reserve its id after a startup.
    if (id >= database_.next_value_id.load()) return 0;
    HF_CHECK(id >= from && id != 0);
    // The chunks of a string come before its pieces.
    const bool has_pieces =
        id == with_pages ||
        (id == in_chunks && SeekValue(*chunks_, NumberedPieceKey(id, 0)).value_or(0) == id);
    values.push_back({.id = id, .in_chunks = id == in_chunks, .has_pieces = has_pieces});
    from = id + 1;
    if (id == in_chunks) in_chunks = or_none(NextInChunks(from));
    if (id == with_pages) with_pages = or_none(tables.NextValue(from));
    if (id == separate) separate = or_none(tables.NextString(from));
  }
  return from;
}

}  // namespace holdfast::snapshot
