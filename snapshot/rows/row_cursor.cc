#include "snapshot/rows/row_cursor.h"

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/names/listed_row.h"
#include "snapshot/names/name_lists.h"
#include "snapshot/rows/row_database.h"

namespace holdfast::snapshot {

RowCursor::RowCursor(const RowStore& rows, SpaceId last_space, memtable::KeyOrder end, Reads reads)
    : rows_(rows),
      end_(ColdKeyBound(last_space, end)),
      bound_(ToSlice(end_)),
      view_(rows.Spilled()),
      lists_(reads == Reads::kHeaders ? rows.Listed() : nullptr) {
  if (lists_ == nullptr)
    stored_ = rows.database().IterateAll(kRows, &bound_, reads == Reads::kCachedRows);
  if (view_ == nullptr) return;
  for (const SpillView::Entry& entry : view_->entries)
    spilled_.Add(entry, 0, entry.generation->segments());
}

void RowCursor::Seek(SpaceId space, memtable::KeyOrder order) {
  if (stored_ != nullptr) {
    stored_->Seek(ToSlice(ColdKeyBound(space, order)));
  } else {
    listed_.emplace(lists_, ColdKeyBound(space, order), end_);
  }
  spilled_.Seek(space, order);
  Settle();
}

void RowCursor::SeekOnly(SpaceId space, memtable::KeyOrder order) {
  HF_CHECK(lists_ == nullptr);
  end_ = ColdKeyBound(space, order + 1);
  bound_ = ToSlice(end_);
  Seek(space, order);
}

void RowCursor::Next() {
  HF_CHECK(Valid());
  if (at_ == At::kSpilled) {
    spilled_.Next();
  } else {
    NextStored();
  }
  Settle();
}

// Where the lists fail, the tables take over.
std::optional<std::string_view> RowCursor::StoredPlace() {
  if (listed_ && listed_->has_failed()) [[unlikely]] {
    rows_.database().name_lists->NoteMissing();
    stored_ = rows_.database().IterateAll(kRows, &bound_);
    stored_->Seek(listed_->resumption());
    listed_.reset();
  }
  if (listed_) return listed_->Valid() ? std::optional(listed_->entry().place) : std::nullopt;
  return stored_->Valid() ? std::optional(ToView(stored_->key())) : std::nullopt;
}

// Chooses the source with the lower key. A record of the spill log replaces a stored row.
void RowCursor::Settle() {
  for (;; spilled_.Next()) {
    at_ = At::kEnd;
    const std::optional<std::string_view> stored = StoredPlace();
    if (!spilled_.status() || (!stored && !listed_ && !stored_->status().ok())) return;
    if (stored) at_ = At::kStored;
    if (!spilled_.Valid() || spilled_.row().place >= end_) return;
    const int order = stored ? stored->compare(spilled_.row().place) : 1;
    if (order < 0) return;
    if (order == 0) NextStored();
    at_ = At::kSpilled;
    if (!spilled_.row().erased) return;
  }
}

Status RowCursor::Finish(std::string_view doing) const {
  HF_TRY_STATUS(spilled_.status());
  return stored_ != nullptr ? FromRocks(stored_->status(), doing) : Status();
}

std::string_view RowCursor::place() const {
  if (at_ == At::kSpilled) return spilled_.row().place;
  return listed_ ? listed_->entry().place : ToView(stored_->key());
}

std::string_view RowCursor::Stored() const {
  HF_CHECK(at_ == At::kSpilled || !listed_);
  return at_ == At::kSpilled ? spilled_.row().row : ToView(stored_->value());
}

uint64_t RowCursor::StoredBytes() const {
  if (at_ == At::kStored && listed_) return ParseListedRow(listed_->entry().row).stored_bytes;
  return Stored().size();
}

Result<ColdKey> RowCursor::Key() const { return KeyAtPlace(place()); }

Result<ColdRow> RowCursor::Row() { return rows_.database().codec->Decode(Stored(), scratch_); }

Result<ColdRow> RowCursor::Header() {
  if (at_ == At::kStored && listed_) return ParseListedRow(listed_->entry().row).row;
  return rows_.database().codec->DecodeHeader(Stored(), scratch_);
}

}  // namespace holdfast::snapshot
