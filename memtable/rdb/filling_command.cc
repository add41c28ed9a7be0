#include "memtable/rdb/filling_command.h"

#include <algorithm>
#include <charconv>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kNumberBytes = 32;  // a double's shortest text has 24 at most

}  // namespace

std::string_view CommandThatFills(ValueType type) {
  HF_CHECK(!RowOf(type).filling_command.empty());
  return RowOf(type).filling_command;
}

FillingCommand::FillingCommand(ValueType type, std::string_view key)
    : kind_(KindOf(type)), name_(CommandThatFills(type)), args_{name_, key} {
  // Of each item two numbers, its expiry, and of how many fields that is.
  numbers_.reserve(4 * kMostCommandItems * kNumberBytes);
}

std::string_view FillingCommand::Keep(std::string_view text) {
  HF_CHECK(numbers_.size() + text.size() <= numbers_.capacity());
  numbers_ += text;
  return std::string_view(numbers_).substr(numbers_.size() - text.size());
}

bool FillingCommand::Add(const char* item) {
  HF_CHECK(items_ < kMostCommandItems);
  const UnixMs expiry_ms = kind_.expires ? ExpiryOfField(item) : kNoExpiry;
  const size_t name_at = args_.size();
  for (int i = 0; i < kind_.elements; ++i, item += ElementBytes(item)) {
    const bool fraction = kind_.scored && i == 0 && static_cast<uint8_t>(*item) == kDouble;
    if (fraction) {
      char text[kNumberBytes];
      const auto end = std::to_chars(text, text + sizeof(text), ReadScore(item)).ptr;
      args_.push_back(Keep({text, static_cast<size_t>(end - text)}));
      continue;
    }
    const Element element = ReadElement(item);
    args_.push_back(element.is_integer ? Keep(ElementText(element).view()) : element.bytes);
    bytes_ += args_.back().size();
  }
  if (expiry_ms != kNoExpiry) timed_.push_back({expiry_ms, args_[name_at]});
  return ++items_ == kMostCommandItems || bytes_ >= kMostCommandBytes;
}

bool FillingCommand::TurnToExpiries() {
  if (timed_.empty()) return false;
  const UnixMs expiry_ms = timed_.front().expiry_ms;
  const auto others = std::stable_partition(
      timed_.begin(), timed_.end(),
      [expiry_ms](const TimedField& timed) { return timed.expiry_ms == expiry_ms; });
  const auto fields = others - timed_.begin();
  args_ = {"HPEXPIREAT", args_[1], Keep(IntegerText(expiry_ms).view()), "FIELDS",
           Keep(IntegerText(fields).view())};
  for (auto timed = timed_.begin(); timed != others; ++timed) args_.push_back(timed->field);
  timed_.erase(timed_.begin(), others);
  return true;
}

void FillingCommand::Clear() {
  args_.resize(2);
  args_[0] = name_;
  numbers_.clear();
  items_ = 0;
  bytes_ = 0;
}

}  // namespace holdfast::memtable
