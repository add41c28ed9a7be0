// MAXLEN and MINID as XADD and XTRIM take them, with what stands before the id of an XADD.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/stream/ids.h"
#include "memtable/stream_items.h"

namespace holdfast::commands {

struct TrimArguments {
  bool trims = false;
  memtable::StreamTrim trim;
  size_t threshold = 0;        // where it stands
  std::vector<size_t> limits;  // where LIMIT does
  // XADD
  bool only_existing = false;        // NOMKSTREAM
  size_t id = 0;                     // where it stands; behind the last: there is none
  std::optional<ParsedId> given_id;  // null: *
};

// Null: an error was answered.
std::optional<TrimArguments> ParseTrimArguments(const ArgumentReader& reader, bool adds);

// Whether LogWithResult looks up the first entry that is left.
inline bool LogsFirstEntry(const TrimArguments& parsed) {
  return parsed.trims && parsed.trim.whole_blocks && !parsed.trim.max_length;
}
// Logs the command with what resulted: `id` in the place of an XADD's (empty: it is none), and
// exactly as many entries as are left.
void LogWithResult(CommandContext& ctx, const TrimArguments& parsed,
                   const memtable::StreamHead& head, const memtable::CollectionView& stream,
                   std::string_view id = {});

}  // namespace holdfast::commands
