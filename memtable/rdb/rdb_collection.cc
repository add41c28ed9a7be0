#include "memtable/rdb/rdb_collection.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <iterator>
#include <limits>
#include <system_error>
#include <vector>

#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/quicklist_writer.h"

namespace holdfast::memtable {

enum class Layout : uint8_t {
  kItems,       // their number, then each in strings
  kRun,         // all in one packed run
  kNodes,       // their number, then a packed run for each
  kTypedNodes,  // the same, each behind its QuicklistNode
  kTemplate,    // see hash_template.h
};

// Where it says when a hash's fields expire.
enum class Times : uint8_t {
  kNone,
  kBefore,      // each item: a length, 0: never
  kSinceLeast,  // the same, less the first of all and 1 more; that stands before the collection
  kBehind,      // each item: 8 bytes, -1: never
  kInRun,       // a third element of each item, 0: never
  kInRunToo,    // the same; the first of all stands before the collection as well
};

struct RdbCollectionForm {
  RdbType rdb_type;
  ValueType type;
  Layout layout;
  PackedForm packed = PackedForm::kListpack;
  Times times = Times::kNone;
};

namespace {

constexpr RdbCollectionForm kForms[] = {
    {RdbType::kList, ValueType::kList, Layout::kItems},
    {RdbType::kSet, ValueType::kSet, Layout::kItems},
    {RdbType::kSortedSet, ValueType::kSortedSet, Layout::kItems},
    {RdbType::kHash, ValueType::kHash, Layout::kItems},
    {RdbType::kSortedSet2, ValueType::kSortedSet, Layout::kItems},
    {RdbType::kHashZipmap, ValueType::kHash, Layout::kRun, PackedForm::kZipmap},
    {RdbType::kListZiplist, ValueType::kList, Layout::kRun, PackedForm::kZiplist},
    {RdbType::kSetIntset, ValueType::kSet, Layout::kRun, PackedForm::kIntset},
    {RdbType::kSortedSetZiplist, ValueType::kSortedSet, Layout::kRun, PackedForm::kZiplist},
    {RdbType::kHashZiplist, ValueType::kHash, Layout::kRun, PackedForm::kZiplist},
    {RdbType::kListQuicklist, ValueType::kList, Layout::kNodes, PackedForm::kZiplist},
    {RdbType::kHashListpack, ValueType::kHash, Layout::kRun},
    {RdbType::kSortedSetListpack, ValueType::kSortedSet, Layout::kRun},
    {RdbType::kListQuicklist2, ValueType::kList, Layout::kTypedNodes},
    {RdbType::kSetListpack, ValueType::kSet, Layout::kRun},
    {RdbType::kHashFieldTtlsPreGa, ValueType::kHash, Layout::kItems, {}, Times::kBefore},
    {RdbType::kHashListpackFieldTtlsPreGa, ValueType::kHash, Layout::kRun, {}, Times::kInRun},
    {RdbType::kHashFieldTtls, ValueType::kHash, Layout::kItems, {}, Times::kSinceLeast},
    {RdbType::kHashListpackFieldTtls, ValueType::kHash, Layout::kRun, {}, Times::kInRunToo},
    {RdbType::kHashTemplateListpack, ValueType::kHash, Layout::kTemplate},
    {RdbType::kHashTemplateListpackById, ValueType::kHash, Layout::kTemplate},
    {RdbType::kHashTemplateArray, ValueType::kHash, Layout::kTemplate},
    {RdbType::kHashTemplateArrayById, ValueType::kHash, Layout::kTemplate},
};
// The numbers from there on are Redis's alone.
constexpr RdbCollectionForm kValkeyForm = {
    RdbType::kHashFieldTtlsPreGa, ValueType::kHash, Layout::kItems, {}, Times::kBehind};

// Null: none.
const RdbCollectionForm* FormOf(uint8_t rdb_type, bool of_valkey) {
  constexpr auto kFirstOwn = static_cast<uint8_t>(kValkeyForm.rdb_type);
  if (of_valkey && rdb_type >= kFirstOwn) return rdb_type == kFirstOwn ? &kValkeyForm : nullptr;
  const auto* form =
      std::ranges::find(kForms, static_cast<RdbType>(rdb_type), &RdbCollectionForm::rdb_type);
  return form == std::end(kForms) ? nullptr : form;
}

const RdbCollectionForm& KnownFormOf(uint8_t rdb_type, bool of_valkey) {
  const RdbCollectionForm* form = FormOf(rdb_type, of_valkey);
  HF_CHECK(form != nullptr);
  return *form;
}

// In place of the length of a score's text.
constexpr uint8_t kNotANumber = 253;
constexpr uint8_t kInfinityCode = 254;
constexpr uint8_t kMinusInfinity = 255;

std::unexpected<Error> DamagedItem(const char* what) {
  return MakeError(ErrorCode::kCorruption, what);
}

Result<double> CheckedScore(double score) {
  if (std::isnan(score)) return DamagedItem("a score that is not a number");
  return score == 0 ? 0 : score;  // not -0
}

Result<UnixMs> CheckedTime(uint64_t expiry_ms) {
  if (expiry_ms > INT64_MAX) return DamagedItem("a hash field has an invalid expiration time");
  return static_cast<UnixMs>(expiry_ms);
}

Result<double> ParseScore(std::string_view text) {
  double score = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), score);
  if (error != std::errc() || end != text.data() + text.size())
    return DamagedItem("a score that is not a number");
  return CheckedScore(score);
}

}  // namespace

