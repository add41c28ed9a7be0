// One change of a collection, which may affect any number of items. KeyAccess does its bookkeeping
// (expiry, old images, watchers, counts) once, when the first item changes. If no item changes, the
// key stays clean, nothing is logged, and watchers are not notified.
//
//   CollectionChange change(ctx.access, key, ctx.access.ForWrite(key), ValueType::kHash);
//   if (AddMember(change.Edit(), member)) ...
//
// Call Edit only to make a change, so check view() first. The key is created with its first item
// and deleted with its last. The object lives on the stack of one execution, which must not use the
// same KeyAccess for anything else until the change has ended.
#pragma once

#include <optional>

#include "engine/keyspace/key_access.h"
#include "memtable/tree/collection.h"

namespace holdfast::keyspace {

class CollectionChange {
 public:
  // `existing` is what ForWrite returned: null, or an entry of that type.
  CollectionChange(KeyAccess& access, const KeyHandle& key, memtable::Entry* existing,
                   memtable::ValueType type, Change change = Change::kOfCommand);
  ~CollectionChange() { Finish(); }
  CollectionChange(const CollectionChange&) = delete;
  CollectionChange& operator=(const CollectionChange&) = delete;

  // Instead, where a key gets a collection that is whole already, with an item at least, whatever
  // `existing` was (null: nothing).
  static memtable::Entry* Replace(KeyAccess& access, const KeyHandle& key,
                                  memtable::Entry* existing, memtable::ValueType type,
                                  memtable::CollectionValue value, UnixMs expiry_ms);

  memtable::CollectionView view() const {
    return editor_ ? editor_->view() : memtable::CollectionView(entry_);
  }
  const memtable::PageOrder& order() const { return order_; }
  const KeyHandle& key() const { return key_; }
  memtable::CollectionEditor& Edit();
  // Instead: the key goes as by DEL, and what is large is freed later. There is one.
  void EraseAll();
  // The entry as it is now; null: there is none (any more). Ends the change.
  memtable::Entry* Finish();

 private:
  KeyAccess& access_;
  const KeyHandle key_;
  memtable::Entry* entry_;
  const memtable::PageOrder order_;
  const memtable::ValueType type_;
  const Change change_;
  std::optional<KeyAccess::Place> place_;  // once something has changed
  std::optional<memtable::CollectionEditor> editor_;
};

}  // namespace holdfast::keyspace
