#include "memtable/rdb/add_item.h"

#include "holdfast/check.h"
#include "memtable/types/hashed_items.h"
#include "memtable/types/list_items.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::memtable {

bool AddItem(CollectionEditor& editor, ValueType type, const CollectionItem& item) {
  switch (type) {
    case ValueType::kList:
      PushElement(editor, ListEnd::kRight, item.name);
      return true;
    case ValueType::kHash:
      return PutField(editor, item.name, item.value, item.expiry_ms);
    case ValueType::kSet:
      return AddMember(editor, item.name);
    case ValueType::kSortedSet:
      if (ScoreOf(editor.view(), editor.order().seed, item.name)) return false;
      PutScore(editor, item.name, std::nullopt, item.score);
      return true;
    default:
      HF_CHECK(false);
      return false;
  }
}

}  // namespace holdfast::memtable