std::optional<ValueType> CollectionOfRdbType(uint8_t rdb_type, bool of_valkey) {
  const RdbCollectionForm* form = FormOf(rdb_type, of_valkey);
  return form == nullptr ? std::nullopt : std::optional(form->type);
}

// ---- reading

CollectionReader::CollectionReader(uint8_t rdb_type, RdbDecoder& in, bool of_valkey,
                                   const HashTemplates* templates)
    : form_(KnownFormOf(rdb_type, of_valkey)), in_(in) {
  if (form_.layout == Layout::kTemplate) template_hash_.emplace(form_.rdb_type, in, templates);
}

Status CollectionReader::Begin() {
  begun_ = true;
  if (form_.times == Times::kSinceLeast || form_.times == Times::kInRunToo)
    first_expiry_ms_ = HF_TRY(in_.GetLittleEndian(sizeof(UnixMs)));
  left_ = form_.layout == Layout::kRun ? 1 : HF_TRY(in_.GetLength());
  return {};
}

Result<bool> CollectionReader::Next(CollectionItem& item) {
  item = {};
  if (template_hash_) return template_hash_->Next(item.name, item.value);
  if (!begun_) HF_TRY_STATUS(Begin());
  const bool more = HF_TRY(form_.layout == Layout::kItems ? NextOfItems(item) : NextOfRuns(item));
  if (!more && empty_) return MakeError(ErrorCode::kNotFound, "a collection without items");
  empty_ = false;
  return more;
}

Result<bool> CollectionReader::NextOfItems(CollectionItem& item) {
  if (left_ == 0) return false;
  --left_;
  item.expiry_ms = HF_TRY(TimeBefore());
  HF_TRY_STATUS(in_.GetString(name_));
  item.name = name_;
  if (form_.type == ValueType::kSortedSet) item.score = HF_TRY(ReadScore());
  if (form_.type != ValueType::kHash) return true;
  HF_TRY_STATUS(in_.GetString(value_));
  item.value = value_;
  if (form_.times == Times::kBehind) item.expiry_ms = HF_TRY(TimeBehind());
  return true;
}

Result<UnixMs> CollectionReader::TimeBefore() {
  if (form_.times != Times::kBefore && form_.times != Times::kSinceLeast) return kNoExpiry;
  const uint64_t time = HF_TRY(in_.GetLength());
  if (time == 0) return kNoExpiry;
  if (form_.times == Times::kBefore) return CheckedTime(time);
  const auto expiry_ms = CheckedAdd(time - 1, first_expiry_ms_);
  return CheckedTime(expiry_ms.value_or(UINT64_MAX));
}

Result<UnixMs> CollectionReader::TimeBehind() {
  const uint64_t time = HF_TRY(in_.GetLittleEndian(sizeof(UnixMs)));
  if (static_cast<UnixMs>(time) == kNoExpiry) return kNoExpiry;
  return CheckedTime(time);
}

Result<double> CollectionReader::ReadScore() {
  if (form_.rdb_type == RdbType::kSortedSet2)
    return CheckedScore(std::bit_cast<double>(HF_TRY(in_.GetLittleEndian(sizeof(double)))));
  const uint8_t length = HF_TRY(in_.GetByte());
  if (length == kNotANumber) return DamagedItem("a score that is not a number");
  if (length == kInfinityCode) return std::numeric_limits<double>::infinity();
  if (length == kMinusInfinity) return -std::numeric_limits<double>::infinity();
  value_.clear();
  for (int i = 0; i < length; ++i) value_.push_back(static_cast<char>(HF_TRY(in_.GetByte())));
  return ParseScore(value_);
}

