#include "memtable/rdb/hash_template.h"

#include <utility>

#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::memtable {
namespace {

// Stored on disk: never renumber. A payload has its field names in one of these forms.
constexpr uint64_t kNamesInListpack = 0;
constexpr uint64_t kNamesInStrings = 1;

std::unexpected<Error> DamagedTemplate(const char* what) {
  return MakeError(ErrorCode::kCorruption, what);
}

Result<HashTemplates::Names> ReadCountedNames(RdbDecoder& in) {
  HashTemplates::Names names;
  for (uint64_t left = HF_TRY(in.GetLength()); left > 0; --left)
    names.push_back(HF_TRY(in.GetString()));
  return names;
}

}  // namespace

Status HashTemplates::ReadRecord(RdbDecoder& in) {
  const uint64_t id = HF_TRY(in.GetLength());
  Names names = HF_TRY(ReadCountedNames(in));
  if (!names_.try_emplace(id, std::move(names)).second)
    return DamagedTemplate("two hash templates have the same ID");
  return {};
}

const HashTemplates::Names* HashTemplates::Find(uint64_t id) const {
  const auto found = names_.find(id);
  return found == names_.end() ? nullptr : &found->second;
}

Result<bool> TemplateHashReader::Next(std::string_view& name, std::string_view& value) {
  if (names_ == nullptr) HF_TRY_STATUS(Begin());
  HF_CHECK(next_ <= names_->size());
  const bool has_name = next_ < names_->size();
  if (packed_ && HF_TRY(packed_->Next(element_)) != has_name)
    return DamagedTemplate("a hash does not have one value for each field of its template");
  if (!has_name) return false;
  if (!packed_) HF_TRY_STATUS(in_.GetString(bytes_));
  name = (*names_)[next_++];
  value = packed_ ? element_.view() : bytes_;
  return true;
}

Status TemplateHashReader::Begin() {
  if (type_ == RdbType::kHashTemplateListpack || type_ == RdbType::kHashTemplateArray) {
    HF_TRY_STATUS(ReadOwnNames());
    if (type_ == RdbType::kHashTemplateListpack) HF_TRY(OpenPackedValues());
    names_ = &own_names_;
  } else {
    const bool is_packed = type_ == RdbType::kHashTemplateListpackById;
    HF_CHECK(is_packed || type_ == RdbType::kHashTemplateArrayById);
    const uint64_t id = HF_TRY(is_packed ? OpenPackedValues() : in_.GetLength());
    names_ = templates_ != nullptr ? templates_->Find(id) : nullptr;
    if (names_ == nullptr) return DamagedTemplate("a hash refers to an unknown template");
  }
  if (names_->empty()) return DamagedTemplate("a hash template has no fields");
  return {};
}

Status TemplateHashReader::ReadOwnNames() {
  const uint64_t form = HF_TRY(in_.GetLength());
  if (form == kNamesInStrings) {
    own_names_ = HF_TRY(ReadCountedNames(in_));
    return {};
  }
  if (form != kNamesInListpack) return DamagedTemplate("a hash template has an unknown form");
  HF_TRY_STATUS(in_.GetString(bytes_));
  PackedReader names = HF_TRY(PackedReader::Open(PackedForm::kListpack, bytes_));
  while (HF_TRY(names.Next(element_))) own_names_.emplace_back(element_.view());
  return {};
}

Result<uint64_t> TemplateHashReader::OpenPackedValues() {
  HF_TRY_STATUS(in_.GetString(bytes_));
  packed_ = HF_TRY(PackedReader::Open(PackedForm::kListpack, bytes_));
  const bool has_element = HF_TRY(packed_->Next(element_));
  const int64_t id = has_element ? ParseInteger(element_.view()).value_or(-1) : -1;
  if (id < 0) return DamagedTemplate("a hash has no valid ID of a template");
  return static_cast<uint64_t>(id);
}

}  // namespace holdfast::memtable
