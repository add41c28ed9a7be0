#include "engine/persistence/replay/sorted_elements.h"

#include <cstring>
#include <vector>

#include "engine/commands/arguments.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/element.h"
#include "memtable/run.h"
#include "memtable/types/field_expiry.h"

namespace holdfast {
namespace {

// The rest of a record has these flags, then the expiry if there is one, and then the value.
constexpr char kElementHasValue = 1;
constexpr char kElementHasExpiry = 2;

// It accepts the times that Redis does. The handlers decide about all others.
std::optional<UnixMs> ParseFieldTime(std::string_view text) {
  constexpr UnixMs kEndOfFieldTimes = UnixMs{1} << 48;
  const auto time_ms = ParseInteger(text);
  if (!time_ms || *time_ms <= 0 || *time_ms >= kEndOfFieldTimes) return std::nullopt;
  return *time_ms;
}

// Whether the arguments are FIELDS, a count, and so many groups of `step` arguments.
bool IsFieldList(std::span<const std::string_view> args, size_t step) {
  return args.size() > 2 && commands::IsToken(args[0], "fields") && (args.size() - 2) % step == 0 &&
         ParseInteger(args[1]) == static_cast<int64_t>((args.size() - 2) / step);
}

}  // namespace

std::optional<memtable::ValueType> SortedElements::TypeFilledBy(std::string_view command) {
  if (commands::IsToken(command, "sadd")) return memtable::ValueType::kSet;
  if (commands::IsToken(command, "zadd")) return memtable::ValueType::kSortedSet;
  for (const std::string_view name : {"hset", "hmset", "hsetex", "hpexpireat"}) {
    if (commands::IsToken(command, name)) return memtable::ValueType::kHash;
  }
  return std::nullopt;
}

Status SortedElements::Add(const Element& element) {
  const bool expires = element.expiry_ms != memtable::kNoExpiry;
  HF_CHECK(expires ? type_ == memtable::ValueType::kHash : element.value.has_value());
  rest_.assign(1, static_cast<char>((element.value ? kElementHasValue : 0) |
                                    (expires ? kElementHasExpiry : 0)));
  if (expires) {
    rest_.resize(1 + sizeof(UnixMs));
    std::memcpy(&rest_[1], &element.expiry_ms, sizeof(UnixMs));
  }
  if (element.value) rest_ += *element.value;
  return sort_.Add({memtable::ElementCode(element.name).Hash(seed_), element.name, rest_});
}

Result<bool> SortedElements::AddCommand(std::span<const std::string_view> args) {
  HF_CHECK(args.size() > 2 && TypeFilledBy(args[0]) == type_);
  const std::span<const std::string_view> rest = args.subspan(2);
  if (type_ == memtable::ValueType::kSortedSet) return AddScores(rest);
  if (type_ == memtable::ValueType::kSet) {
    for (const std::string_view member : rest) HF_TRY_STATUS(Add({.name = member}));
    return true;
  }
  if (commands::IsToken(args[0], "hpexpireat")) return AddExpiries(rest);
  if (!commands::IsToken(args[0], "hsetex")) return AddFields(rest, memtable::kNoExpiry);
  if (rest.size() < 2 || !commands::IsToken(rest[0], "pxat") || !IsFieldList(rest.subspan(2), 2))
    return false;
  const auto expiry_ms = ParseFieldTime(rest[1]);
  return expiry_ms ? AddFields(rest.subspan(4), *expiry_ms) : false;
}

Result<bool> SortedElements::AddFields(std::span<const std::string_view> args, UnixMs expiry_ms) {
  if (args.size() % 2 != 0) return false;
  for (size_t i = 0; i < args.size(); i += 2)
    HF_TRY_STATUS(Add({.name = args[i], .value = args[i + 1], .expiry_ms = expiry_ms}));
  return true;
}

// ZADD adds nothing if any of its scores is invalid.
Result<bool> SortedElements::AddScores(std::span<const std::string_view> args) {
  if (args.size() % 2 != 0) return false;
  std::vector<double> scores;
  scores.reserve(args.size() / 2);
  for (size_t i = 0; i < args.size(); i += 2) {
    const auto score = commands::ParseDouble(args[i]);
    if (!score) return false;
    scores.push_back(*score);
  }
  for (size_t i = 0; i < scores.size(); ++i) {
    char code[1 + sizeof(double)];
    const char* end = memtable::ElementCode::OfScore(scores[i]).CopyTo(code);
    HF_TRY_STATUS(Add({.name = args[2 * i + 1], .value = std::string_view(code, end)}));
  }
  return true;
}

Result<bool> SortedElements::AddExpiries(std::span<const std::string_view> args) {
  const auto expiry_ms = ParseFieldTime(args[0]);
  if (!expiry_ms || !IsFieldList(args.subspan(1), 1)) return false;
  for (const std::string_view field : args.subspan(3))
    HF_TRY_STATUS(Add({.name = field, .value = std::nullopt, .expiry_ms = *expiry_ms}));
  return true;
}

Status SortedElements::AddPage(std::string_view run) {
  const memtable::ItemKind kind = memtable::KindOf(type_);
  for (const char* item : memtable::ItemsIn(run, kind)) {
    const memtable::ElementText name(memtable::ReadElement(memtable::NameOfItem(item, kind)));
    const size_t first_bytes = memtable::ElementBytes(item);
    if (type_ == memtable::ValueType::kHash) {
      const memtable::ElementText value(memtable::ReadElement(item + first_bytes));
      HF_TRY_STATUS(Add({name.view(), value.view(), memtable::ExpiryOfField(item)}));
    } else {
      HF_TRY_STATUS(Add({name.view(), std::string_view(item, kind.scored ? first_bytes : 0)}));
    }
  }
  return {};
}

Status SortedElements::ForEach(const TakeElement& take) {
  std::optional<Element> element;  // It refers to the next two.
  std::string name;
  std::string value;
  const auto combine = [&](const ExternalSort::Record& record) -> Status {
    if (!element || record.name != name) {
      if (element) HF_TRY_STATUS(take(*element));
      name = record.name;
      element = Element{.name = name, .value = std::nullopt};
    }
    HF_CHECK(!record.rest.empty());
    std::string_view rest = record.rest.substr(1);
    element->expiry_ms = memtable::kNoExpiry;
    if ((record.rest[0] & kElementHasExpiry) != 0) {
      std::memcpy(&element->expiry_ms, rest.data(), sizeof(UnixMs));
      rest.remove_prefix(sizeof(UnixMs));
    }
    if ((record.rest[0] & kElementHasValue) != 0) element->value = value = rest;
    return {};
  };
  HF_TRY_STATUS(sort_.ForEach(combine));
  return element ? take(*element) : Status();
}

}  // namespace holdfast
