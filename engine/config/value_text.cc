#include "engine/config/value_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ranges>

#include "engine/config/config_table.h"
#include "engine/config/list_rules.h"
#include "engine/config/output_limits.h"
#include "engine/support/parse_text.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::config {
namespace {

using Parsed = std::expected<Value, std::string>;

Parsed Refuse(std::string why) { return std::unexpected(std::move(why)); }
Parsed Number(int64_t value) { return Value{value, {}}; }

Parsed InRange(const ConfigRow& row, int64_t value) {
  if (value >= row.min && value <= row.max) return Number(value);
  if (row.kind == ConfigKind::kOctal) {
    return Refuse(
        fmt::format("argument must be between {:o} and {:o} inclusive", row.min, row.max));
  }
  return Refuse(fmt::format("argument must be between {} and {} inclusive", row.min, row.max));
}

// A memory value as far as the 63 bits go in which it is held.
Parsed MemoryInRange(const ConfigRow& row, uint64_t bytes) {
  if (bytes > static_cast<uint64_t>(LLONG_MAX)) {
    return Refuse(fmt::format("argument must be between {} and {} inclusive", row.min, row.max));
  }
  return InRange(row, static_cast<int64_t>(bytes));
}

Parsed ParseBool(std::string_view word) {
  if (EqualIgnoringCase(word, "yes")) return Number(1);
  if (EqualIgnoringCase(word, "no")) return Number(0);
  return Refuse("argument must be 'yes' or 'no'");
}

Parsed ParseIntegerRow(const ConfigRow& row, std::string_view word) {
  const auto number = ParseInteger(word);
  if (!number) return Refuse("argument couldn't be parsed into an integer");
  Parsed value = InRange(row, *number);
  if (value && row.rule == ConfigRule::kClampHz) {
    constexpr int64_t kSlowest = 1;
    constexpr int64_t kFastest = 500;
    value->scalar = std::clamp(value->scalar, kSlowest, kFastest);
  }
  return value;
}

Parsed ParseOctal(const ConfigRow& row, std::string_view word) {
  const std::optional<int64_t> number = ParseNumber<int64_t>(word, 8);
  if (!number) return Refuse("argument couldn't be parsed as an octal number");
  return InRange(row, *number);
}

Parsed ParseMemoryRow(const ConfigRow& row, std::string_view word) {
  const auto bytes = ParseMemory(word, row.rule);
  if (!bytes) return Refuse("argument must be a memory value");
  // A cache would delete its keys for such a limit, which is most likely a size without its unit.
  constexpr uint64_t kSmallestDiskLimit = 1'000'000;
  if (row.rule == ConfigRule::kDiskLimit && *bytes > 0 && *bytes < kSmallestDiskLimit) {
    return Refuse(
        "argument must be 0 or at least 1mb; a number without a unit means bytes, so write 20gb "
        "for 20 GB");
  }
  Parsed value = MemoryInRange(row, *bytes);
  if (value && row.rule == ConfigRule::kClampBacklog) {
    constexpr int64_t kSmallestBacklog = 16 * 1024;
    value->scalar = std::max(value->scalar, kSmallestBacklog);
  }
  return value;
}

Parsed ParseMemoryOrPercent(const ConfigRow& row, std::string_view word) {
  if (word.ends_with('%')) {
    const auto percent = ParseInteger(word.substr(0, word.size() - 1));
    if (percent && *percent > 100) {
      return Refuse("percentage argument must be less or equal to 100");
    }
    if (percent && *percent >= 0) return Number(-*percent);
  } else if (const auto bytes = ParseMemory(word)) {
    return MemoryInRange(row, *bytes);
  }
  // Redis's maxmemory knows no percentages: its words for what is neither are the shorter ones.
  return Refuse(row.rule == ConfigRule::kOfMachine ? "argument must be a memory value"
                                                   : "argument must be a memory or percent value");
}

std::string NamesOf(const ConfigRow& row) {
  std::string names;
  for (const EnumName& name : row.names) {
    if (!names.empty()) names += ", ";
    names += name.name;
  }
  return names;
}

Parsed ParseEnum(const ConfigRow& row, std::span<const std::string> words) {
  const bool many = row.kind == ConfigKind::kEnumSet;
  int64_t value = 0;
  bool valid = many ? !words.empty() : words.size() == 1;
  for (const std::string& word : words) {
    const auto name = std::ranges::find_if(
        row.names, [&](const EnumName& entry) { return EqualIgnoringCase(entry.name, word); });
    if (name == row.names.end()) {
      valid = false;
      break;
    }
    value |= name->value;
  }
  if (!valid) return Refuse("argument(s) must be one of the following: " + NamesOf(row));
  constexpr int64_t kBoth = kShutdownSave | kShutdownNoSave;
  if (row.rule == ConfigRule::kShutdownFlags && (value & kBoth) == kBoth) {
    return Refuse("shutdown options SAVE and NOSAVE can't be used simultaneously");
  }
  return Number(value);
}

struct NotifyLetter {
  char letter;
  int64_t flags;
};
// In the order in which CONFIG GET shows them; n, a class of its own, comes with the classes that A
// stands for and is not shown beside A.
constexpr NotifyLetter kNotifyClasses[] = {
    {'g', kNotifyGeneric}, {'$', kNotifyString}, {'l', kNotifyList},    {'s', kNotifySet},
    {'h', kNotifyHash},    {'z', kNotifyZset},   {'x', kNotifyExpired}, {'e', kNotifyEvicted},
    {'t', kNotifyStream},  {'d', kNotifyModule}, {'n', kNotifyNew}};
constexpr NotifyLetter kNotifyRest[] = {
    {'K', kNotifyKeyspace}, {'E', kNotifyKeyevent}, {'m', kNotifyKeyMiss}};

int64_t NotifyFlagsOf(char letter) {
  if (letter == 'A') return kNotifyAll;
  for (const NotifyLetter& known : kNotifyClasses) {
    if (known.letter == letter) return known.flags;
  }
  for (const NotifyLetter& known : kNotifyRest) {
    if (known.letter == letter) return known.flags;
  }
  return 0;
}

Parsed ParseNotifyFlags(std::string_view word) {
  int64_t flags = 0;
  for (const char letter : word) {
    const int64_t named = NotifyFlagsOf(letter);
    if (named == 0) return Refuse("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    flags |= named;
  }
  return Number(flags);
}

std::string NotifyText(int64_t flags) {
  std::string text;
  if ((flags & kNotifyAll) == kNotifyAll) {
    text = "A";
  } else {
    for (const NotifyLetter& known : kNotifyClasses) {
      if ((flags & known.flags) != 0) text += known.letter;
    }
  }
  for (const NotifyLetter& known : kNotifyRest) {
    if ((flags & known.flags) != 0) text += known.letter;
  }
  return text;
}

std::string EnumText(const ConfigRow& row, int64_t value) {
  std::string text;
  for (const EnumName& name : row.names) {
    if (name.value == value) return std::string(name.name);
    if (row.kind != ConfigKind::kEnumSet || name.value == 0) continue;
    if ((value & name.value) != name.value) continue;
    if (!text.empty()) text += ' ';
    text += name.name;
  }
  HF_CHECK(!text.empty());  // a value that no name stands for was let in
  return text;
}

Parsed ParseOne(const ConfigRow& row, const std::string& word) {
  switch (row.kind) {
    case ConfigKind::kBool:
      return ParseBool(word);
    case ConfigKind::kInteger:
      return ParseIntegerRow(row, word);
    case ConfigKind::kOctal:
      return ParseOctal(row, word);
    case ConfigKind::kMemory:
      return ParseMemoryRow(row, word);
    case ConfigKind::kMemoryOrPercent:
      return ParseMemoryOrPercent(row, word);
    case ConfigKind::kNotifyFlags:
      return ParseNotifyFlags(word);
    case ConfigKind::kText:
      if (auto why = CheckText(row, word)) return Refuse(*std::move(why));
      return Value{0, word};
    case ConfigKind::kEnum:
    case ConfigKind::kEnumSet:
    case ConfigKind::kTextList:
      break;
  }
  HF_CHECK(false);  // the kinds of several words are parsed by the caller
}

constexpr std::string_view kDecimalDigits = "0123456789";

constexpr uint64_t kDecimalTerabyte = 1'000'000'000'000;

struct MemoryUnit {
  std::string_view name;
  uint64_t bytes;
  bool needs_digits = false;  // Redis reads one of its own units without a number as 0
};
constexpr MemoryUnit kMemoryUnits[] = {{"", 1},
                                       {"b", 1},
                                       {"k", 1000},
                                       {"kb", uint64_t{1} << 10},
                                       {"kib", uint64_t{1} << 10, true},
                                       {"m", 1'000'000},
                                       {"mb", uint64_t{1} << 20},
                                       {"mib", uint64_t{1} << 20, true},
                                       {"g", 1'000'000'000},
                                       {"gb", uint64_t{1} << 30},
                                       {"gib", uint64_t{1} << 30, true},
                                       {"t", kDecimalTerabyte, true},
                                       {"tb", uint64_t{1} << 40, true},
                                       {"tib", uint64_t{1} << 40, true}};

// Removes the digits at the start of `text` and returns them.
std::string_view TakeDigits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of(kDecimalDigits));
  text.remove_prefix(digits.size());
  return digits;
}

// 0.DIGITS times `unit`, rounded down. It is exact for any number of digits.
uint64_t FractionOf(std::string_view digits, uint64_t unit) {
  uint64_t bytes = 0;
  for (const char digit : std::views::reverse(digits))
    bytes = (bytes + static_cast<uint64_t>(digit - '0') * unit) / 10;
  return bytes;
}

}  // namespace

