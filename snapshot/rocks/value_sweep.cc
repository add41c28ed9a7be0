#include "snapshot/rocks/value_sweep.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/landing.h"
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

// The hints of one value, oldest name first; whether one of them is right.
Result<bool> ValueSweep::Named(uint64_t value_id, std::vector<std::string>& references) {
  HF_CHECK(value_id != 0 && references.empty());
  const std::string behind = BigEndianKey(value_id + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto row = database_.Iterate(kReferences, &bound);
  for (row->Seek(ToSlice(BigEndianKey(value_id))); row->Valid(); row->Next()) {
    references.emplace_back(ToView(row->key()));
    const ColdKey key = HF_TRY(KeyAtPlace(ToView(row->key()).substr(sizeof(uint64_t))));
    const auto named = HF_TRY(rows_.Read({&key, 1}, false));
    if (named[0] && named[0]->header.value_id == value_id) return true;
  }
  HF_TRY_STATUS(FromRocks(row->status(), "looking for the keys of a long value"));
  return false;
}

Result<ValueSweep::Namers> ValueSweep::NamersOf(uint64_t value_id) {
  HF_CHECK(value_id != 0);
  Namers namers;
  const std::string behind = BigEndianKey(value_id + 1);
  const rocksdb::Slice bound = ToSlice(behind);
  const auto hint = database_.Iterate(kReferences, &bound);
  for (hint->Seek(ToSlice(BigEndianKey(value_id))); hint->Valid(); hint->Next()) {
    const ColdKey key = HF_TRY(KeyAtPlace(ToView(hint->key()).substr(sizeof(uint64_t))));
    // The header is read first, because another value may need the dictionary of a flushed space.
    std::optional<ColdValue> row = std::move(HF_TRY(rows_.Read({&key, 1}, false))[0]);
    if (row && row->header.value_id == value_id)
      row = std::move(HF_TRY(rows_.Read({&key, 1}, true))[0]);
    if (row && row->header.value_id == value_id) {
      namers.rows.push_back(*std::move(row));
    } else {
      namers.stale_hints.emplace_back(ToView(hint->key()));
    }
  }
  HF_TRY_STATUS(FromRocks(hint->status(), "looking for the keys of a long value"));
  return namers;
}

// A paged collection that was copied has pieces which only the copy reached. When one of its rows
// has gone, the value is swept.
Status ValueSweep::LookForLostRows(uint64_t value_id) {
  if (HF_TRY(NamersOf(value_id)).stale_hints.empty()) return {};
  Landing landing(database_);
  // A row may have landed under such a name since then, so they are checked again under the lock.
  const MutexLock lock(database_.ingestion_lock.mutex());
  const Namers namers = HF_TRY(NamersOf(value_id));
  if (namers.rows.empty() || !database_.ingestion_lock.MayDelete()) return {};
  for (const std::string& hint : namers.stale_hints) landing.Erase(kReferences, hint);
  database_.garbage->NoteUnknownGarbage(value_id);
  HF_TRY_STATUS(landing.Write());
  return landing.Ingest();
}

// What cannot be read stays, and does not keep the others.
ValueSweep::Found ValueSweep::NextValue(rocksdb::Iterator& chunks, uint64_t from) {
  const uint64_t in_tables = database_.piece_family->tables().NextValue(from);
  const uint64_t end = in_tables != 0 ? in_tables + 1 : database_.next_value_id.load();
  Result<uint64_t> sought = SeekValue(chunks, BigEndianKey(from));
  if (!sought) database_.errors->Note(sought.error());
  while (!sought && ++from < end) sought = SeekValue(chunks, BigEndianKey(from));
  const uint64_t in_chunks = sought.value_or(0);
  if (in_chunks == 0 || (in_tables != 0 && in_tables < in_chunks))
    return {.value_id = in_tables, .has_pieces = true};
  // The chunks of a string come before its pieces.
  return {.value_id = in_chunks,
          .in_chunks = true,
          .has_pieces = in_tables == in_chunks ||
                        SeekValue(chunks, NumberedPieceKey(in_chunks, 0)).value_or(0) == in_chunks};
}

// What may be nameless, or have names that it lost. Others land meanwhile, so it is asked again.
uint64_t ValueSweep::FindSuspects(uint64_t from, size_t at_most, const IsHeld& is_held,
                                  std::vector<Found>& suspects) {
  rocksdb::ReadOptions options = database_.read;
  options.max_skippable_internal_keys = kMostSkippedChunks;
  const std::unique_ptr<rocksdb::Iterator> chunks(
      database_.db->NewIterator(options, database_.family(kChunks)));
  const auto skip = [this](const Error& error) { database_.errors->Note(error); };
  uint64_t next = from;
  for (size_t looked = 0; looked < at_most; ++looked) {
    const Found found = NextValue(*chunks, next);
    const uint64_t value_id = found.value_id;
    // The deletions that a freed value has left in `chunks` do not reserve its id after a startup.
    if (value_id == 0 || value_id >= database_.next_value_id.load()) return 0;
    HF_CHECK(value_id >= next);
    next = value_id + 1;
    if (found.has_pieces) {
      if (const Status looked_for = LookForLostRows(value_id); !looked_for)
        skip(looked_for.error());
    }
    if (is_held(value_id)) continue;
    std::vector<std::string> references;
    const Result<bool> named = Named(value_id, references);
    if (!named) skip(named.error());
    if (named && (!*named || references.size() > 1)) suspects.push_back(found);
  }
  return next;
}

Result<uint64_t> ValueSweep::SweepValues(uint64_t from, size_t at_most,
                                         const IsHeld& is_referenced) {
  // The order matters, because the reference to a string may be exchanged for a hold meanwhile.
  const IsHeld is_held = [&](uint64_t value_id) {
    return is_referenced(value_id) || database_.pieces->IsHeld(value_id);
  };
  std::vector<Found> suspects;
  const uint64_t next = FindSuspects(from, at_most, is_held, suspects);
  HF_CHECK(next == 0 || next > from || at_most == 0);
  HF_CHECK(std::ranges::is_sorted(suspects, {}, &Found::value_id) && suspects.size() <= at_most);
  if (suspects.empty()) return next;
  Landing landing(database_);
  std::vector<Found> freed;
  // Or the chunks of a value might be there, and its row and references not yet.
  const MutexLock lock(database_.ingestion_lock.mutex());
  if (!database_.ingestion_lock.MayDelete()) return SnapshotIsLinking();
  for (const Found& suspect : suspects) {
    const uint64_t value_id = suspect.value_id;
    std::vector<std::string> references;
    // Asked first: who is about to name it may have read its row just now.
    if (is_held(value_id)) continue;
    const Result<bool> named = Named(value_id, references);
    if (!named) continue;
    if (*named) {
      references.pop_back();  // the one that is right; the others are of former names
    } else {
      freed.push_back(suspect);
    }
    for (const std::string& reference : references) landing.Erase(kReferences, reference);
  }
  HF_TRY_STATUS(Free(freed, landing));
  return next;
}

// The marks come first, so that a disk which is too full for the landing still gets their room.
// Hints that remain after such a failure are harmless.
Status ValueSweep::Free(std::span<const Found> values, Landing& landing) {
  while (!values.empty()) {
    const Found& first = values.front();
    size_t count = 1;
    while (count < values.size() && values[count].value_id == first.value_id + count &&
           values[count].in_chunks == first.in_chunks)
      ++count;
    const uint64_t end_id = first.value_id + count;
    HF_CHECK(database_.ingestion_lock.MayDelete() && first.value_id != 0);
    database_.values_freed.fetch_add(count);
    database_.garbage->Forget(first.value_id, end_id);
    database_.piece_family->tables().MarkValues(first.value_id, end_id);
    if (first.in_chunks) {
      const std::string from = BigEndianKey(first.value_id);
      const std::string end = BigEndianKey(end_id);
      database_.full_compaction->NoteDead(kChunks, database_.BytesBetween(kChunks, from, end));
      landing.EraseRange(kChunks, from, end);
    }
    values = values.subspan(count);
  }
  HF_TRY_STATUS(landing.Write());
  return landing.Ingest();
}

}  // namespace holdfast::snapshot
