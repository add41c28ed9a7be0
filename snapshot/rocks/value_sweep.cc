#include "snapshot/rocks/value_sweep.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {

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

// One iterator serves neighbouring values, because their hints share blocks. It ends before a large
// gap, which may be full of deleted hints.
std::vector<std::vector<std::string>> ValueSweep::HintsOf(
    std::span<const StoredValueList::Value> values, std::span<Verdict> verdicts) {
  constexpr uint64_t kLargestGap = 512;
  constexpr int kStepsBeforeSeek = 8;  // A seek looks into every table.
  HF_CHECK(values.size() == verdicts.size());
  HF_CHECK(std::ranges::is_sorted(values, {}, &StoredValueList::Value::id));
  std::vector<std::vector<std::string>> hints(values.size());
  for (size_t i = 0; i < values.size();) {
    size_t last = i;
    while (last + 1 < values.size() && values[last + 1].id - values[last].id <= kLargestGap) ++last;
    const std::string end = BigEndianKey(values[last].id + 1);
    const rocksdb::Slice bound = ToSlice(end);
    for (const auto hint = database_.Iterate(kReferences, &bound); i <= last; ++i) {
      const std::string prefix = BigEndianKey(values[i].id);
      const auto is_before = [&] { return hint->Valid() && ToView(hint->key()) < prefix; };
      for (int steps = 0; steps < kStepsBeforeSeek && is_before(); ++steps) hint->Next();
      if (!hint->Valid() || is_before()) hint->Seek(ToSlice(prefix));
      for (; hint->Valid() && ToView(hint->key()).starts_with(prefix); hint->Next())
        hints[i].emplace_back(ToView(hint->key()));
      const Status read = FromRocks(hint->status(), "looking for the keys of a long value");
      if (!read) database_.errors->Note(read.error());
      verdicts[i].is_known = read.has_value();
    }
  }
  return hints;
}

// What cannot be read stays, and does not keep the others.
std::vector<ValueSweep::Verdict> ValueSweep::Examine(
    std::span<const StoredValueList::Value> values) {
  std::vector<Verdict> verdicts(values.size());
  if (values.empty()) return verdicts;
  const BackgroundReads background;
  const std::vector<std::vector<std::string>> hints = HintsOf(values, verdicts);
  std::vector<std::string> places;
  for (const std::vector<std::string>& of_value : hints) {
    for (const std::string& hint : of_value) places.push_back(hint.substr(sizeof(uint64_t)));
  }
  const auto rows = rows_.ReadHeadersAt(places);
  HF_CHECK(rows.size() == places.size());
  auto row = rows.begin();
  for (size_t i = 0; i < values.size(); ++i) {
    for (const std::string& hint : hints[i]) {
      if (!*row) {
        database_.errors->Note(row->error());
        verdicts[i].is_known = false;
      } else if (**row && (**row)->header.value_id == values[i].id) {
        verdicts[i].rows.push_back({hint.substr(sizeof(uint64_t)), (**row)->header});
      } else {
        verdicts[i].stale_hints.push_back(hint);
      }
      ++row;
    }
  }
  HF_CHECK(row == rows.end());
  return verdicts;
}

// The order matters, because the reference to a string may be exchanged for a hold meanwhile.
void ValueSweep::EraseHeld(std::vector<StoredValueList::Value>& values,
                           const IsHeld& is_referenced) const {
  std::erase_if(values, [&](const StoredValueList::Value& value) {
    return is_referenced(value.id) || database_.pieces->IsHeld(value.id);
  });
}

Result<uint64_t> ValueSweep::SweepValues(uint64_t from, size_t at_most,
                                         const IsHeld& is_referenced) {
  std::vector<StoredValueList::Value> values;
  const uint64_t next = StoredValueList(database_).Append(from, at_most, values);
  HF_CHECK(next == 0 || next > from || at_most == 0);
  for (const StoredValueList::Value& value : values) {
    const Status looked = value.has_pieces ? LookForLostRows(value.id) : Status();
    if (!looked) database_.errors->Note(looked.error());
  }
  EraseHeld(values, is_referenced);
  const std::vector<Verdict> verdicts = Examine(values);
  std::vector<StoredValueList::Value> suspects;
  for (size_t i = 0; i < values.size(); ++i) {
    // The stale hints of a value in pieces tell LookForLostRows that it has garbage.
    const bool has_old_names = !verdicts[i].stale_hints.empty() && !values[i].has_pieces;
    if (verdicts[i].is_known && (!verdicts[i].is_named() || has_old_names))
      suspects.push_back(values[i]);
  }
  HF_TRY_STATUS(FreeUnnamed(std::move(suspects), is_referenced));
  return next;
}

// Others have landed meanwhile, and the chunks of a value arrive before its row. So the suspects
// are examined again. The holds come first, because their owners may have read a row just now.
Status ValueSweep::FreeUnnamed(std::vector<StoredValueList::Value> suspects,
                               const IsHeld& is_referenced) {
  if (suspects.empty()) return {};
  Landing landing(database_);
  const MutexLock lock(database_.ingestion_lock.mutex());
  if (!database_.ingestion_lock.MayDelete()) return SnapshotIsLinking();
  EraseHeld(suspects, is_referenced);
  const std::vector<Verdict> verdicts = Examine(suspects);
  std::vector<StoredValueList::Value> freed;
  for (size_t i = 0; i < suspects.size(); ++i) {
    if (!verdicts[i].is_known || (verdicts[i].is_named() && suspects[i].has_pieces)) continue;
    if (!verdicts[i].is_named()) freed.push_back(suspects[i]);
    for (const std::string& hint : verdicts[i].stale_hints) landing.Erase(kReferences, hint);
  }
  Status done = Free(freed, landing);
  // A full disk does not stop the search, because the marks are what makes room on it.
  const bool only_hints_remain = !done && done.error().code == ErrorCode::kNoSpace &&
                                 std::ranges::none_of(freed, &StoredValueList::Value::in_chunks);
  return only_hints_remain ? Status() : done;
}

// The marks come first, so that a disk which is too full for the landing still gets their room.
// Hints that remain after such a failure are harmless.
Status ValueSweep::Free(std::span<const StoredValueList::Value> values, Landing& landing) {
  HF_CHECK(database_.ingestion_lock.MayDelete());
  HF_CHECK(std::ranges::is_sorted(values, {}, &StoredValueList::Value::id));
  PieceTables& tables = database_.piece_family->tables();
  while (!values.empty()) {
    const StoredValueList::Value& first = values.front();
    size_t count = 1;
    while (count < values.size() && values[count].id == first.id + count &&
           values[count].in_chunks == first.in_chunks)
      ++count;
    const std::span<const StoredValueList::Value> run = values.first(count);
    const uint64_t end_id = first.id + count;
    database_.values_freed.fetch_add(count);
    database_.garbage->Forget(first.id, end_id);
    if (std::ranges::any_of(run, &StoredValueList::Value::has_pieces))
      tables.MarkValues(first.id, end_id);
    for (const StoredValueList::Value& value : run) tables.MarkString(value.id);
    if (first.in_chunks) {
      const std::string from = BigEndianKey(first.id);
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
