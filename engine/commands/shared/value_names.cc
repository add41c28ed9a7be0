#include "engine/commands/shared/value_names.h"

#include "memtable/tree/collection.h"
#include "memtable/value_reference.h"

namespace holdfast::commands {
namespace {

constexpr size_t kEmbstrLimit = 44;

std::string_view CollectionEncoding(memtable::ValueType type, uint8_t shape) {
  if ((shape & memtable::kLargeEncoding) != 0) return RowOf(type).large_encoding;
  return (shape & memtable::kAllIntegers) != 0 ? "intset" : RowOf(type).small_encoding;
}

// Of a cold one its reference knows.
uint8_t ShapeOf(const memtable::Entry& entry) {
  if (const CountedBlock* reference = entry.reference())
    return memtable::ReferenceIn(*reference).shape;
  return memtable::CollectionView(&entry).shape();
}

}  // namespace

std::string_view TypeName(memtable::ValueType type) { return RowOf(type).name; }

std::string_view EncodingName(const memtable::Entry& entry) {
  if (!IsPlainBytes(entry.type())) return CollectionEncoding(entry.type(), ShapeOf(entry));
  if (entry.form() == memtable::ValueForm::kInteger) return "int";
  const bool is_raw = entry.Has(memtable::kRawString) || entry.StringLength() > kEmbstrLimit;
  return is_raw ? RowOf(entry.type()).large_encoding : RowOf(entry.type()).small_encoding;
}

}  // namespace holdfast::commands
