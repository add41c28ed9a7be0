#include "memtable/json/value_builder.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "holdfast/check.h"
#include "memtable/json/numbers.h"
#include "memtable/json/reader.h"

namespace holdfast::memtable::json {
namespace {

// Equal hashes cost only time, because the names are then sorted and compared.
size_t HashOfName(std::string_view name) {
  if (name.size() > 16) return std::hash<std::string_view>()(name);
  uint64_t hash = name.size();
  for (const char byte : name) hash = hash * 257 + static_cast<uint8_t>(byte);
  return hash;
}

}  // namespace

ValueBuilder::ValueBuilder(Value& value, size_t input_bytes) : value_(value) {
  value_.items.clear();
  value_.items.reserve(input_bytes + input_bytes / 4 + 4);
  value_.records = 0;
  value_.depth = 0;
}

bool ValueBuilder::Add(const Record& scalar) {
  HF_DCHECK(!scalar.IsContainer());
  if (open_.empty() || open_.back().precision == Precision::kNone || !scalar.IsNumber()) {
    Append(scalar);
    return true;
  }
  const double rounded = RoundToPrecision(scalar.AsDouble(), open_.back().precision);
  if (!std::isfinite(rounded)) return false;
  Append(Record::Double(rounded));
  return true;
}

bool ValueBuilder::Begin(Kind kind, Precision precision) {
  HF_DCHECK(kind == Kind::kArray || (kind == Kind::kObject && precision == Precision::kNone));
  if (open_.size() == kMostDepth) return false;
  static constexpr Record kEmptyArray = {.kind = Kind::kArray};
  static constexpr Record kEmptyObject = {.kind = Kind::kObject};
  const size_t at = size_;
  Append(kind == Kind::kObject ? kEmptyObject : kEmptyArray);
  open_.push_back({at, size_, value_.records - 1, 0, kind == Kind::kObject, precision});
  value_.depth = std::max(value_.depth, open_.size());
  return true;
}

void ValueBuilder::End() {
  HF_CHECK(!open_.empty());
  Open container = open_.back();
  open_.pop_back();
  if (container.is_object) {
    HF_CHECK(container.children <= members_.size());
    const size_t first_member = members_.size() - container.children;
    if (HasEqualHashes(first_member)) RemoveDuplicates(container, first_member);
    members_.Truncate(first_member);
  }
  if (container.children > 0) WriteCounts(container);
}

void ValueBuilder::Finish() {
  HF_CHECK(members_.empty() && size_ <= value_.items.size());
  HF_CHECK(open_.empty() && value_.records > 0);
  value_.items.resize(size_);
  if (!removed_members_) return;
  Reader reader(value_);
  const Result<size_t> depth = CheckDocument(reader);
  HF_CHECK(depth.has_value());
  value_.depth = *depth;
}

[[gnu::flatten]] void ValueBuilder::Append(const Record& record) {
  HF_CHECK(open_.empty() == (value_.records == 0));
  bool named = false;
  if (!open_.empty()) {
    Open& parent = open_.back();
    ++parent.children;
    if (record.kind != Kind::kDouble) parent.precision = Precision::kNone;
    named = parent.is_object;
    if (named) members_.push_back({size_, HashOfName(name_)});
  }
  const RecordCode code(record, named, name_);
  code.CopyTo(Extend(code.size()));
  ++value_.records;
}

// The buffer is filled with zeros in small steps, so that its unused capacity is never touched.
char* ValueBuilder::Extend(size_t bytes) {
  constexpr size_t kStepBytes = 1024;
  std::string& items = value_.items;
  size_ += bytes;
  if (size_ > items.size()) [[unlikely]]
    items.resize(std::clamp(items.capacity(), size_, size_ + kStepBytes));
  return items.data() + size_ - bytes;
}

bool ValueBuilder::HasEqualHashes(size_t first_member) const {
  constexpr size_t kFewMembers = 64;
  if (members_.size() - first_member > kFewMembers) {
    std::vector<size_t> hashes;
    hashes.reserve(members_.size() - first_member);
    for (size_t i = first_member; i < members_.size(); ++i) hashes.push_back(members_[i].hash);
    std::ranges::sort(hashes);
    return std::ranges::adjacent_find(hashes) != hashes.end();
  }
  uint64_t seen = 0;  // Each hash sets one bit, so most members need no search.
  for (size_t i = first_member; i < members_.size(); ++i) {
    const uint64_t bit = uint64_t{1} << (members_[i].hash % 64);
    for (size_t earlier = first_member; (seen & bit) != 0 && earlier < i; ++earlier) {
      if (members_[earlier].hash == members_[i].hash) return true;
    }
    seen |= bit;
  }
  return false;
}

void ValueBuilder::RemoveDuplicates(Open& object, size_t first_member) {
  HF_CHECK(object.is_object && members_[first_member].at > object.at);
  std::map<std::string_view, size_t> places;
  std::vector<std::string_view> kept;
  Record record;
  for (size_t i = first_member; i < members_.size(); ++i) {
    const size_t end = i + 1 < members_.size() ? members_[i + 1].at : size_;
    const std::string_view bytes = BytesFrom(members_[i].at).substr(0, end - members_[i].at);
    HF_CHECK(DecodeRecord(bytes, record) != 0);
    const auto [place, is_new] = places.try_emplace(record.name, kept.size());
    if (is_new) kept.emplace_back();
    kept[place->second] = bytes;
  }
  std::string joined;
  object.children = kept.size();
  value_.records = object.rank + 1;
  for (const std::string_view bytes : kept) {
    HF_CHECK(DecodeRecord(bytes, record) != 0);
    value_.records += 1 + record.descendants;
    joined += bytes;
  }
  size_ = members_[first_member].at;
  HF_CHECK(size_ + joined.size() <= value_.items.size());
  std::ranges::copy(joined, Extend(joined.size()));
  removed_members_ = true;
}

// The record grows if a count needs more than one byte.
void ValueBuilder::WriteCounts(const Open& container) {
  const uint64_t descendants = value_.records - container.rank - 1;
  HF_CHECK(descendants < value_.records);
  if (container.precision == Precision::kNone &&
      PutSmallCounts(value_.items.data() + container.children_at, container.children, descendants))
    return;
  Record record;
  const size_t old_bytes = DecodeRecord(BytesFrom(container.at), record);
  HF_CHECK(old_bytes == container.children_at - container.at && record.IsContainer());
  const std::string name(record.name);
  record.name = name;
  record.precision = container.precision;
  record.children = container.children;
  record.descendants = descendants;
  const RecordCode code(record);
  HF_CHECK(code.size() >= old_bytes);
  if (code.size() > old_bytes) {
    const size_t below = size_ - container.at - old_bytes;
    Extend(code.size() - old_bytes);
    char* const begin = value_.items.data() + container.at;
    std::memmove(begin + code.size(), begin + old_bytes, below);
  }
  code.CopyTo(value_.items.data() + container.at);
}

}  // namespace holdfast::memtable::json
