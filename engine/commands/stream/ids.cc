#include "engine/commands/stream/ids.h"

#include <fmt/core.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <string>

#include "engine/commands/arguments.h"

namespace holdfast::commands {

using memtable::StreamEntry;
using memtable::StreamId;

namespace {

constexpr size_t kMostIdBytes = 127;

// Also what is not in its one canonical form, as strtoull reads it.
std::optional<uint64_t> ParseUnsigned(std::string_view text) {
  if (const auto number = ParseInteger(text))
    return *number < 0 ? std::nullopt : std::optional(static_cast<uint64_t>(*number));
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const unsigned long long value = std::strtoull(copy.c_str(), &end, 10);
  if (errno != 0 || copy.empty() || end != copy.c_str() + copy.size()) return std::nullopt;
  return value;
}

std::optional<StreamId> EndOfRange(const ArgumentReader& reader, size_t index, bool first) {
  const std::string_view argument = reader.args()[index];
  const bool excluded = argument.size() > 1 && argument[0] == '(';
  const auto parsed = ParseId(excluded ? argument.substr(1) : argument,
                              excluded ? IdForm::kPlain : IdForm::kOfRange, first ? 0 : UINT64_MAX);
  if (!parsed) {
    ReplyInvalidId(reader);
    return std::nullopt;
  }
  if (!excluded) return parsed->id;
  const auto next = first ? parsed->id.Next() : parsed->id.Previous();
  if (!next)
    reader.Refuse(first ? "ERR invalid start ID for the interval"
                        : "ERR invalid end ID for the interval");
  return next;
}

}  // namespace

std::optional<ParsedId> ParseId(std::string_view argument, IdForm form, uint64_t missing_seq) {
  if (argument.size() > kMostIdBytes) return std::nullopt;
  const std::string_view text = UntilNul(argument);
  if (form == IdForm::kOfRange && text == "-") return ParsedId();
  if (form == IdForm::kOfRange && text == "+") return ParsedId{memtable::kLastStreamId};
  const size_t dash = text.find('-');
  const auto ms = ParseUnsigned(text.substr(0, dash));
  if (!ms) return std::nullopt;
  if (dash == std::string_view::npos) return ParsedId{{*ms, missing_seq}};
  const std::string_view rest = text.substr(dash + 1);
  if (form == IdForm::kOfEntry && rest == "*") return ParsedId{{*ms, 0}, false};
  const auto seq = ParseUnsigned(rest);
  if (!seq) return std::nullopt;
  return ParsedId{{*ms, *seq}};
}

void ReplyInvalidId(const ArgumentReader& reader) {
  reader.Refuse("ERR Invalid stream ID specified as stream command argument");
}

std::optional<StreamId> IdArgument(const ArgumentReader& reader, size_t index, IdForm form) {
  const auto parsed = ParseId(reader.args()[index], form);
  if (parsed) return parsed->id;
  ReplyInvalidId(reader);
  return std::nullopt;
}

std::optional<std::vector<StreamId>> IdArguments(const ArgumentReader& reader, size_t first,
                                                 size_t count) {
  count = std::min(count, reader.args().size() - first);
  std::vector<StreamId> ids;
  ids.reserve(count);
  for (size_t i = first; i < first + count; ++i) {
    const auto id = IdArgument(reader, i);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

std::optional<StreamId> FirstOfRange(const ArgumentReader& reader, size_t index) {
  return EndOfRange(reader, index, true);
}
std::optional<StreamId> LastOfRange(const ArgumentReader& reader, size_t index) {
  return EndOfRange(reader, index, false);
}

void ReplyId(ReplySink& reply, const StreamId& id) {
  reply.BulkString(memtable::StreamIdText(id).view());
}

void ReplyFields(ReplySink& reply, const StreamEntry& entry) {
  const auto element = [&reply](const char* code) {
    reply.BulkString(memtable::ElementText(memtable::ReadElement(code)).view());
  };
  reply.Array(2 * entry.fields);
  memtable::ForEachField(entry, [&](const char* name, const char* value) {
    element(name);
    element(value);
  });
}

void ReplyEntry(ReplySink& reply, const StreamEntry& entry) {
  reply.Array(2);
  ReplyId(reply, entry.id);
  ReplyFields(reply, entry);
}

std::vector<StreamEntry> EntriesOf(memtable::EntryWalk walk, uint64_t count) {
  std::vector<StreamEntry> entries;
  for (StreamEntry entry; (count == 0 || entries.size() < count) && walk.Next(entry);)
    entries.push_back(entry);
  return entries;
}

void ReplyEntries(ReplySink& reply, const std::vector<StreamEntry>& entries) {
  reply.Array(entries.size());
  for (const StreamEntry& entry : entries) ReplyEntry(reply, entry);
}

void ReplyNoGroup(CommandContext& ctx, std::string_view key, std::string_view group) {
  ctx.reply.Error(fmt::format("NOGROUP No such key '{}' or consumer group '{}'", UntilNul(key),
                              UntilNul(group)));
}

}  // namespace holdfast::commands
