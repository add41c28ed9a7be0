#include "engine/commands/shared/new_collection.h"

#include "engine/commands/shared/collections.h"
#include "holdfast/check.h"
#include "memtable/rdb/stream_rdb.h"

namespace holdfast::commands {

using memtable::Entry;

NewCollection::NewCollection(CommandContext& ctx, memtable::ValueType type)
    : ctx_(ctx),
      type_(type),
      entry_(table_.SetCollection(key_, nullptr, type,
                                  memtable::CollectionValue(memtable::EmptyRun()),
                                  memtable::kNoExpiry)) {
  editor_.emplace(table_, key_, entry_, ctx.access.keyspace().seed());
}

bool NewCollection::Add(const memtable::CollectionItem& item) {
  if (!memtable::AddItem(*editor_, type_, item)) return false;
  if (type_ == memtable::ValueType::kList) return true;
  const std::string_view added[] = {item.name, item.value};
  NoteEncoding(ctx_, *editor_, type_, added);
  return true;
}

Status NewCollection::ReadStream(uint8_t rdb_type, memtable::RdbDecoder& in) {
  HF_CHECK(type_ == memtable::ValueType::kStream);
  return memtable::DecodeStream(rdb_type, in, *editor_);
}

const Entry& NewCollection::Finish() {
  if (editor_) {
    // Of a list the whole counts.
    if (type_ == memtable::ValueType::kList) NoteEncoding(ctx_, *editor_, type_, {});
    entry_ = editor_->Finish();
    editor_.reset();
  }
  return *entry_;
}

Entry* NewCollection::StoreIn(keyspace::KeyAccess& access, const keyspace::KeyHandle& key,
                              Entry* existing, UnixMs expiry_ms) {
  const Entry& made = Finish();
  HF_CHECK(memtable::CollectionView(&made).size() != 0);
  return access.CopyValue(key, existing, made, expiry_ms);
}

}  // namespace holdfast::commands
