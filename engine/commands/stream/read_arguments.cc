#include "engine/commands/stream/read_arguments.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/commands/arguments.h"
#include "engine/commands/stream/claimable.h"
#include "engine/commands/stream/ids.h"
#include "memtable/stream/stream_groups.h"

namespace holdfast::commands {
namespace {

bool IsOption(std::string_view word) {
  return IsToken(word, "group") || IsToken(word, "block") || IsToken(word, "count") ||
         IsToken(word, "noack") || IsToken(word, "claim");
}

// That follow an option.
size_t ValuesOf(std::string_view option) {
  if (IsToken(option, "group")) return 2;
  return IsToken(option, "block") || IsToken(option, "count") || IsToken(option, "claim") ? 1 : 0;
}

// Returns the first value of an option in a valid command. The last occurrence counts.
std::optional<std::string_view> ValueOfReadOption(std::span<const std::string_view> args,
                                                  std::string_view name) {
  std::optional<std::string_view> value;
  for (size_t at = 1; IsOption(args[at]); at += 1 + ValuesOf(args[at])) {
    if (IsToken(args[at], name)) value = args[at + 1];
  }
  return value;
}

std::optional<ClaimRule> ClaimRuleOf(std::span<const std::string_view> args,
                                     const keyspace::KeyAccess& access) {
  const auto idle = ValueOfReadOption(args, "claim");
  if (!idle) return std::nullopt;
  return ClaimRule{.least_idle_ms = ParseInteger(*idle).value_or(0), .now_ms = access.due_ms()};
}

class ReadParser {
 public:
  ReadParser(const ArgumentReader& reader, bool of_group) : reader_(reader), of_group_(of_group) {}

  std::optional<ReadArguments> Parse() {
    size_t at = 1;
    bool has_group = false;
    for (; at < reader_.args().size() && !IsToken(reader_.args()[at], "streams"); ++at) {
      const std::string_view option = reader_.args()[at];
      const size_t values = ValuesOf(option);
      if (!IsOption(option) || values >= reader_.args().size() - at) return Refuse(errors::kSyntax);
      if (!TakeOption(option, at)) return std::nullopt;
      has_group |= values == 2;
      at += values;
    }
    if (at + 1 >= reader_.args().size()) return Refuse(errors::kSyntax);
    parsed_.first_key = at + 1;
    const size_t rest = reader_.args().size() - parsed_.first_key;
    if (rest % 2 != 0) {
      return Refuse(
          fmt::format("ERR Unbalanced '{}' list of streams: for each stream key an ID or '{}' must "
                      "be specified.",
                      of_group_ ? "xreadgroup" : "xread", of_group_ ? '>' : '$'));
    }
    if (of_group_ && !has_group) return Refuse("ERR Missing GROUP option for XREADGROUP");
    parsed_.streams = rest / 2;
    return parsed_;
  }

 private:
  std::nullopt_t Refuse(std::string_view error) {
    reader_.Refuse(error);
    return std::nullopt;
  }

  // False: an error was answered.
  bool TakeOption(std::string_view option, size_t at) {
    if (IsToken(option, "block")) {
      parsed_.block_ms = reader_.TimeoutMs(at + 1);
      return parsed_.block_ms.has_value();
    }
    if (IsToken(option, "count")) {
      const auto count = reader_.Integer(at + 1);
      if (count) parsed_.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
      return count.has_value();
    }
    if (!of_group_) {
      Refuse(fmt::format(
          "ERR The {} option is only supported by XREADGROUP. You called XREAD instead.",
          IsToken(option, "group")   ? "GROUP"
          : IsToken(option, "claim") ? "CLAIM"
                                     : "NOACK"));
      return false;
    }
    if (IsToken(option, "claim")) {
      parsed_.claim_idle_ms =
          reader_.Integer(at + 1, "ERR min-idle-time is not an integer or out of range");
      if (parsed_.claim_idle_ms >= 0) return true;
      if (parsed_.claim_idle_ms) Refuse("ERR min-idle-time must be a positive integer");
      return false;
    }
    if (IsToken(option, "noack")) {
      parsed_.acknowledged = true;
      return true;
    }
    parsed_.group = reader_.args()[at + 1];
    parsed_.consumer = reader_.args()[at + 2];
    return true;
  }

  const ArgumentReader reader_;
  const bool of_group_;
  ReadArguments parsed_;
};

}  // namespace

std::optional<ReadArguments> ParseReadArguments(const ArgumentReader& reader, bool of_group) {
  return ReadParser(reader, of_group).Parse();
}

bool AsksForLastEntry(std::string_view id) { return UntilNul(id) == "+"; }

bool HasForReader(std::span<const std::string_view> args, keyspace::KeyAccess& access,
                  const keyspace::KeyHandle& key) {
  const memtable::Entry* entry = access.Peek(key);
  if (entry == nullptr || entry->type() != memtable::ValueType::kStream) return false;
  const auto last = memtable::LastEntryId(memtable::CollectionView(entry));
  const size_t first = FirstStream(args);
  const size_t streams = (args.size() - first) / 2;
  for (size_t i = first; last && i < first + streams; ++i) {
    if (args[i] != key.name()) continue;
    const auto id = ParseId(args[i + streams], IdForm::kPlain);
    if (id ? id->id < *last : AsksForLastEntry(args[i + streams])) return true;
  }
  return false;
}

bool HasForGroup(std::span<const std::string_view> args, keyspace::KeyAccess& access,
                 const keyspace::KeyHandle& key) {
  const memtable::Entry* entry = access.Peek(key);
  if (entry == nullptr || entry->type() != memtable::ValueType::kStream) return true;
  const memtable::CollectionView stream(entry);
  const auto group = memtable::FindGroup(stream, *ValueOfReadOption(args, "group"));
  if (!group) return true;
  const auto last = memtable::LastEntryId(stream);
  if (last && *last > group->last_id) return true;
  const auto rule = ClaimRuleOf(args, access);
  return rule && !FindClaimable(stream, *group, *rule, {.count = 1}).idle.empty();
}

std::optional<int64_t> MsUntilClaimable(const CommandSpec& spec,
                                        std::span<const std::string_view> args,
                                        keyspace::KeyAccess& access,
                                        const keyspace::KeyHandle& key) {
  const auto rule = spec.ready == HasForGroup ? ClaimRuleOf(args, access) : std::nullopt;
  const memtable::Entry* entry = rule ? access.Peek(key) : nullptr;
  if (entry == nullptr || entry->type() != memtable::ValueType::kStream) return std::nullopt;
  const memtable::CollectionView stream(entry);
  const auto group = memtable::FindGroup(stream, *ValueOfReadOption(args, "group"));
  if (!group) return std::nullopt;
  return MsUntilMoreAreIdle(stream, *group, *rule);
}

size_t FirstStream(std::span<const std::string_view> args) {
  size_t at = 1;
  while (at < args.size() && IsOption(args[at])) at += 1 + ValuesOf(args[at]);
  return at + 1 < args.size() && IsToken(args[at], "streams") ? at + 1 : 0;
}

}  // namespace holdfast::commands
