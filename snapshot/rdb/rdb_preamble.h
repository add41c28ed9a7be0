// An RDB file, or the RDB beginning of a log file, as the log reader takes it: commands that make
// the keys, each a group by itself. A string is a SET with PXAT; a collection comes as HSET, SADD,
// ZADD or RPUSH of a few items each, then PEXPIREAT, so that no batch holds a large one. A small
// stream is a RESTORE, and a large one comes as described in rdb_stream_commands.h. A library of
// functions is a FUNCTION LOAD.
//
// Any thread may copy the opener; what it opens belongs to one log reader.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "aof/read/preamble.h"
#include "holdfast/clock.h"

namespace holdfast::snapshot {

struct RdbCounts {
  std::atomic<uint64_t> loaded{0};
  std::atomic<uint64_t> expired{0};          // left out
  std::atomic<uint32_t> stream_database{0};  // See RdbReader::stream_database.
};

struct RdbReadOptions {
  // Leave keys out whose time to live ended by then, as a Redis master loads a dump.rdb. A file
  // that says that it is the base of a log keeps them: what follows may have given them a longer
  // life.
  std::optional<UnixMs> drop_expired_at_ms = {};
  RdbCounts* counts = nullptr;  // null, or outlives what is opened
  // See RdbReader::SkipUnsupportedTypes. Preamble::Describe then lists the keys in a warning.
  bool skips_unsupported_types = false;
};

aof::PreambleOpener RdbPreambles(const RdbReadOptions& options = {});

}  // namespace holdfast::snapshot
