// Measures what truncating a log would remove, so that aof-check can say so before it asks.
//
// The part to be removed may be damaged, so it is scanned leniently: the scan counts everything
// that has the form of a command, and continues at the next line after anything else. It takes
// linear time and constant memory. These are plain functions for one thread, and their only errors
// are those of the file system.
#pragma once

#include <cstdint>
#include <string>

#include "aof/read/log_reader.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

struct CutCost {
  uint64_t bytes = 0;     // The zeros at the end of each file are not counted.
  uint64_t commands = 0;  // SELECT, MULTI and EXEC are not counted.
  bool exact = true;      // It is false if some bytes could not be read as commands.
  UnixMs oldest_ms = 0;   // Both times are 0 if the removed part has no timestamps.
  UnixMs newest_ms = 0;

  // Returns a sentence such as "The cut removes 12 commands (1184 bytes), written from ...".
  std::string Text() const;
};

// `reader` has stopped before the end of its log.
Result<CutCost> MeasureCut(FileSystem& fs, const LogReader& reader);

// Returns a text such as "2026-12-24 14:30:00 UTC".
std::string UtcText(UnixMs unix_ms);

}  // namespace holdfast::aof
