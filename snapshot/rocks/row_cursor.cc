#include "snapshot/rocks/row_cursor.h"

#include "holdfast/check.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {

RowCursor::RowCursor(const RowStore& rows, SpaceId last_space, memtable::KeyOrder end)
    : rows_(rows),
      end_(ColdKeyBound(last_space, end)),
      bound_(ToSlice(end_)),
      stored_(rows.database().IterateAll(kRows, &bound_)) {}

void RowCursor::Seek(SpaceId space, memtable::KeyOrder order) {
  stored_->Seek(ToSlice(ColdKeyBound(space, order)));
}

void RowCursor::Next() {
  HF_DCHECK(Valid());
  stored_->Next();
}

bool RowCursor::Valid() const { return stored_->Valid(); }

Status RowCursor::Finish(std::string_view doing) const {
  return FromRocks(stored_->status(), doing);
}

std::string_view RowCursor::place() const { return ToView(stored_->key()); }

Result<ColdKey> RowCursor::Key() const { return KeyAtPlace(place()); }

Result<ColdRow> RowCursor::Row() {
  return rows_.database().codec->Decode(ToView(stored_->value()), scratch_);
}

Result<ColdRow> RowCursor::Header() {
  return rows_.database().codec->DecodeHeader(ToView(stored_->value()), scratch_);
}

}  // namespace holdfast::snapshot