Result<bool> CollectionReader::NextOfRuns(CollectionItem& item) {
  while (!run_ || !HF_TRY(run_->Next(first_))) {
    run_.reset();
    bool plain = false;
    if (!HF_TRY(NextRun(plain))) return false;
    if (!plain) continue;
    item.name = run_bytes_;
    return true;
  }
  item.name = first_.view();
  if (form_.type == ValueType::kHash || form_.type == ValueType::kSortedSet)
    HF_TRY_STATUS(ReadSecond(item));
  return true;
}

// `plain`: what came is no run, but an element.
Result<bool> CollectionReader::NextRun(bool& plain) {
  if (left_ == 0) return false;
  --left_;
  if (form_.layout == Layout::kTypedNodes) {
    const uint64_t kind = HF_TRY(in_.GetLength());
    plain = kind == static_cast<uint64_t>(QuicklistNode::kPlain);
    if (!plain && kind != static_cast<uint64_t>(QuicklistNode::kPacked))
      return DamagedItem("a list node has an unknown type");
  }
  HF_TRY_STATUS(in_.GetString(run_bytes_));
  if (!plain) run_ = HF_TRY(PackedReader::Open(form_.packed, run_bytes_));
  return true;
}

Status CollectionReader::ReadSecond(CollectionItem& item) {
  if (!HF_TRY(run_->Next(second_))) return DamagedItem("a packed collection ends inside an item");
  if (form_.type == ValueType::kHash) {
    item.value = second_.view();
    if (form_.times != Times::kNone) item.expiry_ms = HF_TRY(TimeInRun());
  } else {
    item.score = HF_TRY(ParseScore(second_.view()));
  }
  return {};
}

Result<UnixMs> CollectionReader::TimeInRun() {
  if (!HF_TRY(run_->Next(third_))) return DamagedItem("a packed collection ends inside an item");
  const auto time = ParseInteger(third_.view());
  if (time == 0) return kNoExpiry;
  return CheckedTime(static_cast<uint64_t>(time.value_or(-1)));
}

Status DecodeCollection(uint8_t rdb_type, RdbDecoder& in, const TakeItem& take, bool of_valkey) {
  CollectionReader reader(rdb_type, in, of_valkey);
  CollectionItem item;
  while (HF_TRY(reader.Next(item))) HF_TRY_STATUS(take(item));
  return {};
}

// ---- writing