Value DefaultValue(const ConfigRow& row) {
  return Value{row.default_scalar, std::string(row.default_text)};
}

Parsed ParseValue(const ConfigRow& row, std::span<const std::string> words, const Value& old,
                  bool append) {
  switch (row.kind) {
    case ConfigKind::kEnum:
    case ConfigKind::kEnumSet:
      return ParseEnum(row, words);
    case ConfigKind::kTextList: {
      auto text = ParseList(row, words, old.text, append);
      if (!text) return Refuse(std::move(text).error());
      const bool limits_replicas = row.rule == ConfigRule::kOutputBufferLimits &&
                                   (old.scalar != 0 || SetsReplicaLimit(words, old.text, *text));
      return Value{limits_replicas ? 1 : 0, *std::move(text)};
    }
    default:
      if (words.size() != 1) return Refuse("wrong number of arguments");
      return ParseOne(row, words[0]);
  }
}

std::string ValueText(const ConfigRow& row, const Value& value) {
  switch (row.kind) {
    case ConfigKind::kBool:
      return value.scalar != 0 ? "yes" : "no";
    case ConfigKind::kInteger:
    case ConfigKind::kMemory:
      return std::to_string(value.scalar);
    case ConfigKind::kOctal:
      return fmt::format("{:o}", value.scalar);
    case ConfigKind::kMemoryOrPercent:
      return value.scalar < 0 ? fmt::format("{}%", -value.scalar) : std::to_string(value.scalar);
    case ConfigKind::kEnum:
    case ConfigKind::kEnumSet:
      return EnumText(row, value.scalar);
    case ConfigKind::kNotifyFlags:
      return NotifyText(value.scalar);
    case ConfigKind::kText:
    case ConfigKind::kTextList:
      return value.text;
  }
  HF_CHECK(false);
}

