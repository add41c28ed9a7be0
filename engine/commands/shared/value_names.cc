#include "engine/commands/shared/value_names.h"

#include "memtable/collection.h"
#include "memtable/value_reference.h"

namespace holdfast::commands {
namespace {

constexpr size_t kEmbstrLimit = 44;

std::string_view CollectionEncoding(memtable::ValueType type, uint8_t shape) {
  const bool large = (shape & memtable::kLargeEncoding) != 0;
  switch (type) {
    case memtable::ValueType::kList:
      return large ? "quicklist" : "listpack";
    case memtable::ValueType::kSet:
      if (large) return "hashtable";
      return (shape & memtable::kAllIntegers) != 0 ? "intset" : "listpack";
    case memtable::ValueType::kSortedSet:
      return large ? "skiplist" : "listpack";
    case memtable::ValueType::kHash:
      return large ? "hashtable" : "listpack";
    case memtable::ValueType::kStream:
      return "stream";
    default:
      return "unknown";
  }
}

// Of a cold one its reference knows.
uint8_t ShapeOf(const memtable::Entry& entry) {
  if (const CountedBlock* reference = entry.reference())
    return memtable::ReferenceIn(*reference).shape;
  return memtable::CollectionView(&entry).shape();
}

}  // namespace

std::string_view TypeName(memtable::ValueType type) {
  switch (type) {
    case memtable::ValueType::kString:
      return "string";
    case memtable::ValueType::kList:
      return "list";
    case memtable::ValueType::kSet:
      return "set";
    case memtable::ValueType::kSortedSet:
      return "zset";
    case memtable::ValueType::kHash:
      return "hash";
    case memtable::ValueType::kStream:
      return "stream";
    case memtable::ValueType::kModule:
      return "module";
  }
  return "unknown";
}

std::string_view EncodingName(const memtable::Entry& entry) {
  if (entry.type() != memtable::ValueType::kString)
    return CollectionEncoding(entry.type(), ShapeOf(entry));
  if (entry.form() == memtable::ValueForm::kInteger) return "int";
  if (entry.Has(memtable::kRawString) || entry.StringLength() > kEmbstrLimit) return "raw";
  return "embstr";
}

}  // namespace holdfast::commands