namespace {

void PutType(std::string& out, RdbType type) {
  RdbEncoder(out).PutByte(static_cast<uint8_t>(type));
}

// As redis-server 7.0 writes it. What is whole up to 2^62 is an integer.
void AppendScore(ListpackWriter& run, double score) {
  constexpr double kWholeLimit = 4611686018427387904.0;
  HF_CHECK(!std::isnan(score));
  if (std::abs(score) <= kWholeLimit && score == std::trunc(score))
    return run.Append(static_cast<int64_t>(score));
  // As printf's %.17g in the locale "C": that of a program that holds the store may have a comma.
  char text[32];
  const auto [end, error] =
      std::to_chars(text, std::end(text), score, std::chars_format::general, 17);
  HF_CHECK(error == std::errc());
  run.Append(std::string_view(text, end));
}

// A small hash or sorted set. False: it does not suit a listpack, and nothing was written.
bool EncodePacked(std::string& out, ValueType type, const EachItem& each, bool compress) {
  const bool hash = type == ValueType::kHash;
  ListpackWriter run;
  bool fits = true;
  each([&](const CollectionItem& item) -> Status {
    fits = fits && SuitsEveryListpack(item.name.size()) && SuitsEveryListpack(item.value.size()) &&
           run.size() + item.name.size() + item.value.size() < ListpackWriter::kMaxBytes;
    if (!fits) return MakeError(ErrorCode::kNoSpace, "too long for a listpack");
    run.Append(item.name);
    if (hash) {
      run.Append(item.value);
    } else {
      AppendScore(run, item.score);
    }
    return {};
  });
  if (!fits) return false;
  HF_CHECK(run.count() > 0);
  PutType(out, hash ? RdbType::kHashListpack : RdbType::kSortedSetListpack);
  RdbEncoder(out).PutString(run.End(), compress);
  return true;
}

void EncodeIntset(std::string& out, const EachItem& each, bool compress) {
  std::vector<int64_t> integers;
  each([&](const CollectionItem& item) -> Status {
    const auto integer = ParseInteger(item.name);
    HF_CHECK(integer && (integers.empty() || integers.back() < *integer));
    integers.push_back(*integer);
    return {};
  });
  HF_CHECK(!integers.empty() && integers.size() <= std::numeric_limits<uint32_t>::max());
  const auto fits = [&](int64_t min, int64_t max) {
    return integers.front() >= min && integers.back() <= max;
  };
  const size_t width = fits(INT16_MIN, INT16_MAX) ? 2 : fits(INT32_MIN, INT32_MAX) ? 4 : 8;
  std::string run;
  RdbEncoder encoder(run);
  encoder.PutLittleEndian(width, 4);
  encoder.PutLittleEndian(integers.size(), 4);
  for (const int64_t integer : integers)
    encoder.PutLittleEndian(static_cast<uint64_t>(integer), width);
  PutType(out, RdbType::kSetIntset);
  RdbEncoder(out).PutString(run, compress);
}

// Redis writes a skiplist from its end. Each item, and then all of them, are turned round in place.
void ReverseItems(std::string& out, size_t start, const std::vector<size_t>& ends) {
  size_t from = start;
  for (const size_t end : ends) {
    std::reverse(out.begin() + static_cast<ptrdiff_t>(from),
                 out.begin() + static_cast<ptrdiff_t>(end));
    from = end;
  }
  HF_CHECK(from == out.size());
  std::reverse(out.begin() + static_cast<ptrdiff_t>(start), out.end());
}

void EncodeLarge(std::string& out, const CollectionForm& form, const EachItem& each,
                 bool compress) {
  const bool sorted_set = form.type == ValueType::kSortedSet;
  PutType(out, sorted_set                      ? RdbType::kSortedSet2
               : form.type == ValueType::kHash ? RdbType::kHash
                                               : RdbType::kSet);
  RdbEncoder encoder(out);
  encoder.PutLength(form.items);
  const size_t start = out.size();
  std::vector<size_t> ends;
  uint64_t written = 0;
  each([&](const CollectionItem& item) -> Status {
    encoder.PutString(item.name, compress);
    if (form.type == ValueType::kHash) encoder.PutString(item.value, compress);
    if (sorted_set) {
      HF_CHECK(!std::isnan(item.score));
      encoder.PutLittleEndian(std::bit_cast<uint64_t>(item.score), sizeof(double));
      ends.push_back(out.size());
    }
    ++written;
    return {};
  });
  HF_CHECK(written == form.items && written > 0);
  if (sorted_set) ReverseItems(out, start, ends);
}

// As redis-server 7.4 writes a large hash whose fields expire; it reads a small one in it, too.
void EncodeExpiring(std::string& out, const CollectionForm& form, const EachItem& each,
                    bool compress) {
  PutType(out, RdbType::kHashFieldTtls);
  RdbEncoder encoder(out);
  encoder.PutLittleEndian(static_cast<uint64_t>(form.first_expiry_ms), sizeof(UnixMs));
  encoder.PutLength(form.items);
  uint64_t written = 0;
  each([&](const CollectionItem& item) -> Status {
    HF_CHECK(item.expiry_ms == kNoExpiry || item.expiry_ms >= form.first_expiry_ms);
    encoder.PutLength(item.expiry_ms == kNoExpiry
                          ? 0
                          : static_cast<uint64_t>(item.expiry_ms - form.first_expiry_ms) + 1);
    encoder.PutString(item.name, compress);
    encoder.PutString(item.value, compress);
    ++written;
    return {};
  });
  HF_CHECK(written == form.items && written > 0);
}

void EncodeList(std::string& out, const EachItem& each, bool compress) {
  PutType(out, RdbType::kListQuicklist2);
  QuicklistWriter writer(out, compress);
  each([&](const CollectionItem& item) -> Status {
    writer.Append(item.name);
    return {};
  });
  writer.End();
}

}  // namespace

void EncodeCollection(std::string& out, const CollectionForm& form, const EachItem& each,
                      bool compress) {
  const bool set = form.type == ValueType::kSet;
  const bool pairs = form.type == ValueType::kHash || form.type == ValueType::kSortedSet;
  HF_CHECK(set || pairs || form.type == ValueType::kList);
  if (form.type == ValueType::kList) return EncodeList(out, each, compress);
  if (form.first_expiry_ms != kNoExpiry) return EncodeExpiring(out, form, each, compress);
  if (set && form.integers) return EncodeIntset(out, each, compress);
  if (pairs && !form.large && EncodePacked(out, form.type, each, compress)) return;
  EncodeLarge(out, form, each, compress);
}

}  // namespace holdfast::memtable
