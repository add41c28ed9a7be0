// Writes the value of a stream to an RDB file one page at a time, in the form of Redis 7.0. Only
// the groups and consumers are kept in memory; the entries and the pending entries are not.
//
// This is a plain function for the thread that owns the output. Errors are those of the output and
// of the pages' source, or kCorruption if the records of the stream contradict each other.
#pragma once

#include "holdfast/result.h"
#include "snapshot/rdb/rdb_output.h"

namespace holdfast::snapshot {

// Writes what follows the type and the key. It reads the pages of pending entries twice.
Status WriteLargeStream(RdbOutput& out, const EachPart& pages);

}  // namespace holdfast::snapshot