std::optional<uint64_t> ParseMemory(std::string_view text, ConfigRule rule) {
  constexpr size_t kDigitsLimit = 128;
  text = UntilNul(text);  // Redis reads a C string
  const std::string_view whole = TakeDigits(text);
  const bool has_point = text.starts_with('.');
  if (has_point) text.remove_prefix(1);
  const std::string_view fraction = TakeDigits(text);
  const auto* unit = std::ranges::find_if(
      kMemoryUnits, [&](const MemoryUnit& known) { return EqualIgnoringCase(known.name, text); });
  if (unit == std::end(kMemoryUnits) || whole.size() >= kDigitsLimit) return std::nullopt;
  if (unit->bytes >= kDecimalTerabyte && rule != ConfigRule::kDiskLimit) return std::nullopt;
  if (whole.empty() && (has_point || unit->needs_digits)) return std::nullopt;
  if (has_point && (fraction.empty() || unit->bytes == 1)) return std::nullopt;
  uint64_t number = 0;  // no digits at all is 0, as in Redis
  if (std::from_chars(whole.data(), whole.data() + whole.size(), number).ec ==
      std::errc::result_out_of_range) {
    return UINT64_MAX;
  }
  const uint64_t part = FractionOf(fraction, unit->bytes);
  // A size must not be rounded down to 0, which often means that there is no limit.
  if (number == 0 && part == 0 && fraction.find_first_not_of('0') != std::string_view::npos)
    return std::nullopt;
  const uint64_t bytes = CheckedMul(number, unit->bytes).value_or(UINT64_MAX);
  return bytes + std::min(part, UINT64_MAX - bytes);
}

std::string MemoryAdvice(const ConfigRow& row, std::span<const std::string> words) {
  const bool takes_percent = row.kind == ConfigKind::kMemoryOrPercent;
  if (row.kind != ConfigKind::kMemory && !takes_percent) return {};
  if (words.size() != 1 || ParseMemory(words[0], row.rule)) return {};
  const bool is_percent = words[0].ends_with('%');
  if (is_percent && takes_percent) return "; write a whole percentage from 0% to 100%";
  return fmt::format("; {}write a number of bytes, or a size such as 100kb, 1536mb, 1.5gb or 1GiB",
                     is_percent ? "this parameter takes no percentage, so " : "");
}

std::string MemoryText(uint64_t bytes) {
  constexpr uint64_t kKilobyte = 1024;
  constexpr uint64_t kMegabyte = 1024 * kKilobyte;
  constexpr uint64_t kGigabyte = 1024 * kMegabyte;
  if (bytes > 0 && bytes % kGigabyte == 0) return fmt::format("{}gb", bytes / kGigabyte);
  if (bytes > 0 && bytes % kMegabyte == 0) return fmt::format("{}mb", bytes / kMegabyte);
  if (bytes > 0 && bytes % kKilobyte == 0) return fmt::format("{}kb", bytes / kKilobyte);
  return std::to_string(bytes);
}

}  // namespace holdfast::config
