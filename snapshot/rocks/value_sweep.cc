#include "snapshot/rocks/value_sweep.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

#include "holdfast/check.h"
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
    std::optional<ColdValue> row = std::move(HF_TRY(rows_.Read({&key, 1}, true))[0]);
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
  const std::lock_guard lock(database_.landing_mutex);
  const Namers namers = HF_TRY(NamersOf(value_id));
  if (namers.rows.empty() || !database_.MayDelete()) return {};
  for (const std::string& hint : namers.stale_hints) landing.Erase(kReferences, hint);
  database_.garbage->NoteUnknownGarbage(value_id);
  HF_TRY_STATUS(landing.Write());
  return landing.Ingest();
}

// What may be nameless, or have names that it lost. Others land meanwhile, so it is asked again.
uint64_t ValueSweep::FindSuspects(uint64_t from, size_t at_most, const IsHeld& is_held,
                                  std::vector<uint64_t>& suspects) {
  rocksdb::ReadOptions options = database_.read;
  options.max_skippable_internal_keys = kMostSkippedChunks;
  const std::unique_ptr<rocksdb::Iterator> chunks(
      database_.db->NewIterator(options, database_.family(kChunks)));
  // What cannot be read stays, and does not keep the others.
  const auto skip = [this](const Error& error) { database_.errors->Note(error); };
  uint64_t next = from;
  for (size_t looked = 0; looked < at_most; ++looked) {
    const Result<uint64_t> found = SeekValue(*chunks, BigEndianKey(next));
    if (!found) skip(found.error());
    if (!found && ++next < database_.next_value_id.load()) continue;
    const uint64_t value_id = found.value_or(0);
    if (value_id == 0) return 0;
    HF_CHECK(value_id >= next && value_id < database_.next_value_id.load());
    next = value_id + 1;
    // The chunks of a string come before its pieces.
    if (SeekValue(*chunks, NumberedPieceKey(value_id, 0)).value_or(0) == value_id) {
      if (const Status looked_for = LookForLostRows(value_id); !looked_for)
        skip(looked_for.error());
    }
    if (is_held(value_id)) continue;
    std::vector<std::string> references;
    const Result<bool> named = Named(value_id, references);
    if (!named) skip(named.error());
    if (named && (!*named || references.size() > 1)) suspects.push_back(value_id);
  }
  return next;
}

Result<uint64_t> ValueSweep::SweepValues(uint64_t from, size_t at_most,
                                         const IsHeld& is_referenced) {
  // The order matters, because the reference to a string may be exchanged for a hold meanwhile.
  const IsHeld is_held = [&](uint64_t value_id) {
    return is_referenced(value_id) || database_.pieces->IsHeld(value_id);
  };
  std::vector<uint64_t> suspects;
  const uint64_t next = FindSuspects(from, at_most, is_held, suspects);
  HF_CHECK(next == 0 || next > from || at_most == 0);
  HF_CHECK(std::ranges::is_sorted(suspects) && suspects.size() <= at_most);
  if (suspects.empty()) return next;
  Landing landing(database_);
  std::vector<ValueRange> freed;
  // Or the chunks of a value might be there, and its row and references not yet.
  const std::lock_guard lock(database_.landing_mutex);
  if (!database_.MayDelete()) return SnapshotIsLinking();
  for (const uint64_t value_id : suspects) {
    std::vector<std::string> references;
    // Asked first: who is about to name it may have read its row just now.
    if (is_held(value_id)) continue;
    const Result<bool> named = Named(value_id, references);
    if (!named) continue;
    if (*named) {
      references.pop_back();  // the one that is right; the others are of former names
    } else if (!freed.empty() && freed.back().end == value_id) {
      ++freed.back().end;
    } else {
      freed.push_back({value_id, value_id + 1});
    }
    for (const std::string& reference : references) landing.Erase(kReferences, reference);
  }
  for (const ValueRange& range : freed) {
    const std::string first = BigEndianKey(range.first);
    const std::string end = BigEndianKey(range.end);
    database_.values_freed.fetch_add(range.end - range.first);
    database_.garbage->Forget(range.first, range.end);
    database_.full_compaction->NoteDead(kChunks, database_.BytesBetween(kChunks, first, end));
    landing.EraseRange(kChunks, first, end);
  }
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(landing.Ingest());
  return next;
}

}  // namespace holdfast::snapshot
