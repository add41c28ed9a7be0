#include "snapshot/rdb/rdb_large_collection.h"

#include <bit>
#include <cmath>

#include "holdfast/check.h"
#include "memtable/rdb/field_time_limit.h"
#include "memtable/rdb/quicklist_writer.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::snapshot {
namespace {

using memtable::RdbType;
using memtable::ValueType;

constexpr size_t kListNodeBytes = size_t{8} << 10;  // Redis's default for list-max-listpack-size
constexpr size_t kListElementOverheadBytes = 8;

}  // namespace

Status RdbLargeCollection::FindFirstExpiry(const EachPart& pages) {
  HF_CHECK(type_ == ValueType::kHash && !has_field_expiry());
  return pages([this](std::string_view page) {
    for (const char* item : memtable::ItemsIn(page, kind_)) {
      const UnixMs expiry_ms = memtable::FieldTimeForRedis(memtable::ExpiryOfField(item));
      if (expiry_ms == memtable::kNoExpiry) continue;
      if (!has_field_expiry() || expiry_ms < first_expiry_ms_) first_expiry_ms_ = expiry_ms;
    }
    return out_.Proceed();
  });
}

RdbType RdbLargeCollection::rdb_type() const {
  if (type_ == ValueType::kList) return RdbType::kListQuicklist2;
  if (type_ == ValueType::kSet) return RdbType::kSet;
  if (type_ == ValueType::kSortedSet) return RdbType::kSortedSet2;
  HF_CHECK(type_ == ValueType::kHash);
  if (!has_field_expiry()) return RdbType::kHash;
  // Valkey uses the number of a form that Redis never released for a form of its own.
  return valkey_format_ ? RdbType::kHashFieldTtlsPreGa : RdbType::kHashFieldTtls;
}

Status RdbLargeCollection::Write(uint64_t items, const EachPart& pages) {
  const bool is_list = type_ == ValueType::kList;
  if (has_field_expiry() && !valkey_format_)
    out_.PutFixed64(static_cast<uint64_t>(first_expiry_ms_));
  const uint64_t nodes_at = out_.Reserve(is_list ? kWideLengthBytes : 0);
  if (!is_list) out_.PutLength(items);
  uint64_t written = 0;
  HF_TRY_STATUS(pages([&](std::string_view page) {
    for (const char* item : memtable::ItemsIn(page, kind_)) {
      PutItem(item);
      ++written;
    }
    return out_.Proceed();
  }));
  if (written != items || written == 0)
    return MakeError(ErrorCode::kCorruption, "a collection does not have its recorded size");
  if (is_list) {
    EndListNode();
    HF_CHECK(list_nodes_ > 0 && list_nodes_ <= items);
    out_.OverwriteLength(nodes_at, list_nodes_);
  }
  return out_.Proceed();
}

void RdbLargeCollection::PutItem(const char* item) {
  if (type_ == ValueType::kList) return AddToListNode(item);
  if (type_ == ValueType::kHash) return PutField(item);
  PutElement(memtable::NameOfItem(item, kind_));
  if (!kind_.scored) return;
  const double score = memtable::ReadScore(item);
  HF_CHECK(!std::isnan(score));
  out_.PutFixed64(std::bit_cast<uint64_t>(score));
}

void RdbLargeCollection::PutField(const char* item) {
  const UnixMs expiry_ms = memtable::ExpiryOfField(item);
  const bool expires = expiry_ms != memtable::kNoExpiry;
  HF_CHECK(!expires || has_field_expiry());
  if (has_field_expiry() && !valkey_format_) {
    const UnixMs capped_ms = memtable::FieldTimeForRedis(expiry_ms);
    HF_CHECK(!expires || capped_ms >= first_expiry_ms_);
    out_.PutLength(expires ? static_cast<uint64_t>(capped_ms - first_expiry_ms_) + 1 : 0);
  }
  PutElement(item);
  PutElement(item + memtable::ElementBytes(item));
  static_assert(memtable::kNoExpiry == -1, "Valkey marks a field that does not expire with -1");
  if (has_field_expiry() && valkey_format_) out_.PutFixed64(static_cast<uint64_t>(expiry_ms));
}

void RdbLargeCollection::PutElement(const char* code) {
  out_.PutString(memtable::ElementText(memtable::ReadElement(code)).view());
}

void RdbLargeCollection::AddToListNode(const char* code) {
  const memtable::ElementText text(memtable::ReadElement(code));
  const std::string_view element = text.view();
  if (list_node_.size() + element.size() + kListElementOverheadBytes > kListNodeBytes)
    EndListNode();
  if (memtable::SuitsEveryListpack(element.size())) return list_node_.Append(element);
  HF_CHECK(list_node_.count() == 0);
  out_.PutLength(static_cast<uint64_t>(memtable::QuicklistNode::kPlain));
  out_.PutString(element);
  ++list_nodes_;
}

void RdbLargeCollection::EndListNode() {
  if (list_node_.count() == 0) return;
  out_.PutLength(static_cast<uint64_t>(memtable::QuicklistNode::kPacked));
  out_.PutString(list_node_.End());
  list_node_.Clear();
  ++list_nodes_;
}

}  // namespace holdfast::snapshot
