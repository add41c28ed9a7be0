// Parses the IDs in a stream command's arguments as Redis does, and writes entries to replies. The
// functions that take a reader report an error to it and return nullopt.
//
// These are plain functions. Those that write entries are called under the lock of the key, or on a
// shared copy of the stream.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/shared/argument_reader.h"
#include "memtable/stream/stream_items.h"

namespace holdfast::commands {

// The arguments of all other commands have no special ids.
enum class IdForm : uint8_t {
  kPlain,    // 5-1, or 5
  kOfRange,  // - and + too
  kOfEntry,  // 5-* too
};
struct ParsedId {
  memtable::StreamId id;
  bool has_seq = true;  // false: 5-*
};
// `missing_seq`: of an id without its second number.
std::optional<ParsedId> ParseId(std::string_view argument, IdForm form, uint64_t missing_seq = 0);
std::optional<memtable::StreamId> IdArgument(const ArgumentReader& reader, size_t index,
                                             IdForm form = IdForm::kPlain);
// Parses `count` arguments, or all up to the last.
std::optional<std::vector<memtable::StreamId>> IdArguments(const ArgumentReader& reader,
                                                           size_t first, size_t count = SIZE_MAX);
void ReplyInvalidId(const ArgumentReader& reader);

// The ends of a range, which it includes; "(" excludes one.
std::optional<memtable::StreamId> FirstOfRange(const ArgumentReader& reader, size_t index);
std::optional<memtable::StreamId> LastOfRange(const ArgumentReader& reader, size_t index);

void ReplyId(ReplySink& reply, const memtable::StreamId& id);
// Sends the names and values of an entry as one array.
void ReplyFields(ReplySink& reply, const memtable::StreamEntry& entry);
void ReplyEntry(ReplySink& reply, const memtable::StreamEntry& entry);
// As they are collected first: a reply begins with their number. `count` 0: all.
std::vector<memtable::StreamEntry> EntriesOf(memtable::EntryWalk walk, uint64_t count);
void ReplyEntries(ReplySink& reply, const std::vector<memtable::StreamEntry>& entries);

// "NOGROUP ..." with names as C strings end.
void ReplyNoGroup(CommandContext& ctx, std::string_view key, std::string_view group);

}  // namespace holdfast::commands
