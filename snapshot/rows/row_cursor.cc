#include "snapshot/rows/row_cursor.h"

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/rows/row_database.h"

namespace holdfast::snapshot {

RowCursor::RowCursor(const RowStore& rows, SpaceId last_space, memtable::KeyOrder end,
                     bool only_cached)
    : rows_(rows),
      end_(ColdKeyBound(last_space, end)),
      bound_(ToSlice(end_)),
      view_(rows.Spilled()),
      stored_(rows.database().IterateAll(kRows, &bound_, only_cached)) {
  if (view_ == nullptr) return;
  for (const SpillView::Entry& entry : view_->entries)
    spilled_.Add(entry, 0, entry.generation->segments());
}

void RowCursor::Seek(SpaceId space, memtable::KeyOrder order) {
  stored_->Seek(ToSlice(ColdKeyBound(space, order)));
  spilled_.Seek(space, order);
  Settle();
}

void RowCursor::SeekOnly(SpaceId space, memtable::KeyOrder order) {
  end_ = ColdKeyBound(space, order + 1);
  bound_ = ToSlice(end_);
  Seek(space, order);
}

void RowCursor::Next() {
  HF_CHECK(Valid());
  if (at_ == At::kSpilled) {
    spilled_.Next();
  } else {
    stored_->Next();
  }
  Settle();
}

// Chooses the source with the lower key. A record of the spill log replaces a stored row.
void RowCursor::Settle() {
  for (;; spilled_.Next()) {
    at_ = At::kEnd;
    if (!spilled_.status() || (!stored_->Valid() && !stored_->status().ok())) return;
    if (stored_->Valid()) at_ = At::kStored;
    if (!spilled_.Valid() || spilled_.row().place >= end_) return;
    const int order = stored_->Valid() ? ToView(stored_->key()).compare(spilled_.row().place) : 1;
    if (order < 0) return;
    if (order == 0) stored_->Next();
    at_ = At::kSpilled;
    if (!spilled_.row().erased) return;
  }
}

Status RowCursor::Finish(std::string_view doing) const {
  HF_TRY_STATUS(spilled_.status());
  return FromRocks(stored_->status(), doing);
}

std::string_view RowCursor::place() const {
  return at_ == At::kSpilled ? spilled_.row().place : ToView(stored_->key());
}

std::string_view RowCursor::Stored() const {
  return at_ == At::kSpilled ? spilled_.row().row : ToView(stored_->value());
}

Result<ColdKey> RowCursor::Key() const { return KeyAtPlace(place()); }

Result<ColdRow> RowCursor::Row() { return rows_.database().codec->Decode(Stored(), scratch_); }

Result<ColdRow> RowCursor::Header() {
  return rows_.database().codec->DecodeHeader(Stored(), scratch_);
}

}  // namespace holdfast::snapshot
