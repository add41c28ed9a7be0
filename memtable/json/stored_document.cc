#include "memtable/json/stored_document.h"

#include <string_view>
#include <utility>

#include "holdfast/check.h"
#include "memtable/pack_limits.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable::json {

CollectionValue StoredDocument(const Value& value) {
  HF_CHECK(value.records > 0);
  const size_t run_bytes = kRunHeaderBytes + value.items.size();
  if (FitsPack(ValueType::kJson, value.records, run_bytes)) {
    CountedBlock* block = MakeBlock(run_bytes);
    block->data()[0] = 0;
    PutItemsOfRun(block->data(), value.records);
    value.items.copy(block->data() + kRunHeaderBytes, value.items.size());
    return CollectionValue(BlockRef::Adopt(block));
  }
  const PageOrder order = PageOrder::Of(ValueType::kJson, {});
  PageTree pages;
  PageFiller filler(pages, order);
  for (std::string_view rest = value.items; !rest.empty();) {
    const size_t bytes = ElementBytes(rest.data());
    filler.Add(rest.substr(0, bytes));
    rest.remove_prefix(bytes);
  }
  filler.Finish();
  HF_CHECK(pages.items() == value.records);
  return CollectionValue(Collection::Of(std::move(pages), 0, order));
}

}  // namespace holdfast::memtable::json
