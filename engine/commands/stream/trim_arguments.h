// Parses MAXLEN and MINID for XADD and XTRIM, and the other options before the ID of an XADD.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/stream/ids.h"
#include "memtable/stream/stream_items.h"
#include "memtable/stream/stream_removal.h"

namespace holdfast::commands {

inline constexpr std::string_view kNoIdempotence =
    "ERR idempotent producers (IDMP) are not supported: this server does not detect duplicate "
    "entries";

struct TrimArguments {
  bool trims = false;
  memtable::StreamTrim trim;
  size_t threshold = 0;        // where it stands
  std::vector<size_t> limits;  // where LIMIT does
  memtable::References references = memtable::References::kKeep;
  bool has_references = false;  // KEEPREF, DELREF or ACKED was given.
  // XADD
  bool idempotent = false;           // IDMP or IDMPAUTO was given, which only a replay accepts.
  bool only_existing = false;        // NOMKSTREAM
  size_t id = 0;                     // where it stands; behind the last: there is none
  std::optional<ParsedId> given_id;  // null: *

  bool RegardsGroups() const { return trims && references != memtable::References::kKeep; }
  // Whether Redis 7.0 would refuse the command.
  bool HasNewOptions() const { return has_references || idempotent; }
};

// Null: an error was answered.
std::optional<TrimArguments> ParseTrimArguments(const ArgumentReader& reader, bool adds);

// Whether LogWithResult looks up the first entry that is left.
inline bool LogsFirstEntry(const TrimArguments& parsed) {
  return parsed.trims && parsed.trim.whole_blocks && !parsed.trim.max_length &&
         !parsed.HasNewOptions();
}
// Logs the command with what resulted: `id` in the place of an XADD's (empty: it is none), and
// exactly as many entries as are left. Options that Redis 7.0 does not know are left out. The trim
// must not regard the groups.
void LogWithResult(CommandContext& ctx, const TrimArguments& parsed,
                   const memtable::StreamHead& head, const memtable::CollectionView& stream,
                   std::string_view id = {});
// Logs an XADD without any of its options.
void LogPlainAdd(const CommandContext& ctx, const TrimArguments& parsed, std::string_view id);

}  // namespace holdfast::commands
